import type { Clock } from "@meridian/runtime";

interface Waiter {
  readonly tenants: Set<string>;
  readonly grant: (slot: Disposable) => void;
}

/** At most `jobs` start between two timers of 1 ms. While the event loop is busy, that is one of its iterations. */
interface StartLimit {
  readonly jobs: number;
  readonly clock: Pick<Clock, "after">;
}

/**
 * Limits concurrent jobs and shares the limit between tenants. A tenant gets a slot only while it holds fewer than are
 * free, so one tenant holds at most half of them, and the others need not wait for its jobs to time out. The tenant
 * that holds the fewest goes first, and equal ones take turns.
 */
export class FairSlots<Job> {
  readonly #limit: number;
  readonly #startLimit: StartLimit | undefined;
  readonly #waiters = new Map<Job, Waiter>();
  /** Each tenant's waiting jobs, oldest first. The tenant that was served longest ago comes first. No set is empty. */
  readonly #queues = new Map<string, Set<Job>>();
  /** The number of slots that each tenant holds, if any. */
  readonly #held = new Map<string, number>();
  #running = 0;
  /** The jobs that count against the start limit. */
  #started = 0;

  constructor(limit: number, startLimit?: StartLimit) {
    this.#limit = limit;
    this.#startLimit = startLimit;
  }

  get running(): number {
    return this.#running;
  }

  get waiting(): number {
    return this.#waiters.size;
  }

  /**
   * Calls `grant` with a slot, which is held until it is disposed. A job that several tenants share waits in the queue of
   * each, so that none of them can delay it.
   */
  request(job: Job, tenants: Iterable<string>, grant: Waiter["grant"]): void {
    this.#waiters.set(job, { tenants: new Set(), grant });
    this.share(job, tenants);
  }

  /** Adds a job to the queues of more tenants. Does nothing unless the job is waiting. */
  share(job: Job, tenants: Iterable<string>): void {
    const waiter = this.#waiters.get(job);
    if (waiter === undefined) return;
    for (const tenant of tenants) {
      waiter.tenants.add(tenant);
      this.#queues.set(tenant, (this.#queues.get(tenant) ?? new Set<Job>()).add(job));
    }
    this.#grantSlots();
  }

  #grantSlots(): void {
    while (this.#started < (this.#startLimit?.jobs ?? Infinity)) {
      const tenant = this.#nextTenant();
      if (tenant === undefined) return;
      if (this.#started++ === 0) this.#startLimit?.clock.after(1, () => this.#resume());
      this.#grant(tenant);
    }
  }

  #resume(): void {
    this.#started = 0;
    this.#grantSlots();
  }

  #nextTenant(): string | undefined {
    let next: string | undefined;
    let heldMax = this.#limit - this.#running;
    for (const tenant of this.#queues.keys()) {
      if (heldMax === 0) break;
      const held = this.#held.get(tenant) ?? 0;
      if (held < heldMax) [next, heldMax] = [tenant, held];
    }
    return next;
  }

  #grant(tenant: string): void {
    const queue = this.#queues.get(tenant)!;
    const job = queue.values().next().value as Job;
    const { grant } = this.#waiters.get(job)!;
    this.cancel(job);
    if (this.#queues.delete(tenant)) this.#queues.set(tenant, queue);
    this.#count(tenant, 1);
    grant({
      [Symbol.dispose]: () => {
        this.#count(tenant, -1);
        this.#grantSlots();
      },
    });
  }

  #count(tenant: string, change: number): void {
    this.#running += change;
    const held = (this.#held.get(tenant) ?? 0) + change;
    if (held === 0) this.#held.delete(tenant);
    else this.#held.set(tenant, held);
  }

  /** Removes a job from the queues. @returns false if it was not waiting */
  cancel(job: Job): boolean {
    for (const tenant of this.#waiters.get(job)?.tenants ?? []) {
      const queue = this.#queues.get(tenant)!;
      queue.delete(job);
      if (queue.size === 0) this.#queues.delete(tenant);
    }
    return this.#waiters.delete(job);
  }
}
