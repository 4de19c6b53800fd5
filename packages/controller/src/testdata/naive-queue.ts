interface NaivePendingAdd {
  readonly key: string;
  readonly priority: number;
  readonly readyAtMs: number;
}

/** A simple, slow reference model of `WorkQueue` that shares no code with it. */
export class NaiveQueue {
  nowMs = 0;
  readonly held: Set<string> = new Set();
  /** Pending adds, unordered. */
  #pendingAdds: NaivePendingAdd[] = [];
  /** Ready keys, in the order in which they became ready at their priority. */
  #line: { readonly key: string; readonly priority: number }[] = [];
  /** When each priority and namespace was last added or served. The least recent goes next. */
  readonly #turns = new Map<string, number>();
  #turn = 0;

  add(key: string, priority: number, afterMs: number): void {
    const before = this.#pendingAdds.find((each) => each.key === key) ?? {
      key,
      priority,
      readyAtMs: Infinity,
    };
    const pending = {
      key,
      priority: Math.max(before.priority, priority),
      readyAtMs: Math.min(before.readyAtMs, this.nowMs + afterMs),
    };
    // A rescheduled key goes after the keys already due at that time.
    if (pending.readyAtMs === before.readyAtMs) {
      this.#pendingAdds = this.#pendingAdds.map((each) => (each.key === key ? pending : each));
    } else {
      this.#pendingAdds = [...this.#pendingAdds.filter((each) => each.key !== key), pending];
    }
    this.#update([key]);
  }

  advance(ms: number): void {
    this.nowMs += ms;
    const due = this.#pendingAdds.filter(({ readyAtMs }) => readyAtMs <= this.nowMs);
    due.sort((a, b) => a.readyAtMs - b.readyAtMs);
    this.#update(due.map(({ key }) => key));
  }

  get ready(): number {
    return this.#line.length;
  }

  get delayed(): number {
    return this.#pendingAdds.filter(({ key, readyAtMs }) => readyAtMs > this.nowMs && !this.held.has(key))
      .length;
  }

  take(): string | undefined {
    const highest = Math.max(...this.#line.map(({ priority }) => priority));
    const candidates = this.#line.filter(({ priority }) => priority === highest);
    const turnOf = (key: string): number => this.#turns.get(`${highest} ${key.split("/")[0]}`) ?? 0;
    const first = candidates.reduce<(typeof candidates)[number] | undefined>(
      (best, each) => (best === undefined || turnOf(each.key) < turnOf(best.key) ? each : best),
      undefined,
    );
    if (first === undefined) return undefined;
    this.#line = this.#line.filter(({ key }) => key !== first.key);
    this.#pendingAdds = this.#pendingAdds.filter(({ key }) => key !== first.key);
    this.held.add(first.key);
    this.#turns.set(`${highest} ${first.key.split("/")[0]}`, ++this.#turn);
    return first.key;
  }

  done(key: string): void {
    this.held.delete(key);
    // The key starts waiting only now, so it goes after other keys that are due at the same time.
    const pending = this.#pendingAdds.find((each) => each.key === key);
    if (pending !== undefined)
      this.#pendingAdds = [...this.#pendingAdds.filter((each) => each !== pending), pending];
    this.#update([key]);
  }

  #update(keys: readonly string[]): void {
    for (const key of keys) {
      const pending = this.#pendingAdds.find((each) => each.key === key);
      if (pending === undefined || this.held.has(key) || pending.readyAtMs > this.nowMs) continue;
      const { priority } = pending;
      if (this.#line.some((each) => each.key === key && each.priority === priority)) continue;
      this.#line = this.#line.filter((each) => each.key !== key);
      const lane = `${priority} ${key.split("/")[0]}`;
      const isNew = !this.#line.some((each) => `${each.priority} ${each.key.split("/")[0]}` === lane);
      if (isNew) this.#turns.set(lane, ++this.#turn);
      this.#line.push({ key, priority });
    }
  }
}
