/** Records when each target was last present. */
export class TargetHistory {
  readonly #last = new Map<string, number>();

  /** Sets the current targets. Those that have disappeared are recorded as last present at `nowMs`. */
  set(targets: readonly string[], nowMs: number): void {
    const present = new Set(targets);
    for (const [target, untilMs] of this.#last)
      if (untilMs === Infinity && !present.has(target)) this.#last.set(target, nowMs);
    for (const target of targets) this.#last.set(target, Infinity);
  }

  /** When the target was last present: `Infinity` if it still is, `undefined` if it never was. */
  last(target: string): number | undefined {
    return this.#last.get(target);
  }
}
