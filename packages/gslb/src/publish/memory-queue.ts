import type { Logger } from "@meridian/runtime";

/** `OccupiedMemory` implements and documents it. */
export interface MemoryUse {
  mustWait(key: string, isHandover: boolean): boolean;
  reserve(key: string): void;
  release(isServed: (key: string) => boolean): void;
}

export interface MemoryQueueOptions {
  /** Default: there is no memory budget. */
  readonly memory?: MemoryUse | undefined;
  /** Whether a state of the object is being prepared or built. */
  readonly isBusy: (key: string) => boolean;
  /** Whether an indexed change of the object has yet to reach the zones. */
  readonly isPending: (key: string) => boolean;
  /** Whether another change waits for the object. */
  readonly isAwaited: (key: string) => boolean;
  /** Called when memory has been reserved for an object that had to wait. */
  readonly onReserved: (key: string) => void;
}

/** The changed DNSEndpoints that wait for memory before they are indexed. */
export class MemoryQueue {
  readonly #log: Logger;
  readonly #options: MemoryQueueOptions;
  /** Oldest first. An object stays here until it uses its reservation. */
  readonly #states = new Map<string, "waiting" | "reserved">();

  constructor(log: Logger, options: MemoryQueueOptions) {
    this.#log = log;
    this.#options = options;
  }

  get keys(): readonly string[] {
    return [...this.#states.keys()];
  }

  /** The objects that a removal may wait for. The others need its memory first. */
  get awaitable(): readonly string[] {
    return this.keys.filter((key) => this.#options.memory?.mustWait(key, true) !== true);
  }

  /** Reserves the memory for an object's current records, or queues the object. */
  tryReserve(key: string, isHandover?: boolean): boolean {
    if (this.#fits(key, isHandover)) {
      this.reserve(key);
      return true;
    }
    if (!this.#states.has(key))
      this.#log.info("a DNSEndpoint is waiting for other changes to free memory", { dnsEndpoint: key });
    this.#states.set(key, "waiting");
    return false;
  }

  /** Reserves it even if it does not fit. */
  reserve(key: string): void {
    this.delete(key);
    this.#options.memory?.reserve(key);
  }

  delete(key: string): void {
    this.#states.delete(key);
  }

  /** Frees the memory of finished changes, and gives it to the objects that now fit. */
  update(): void {
    const { memory, isBusy, isPending, onReserved } = this.#options;
    memory?.release((key) => !isBusy(key) && !isPending(key) && this.#states.get(key) !== "reserved");
    for (const [key, state] of this.#states) {
      if (state === "reserved" || isBusy(key) || !this.#fits(key)) continue;
      memory?.reserve(key);
      this.#states.set(key, "reserved");
      onReserved(key);
    }
  }

  #fits(key: string, isHandover: boolean = this.#options.isAwaited(key)): boolean {
    return this.#options.memory?.mustWait(key, isHandover) !== true;
  }
}
