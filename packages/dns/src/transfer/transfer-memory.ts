import { DnsError } from "../dns-error.ts";

/** Options for {@link TransferMemory}. */
export interface TransferMemoryOptions {
  /** Returns the memory that all zones and their transfers may take together, in bytes. */
  readonly limitBytes: () => number;
  /** Ends the message of a refusal, for example with the name of the setting to raise. */
  readonly remedy: string;
  /** The kind of zones that share the limit, for messages. Default `secondary`. */
  readonly kind?: "primary" | "secondary";
  /** Called with the size of memory that is no longer used. The garbage collector does not see the size of a zone. */
  readonly onRelease?: (bytes: number) => void;
  /**
   * Measures whether the process can allocate this much more, because the limit does not cover garbage. Called regularly
   * while memory is held. Throw DnsError `TooLarge` to end that work.
   */
  readonly checkMemory?: ((nextBytes: number) => void) | undefined;
}

/** The memory of one zone. Disposing of it returns the memory to the other zones. */
export interface ZoneMemory extends Disposable {
  /**
   * Sets what the zone's transfer, or the reading or writing of its file, takes besides the served zone.
   *
   * @throws DnsError `TooLarge` if that does not fit
   */
  hold(bytes: number): void;
  /** @throws DnsError `TooLarge` if the served zone may not grow by this much */
  checkGrowth(bytes: number): void;
  /** Why a zone of this size could not be loaded after the other served zones, or `undefined` if it could. */
  loadProblem(bytes: number): string | undefined;
  /** Ends the work that `hold` was called for. */
  release(): void;
}

interface Account {
  readonly servedBytes: () => number;
  heldBytes: number;
}

/** A zone gets at most this part of the free memory, so that the other zones can still change, and it can be replaced. */
const freeShare = 7 / 8;
const measureIntervalBytes = 256 * 1024;
/** A step that holds no more memory than the previous one still leaves garbage, about the size of a message. */
const stepBytesMin = 16 * 1024;

/** A memory limit that several zones share. It covers the served zones and the transfers in progress. */
export class TransferMemory {
  readonly #options: TransferMemoryOptions;
  readonly #accounts = new Set<Account>();
  #unmeasuredBytes = 0;

  constructor(options: TransferMemoryOptions) {
    this.#options = options;
  }

  get limitBytes(): number {
    return this.#options.limitBytes();
  }

  get usedBytes(): number {
    let bytes = 0;
    for (const { servedBytes, heldBytes } of this.#accounts) bytes += servedBytes() + heldBytes;
    return bytes;
  }

  /** @throws DnsError `TooLarge` if a further zone of this size does not fit */
  checkRoom(bytes: number): void {
    this.#check(bytes, this.usedBytes);
  }

  /** Adds a zone, given a function that returns its current size. */
  open(servedBytes: () => number): ZoneMemory {
    const account: Account = { servedBytes, heldBytes: 0 };
    let startBytes = servedBytes();
    this.#accounts.add(account);
    return {
      hold: (bytes) => {
        const otherBytes = this.usedBytes - account.heldBytes;
        const addedBytes = Math.max(stepBytesMin, bytes - account.heldBytes);
        account.heldBytes = bytes;
        this.#check(bytes, otherBytes);
        this.#measureIfDue(addedBytes);
      },
      checkGrowth: (bytes) =>
        this.#check(servedBytes() + bytes, this.usedBytes - account.heldBytes - servedBytes()),
      loadProblem: (bytes) => this.#problem(bytes, this.#servedBytes - servedBytes()),
      release: () => {
        this.#options.onRelease?.(Math.max(0, startBytes + account.heldBytes - servedBytes()));
        account.heldBytes = 0;
        startBytes = servedBytes();
      },
      [Symbol.dispose]: () => {
        if (this.#accounts.delete(account)) this.#options.onRelease?.(servedBytes());
      },
    };
  }

  get #servedBytes(): number {
    return this.#accounts.values().reduce((sum, { servedBytes }) => sum + servedBytes(), 0);
  }

  #measureIfDue(addedBytes: number): void {
    this.#unmeasuredBytes += addedBytes;
    if (this.#unmeasuredBytes < measureIntervalBytes) return;
    this.#unmeasuredBytes = 0;
    this.#options.checkMemory?.(addedBytes);
  }

  #check(bytes: number, otherBytes: number): void {
    const problem = this.#problem(bytes, otherBytes);
    if (problem !== undefined) throw new DnsError("TooLarge", problem);
  }

  #problem(bytes: number, otherBytes: number): string | undefined {
    const { limitBytes } = this;
    const availableBytes = Math.max(0, limitBytes - otherBytes) * freeShare;
    if (bytes <= availableBytes) return undefined;
    return `the zone needs more than the ${mebibytes(availableBytes)} MiB available to it, of the ${mebibytes(limitBytes)} MiB for all ${this.#options.kind ?? "secondary"} zones; ${this.#options.remedy}`;
  }
}

export function mebibytes(bytes: number): number {
  return Number((bytes / 2 ** 20).toFixed(1));
}
