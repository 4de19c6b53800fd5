import type { Runtime } from "@meridian/runtime";
import { raiseCacheLimit, type BudgetReading } from "./budget-reading.ts";
import { includedAddresses } from "./record-cost.ts";

/** The possible limits, largest first. They are far apart, so that the limit rarely changes. */
const limits = [Infinity, 2048, 1024, 512, 256, 128, 64, 32, 16, 8];
/** An address also ends up in a Gslb's status and in its DNSEndpoint, so it needs this much of the cache budget. */
const cacheBytesPerAddress = 256;
/** A higher limit must fit for this long. Otherwise one flapping host could keep changing the answers of all large ones. */
const raiseDelayMs = 60_000;

export const addressLimitRemedy: string = `expose fewer addresses, or ${raiseCacheLimit}`;

export interface AddressLimitOptions {
  /** Where the addresses come from, for messages. */
  readonly source: string;
  /** The cache budget, which the total follows. */
  readonly cacheBytes: () => number;
}

/**
 * Limits the addresses that arrive over DNS, by keeping at most the same number from each record set.
 *
 * The limit is the largest with which all sets fit. It depends on their sizes and not on the order of arrival, so replicas
 * agree on it. Only the largest sets are truncated, and none is emptied, so failovers always apply.
 */
export class AddressLimit {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: AddressLimitOptions;
  /** How many addresses each limit would keep, beyond those that the cost of a host includes. */
  readonly #totals = limits.map((limit) => ({ limit, addresses: 0 }));
  #value = Infinity;
  /** Since when a higher limit has fitted, in monotonic milliseconds. */
  #fitsSinceMs: number | undefined;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: AddressLimitOptions) {
    this.#runtime = runtime;
    this.#options = options;
  }

  /** The most addresses that are kept from one record set. */
  get value(): number {
    return this.#value;
  }

  /** The limit for all record sets together. */
  get addressesMax(): number {
    return this.#options.cacheBytes() / cacheBytesPerAddress;
  }

  get reading(): BudgetReading {
    const { source, cacheBytes } = this.#options;
    const kept = this.#totals.find(({ limit }) => limit === this.#value)?.addresses ?? 0;
    const message = `the addresses of ${source} exceed the memory budget, so at most ${this.#value} are kept per record set; ${addressLimitRemedy}`;
    // The limit is only updated by an answer, and none follows if the last large set is removed.
    const isTruncating = kept < this.#totals[0]!.addresses;
    return {
      limitBytes: cacheBytes(),
      usedBytes: kept * cacheBytesPerAddress,
      refused: isTruncating
        ? [{ kind: "Addresses", namespace: "", name: source, limit: "addresses", message }]
        : [],
    };
  }

  /** Counts copies of a record set with its full size. A negative number of copies removes them. */
  count(size: number, copies: number): void {
    if (size <= includedAddresses) return;
    for (const total of this.#totals)
      total.addresses += copies * (Math.min(size, total.limit) - includedAddresses);
  }

  /** Chooses the limit for the current counts. @returns whether it has changed */
  update(): boolean {
    const { clock, log } = this.#runtime;
    const { source } = this.#options;
    const { addressesMax } = this;
    const fitting =
      this.#totals.find(({ addresses }) => addresses <= addressesMax)?.limit ?? includedAddresses;
    if (fitting > this.#value) {
      this.#fitsSinceMs ??= clock.monotonicMs();
      if (clock.monotonicMs() < this.#fitsSinceMs + raiseDelayMs) return false;
    }
    this.#fitsSinceMs = undefined;
    if (fitting === this.#value) return false;
    this.#value = fitting;
    if (fitting === Infinity) log.info("all addresses fit the memory budget again", { source });
    else
      log.warn(
        `addresses exceed the memory budget, so the largest record sets are truncated; ${addressLimitRemedy}`,
        {
          source,
          keptPerSet: fitting,
        },
      );
    return true;
  }

  /** Keeps both ends of a sorted list, because private addresses tend to fill one of them. Returns the same list if it fits. */
  truncate(addresses: readonly string[]): readonly string[] {
    const half = this.#value / 2;
    return addresses.length <= this.#value
      ? addresses
      : [...addresses.slice(0, half), ...addresses.slice(-half)];
  }
}
