/**
 * One run of a simulated node's process, from start to crash. Open resources register their cleanup here, so that a
 * crashed node leaves no timers, abort listeners or sockets behind.
 */
export class Boot {
  #alive = true;
  readonly #releases = new Set<() => void>();
  #paused = false;
  /** Callbacks that arrived while the process was paused, oldest first. */
  readonly #queued: (() => void)[] = [];
  /** Total simulation time during which the machine was suspended and its monotonic clock was stopped. */
  suspendedMs = 0;

  get alive(): boolean {
    return this.#alive;
  }

  get paused(): boolean {
    return this.#paused;
  }

  pause(): void {
    this.#paused = true;
  }

  /** Unpauses the process and returns the callbacks that were queued in the meantime. */
  resume(): readonly (() => void)[] {
    this.#paused = false;
    return this.#queued.splice(0);
  }

  /** Delivers an external event to the process, or queues it if the process is paused. */
  enter(callback: () => void): void {
    if (this.#paused) this.#queued.push(callback);
    else callback();
  }

  /** Runs `release` when the boot ends. Returns a function that unregisters it. */
  onEnd(release: () => void): () => void {
    this.#releases.add(release);
    return () => this.#releases.delete(release);
  }

  /** Ends the boot. Promises that its code awaits never settle, and are garbage collected with it. */
  end(): void {
    if (!this.#alive) return;
    this.#alive = false;
    this.#queued.length = 0;
    for (const release of this.#releases) release();
    this.#releases.clear();
  }

  /** The number of registered cleanups, for leak tests. */
  get held(): number {
    return this.#releases.size;
  }
}

/** Returns a promise that never settles, to block the code of a crashed node. */
export function never(): Promise<never> {
  return new Promise(() => {});
}
