import type { Clock } from "@meridian/runtime";
import { getOrInsert } from "@meridian/runtime/internal";
import type { BudgetLedger } from "./budget-ledger.ts";

/** How long it takes to remove a budget's worth of records from the zones and to collect the garbage, with a margin. */
const releaseMs = 5_000;
/** Less growth never waits, so that a record or an ACME challenge can always be added at once. */
const immediateBytesMax = 64 * 1024;
/** Lets ordinary churn continue at a full budget. */
const overlapFactor = 1.1;
const retryMs = 1_000;
/** Keeps other objects' churn from blocking a change forever. */
const retriesMax = 30;

type Ledger = Pick<BudgetLedger, "grantedBytes" | "recordBytesMax">;

/**
 * Tracks the memory that objects still occupy. The ledger moves a grant from one object to another at once, but the records
 * of the first take seconds to remove. Adding those of the second meanwhile could take twice the budget.
 */
export class OccupiedMemory {
  readonly #clock: Pick<Clock, "after" | "monotonicMs">;
  readonly #ledger: Ledger;
  readonly #retry: (key: string) => void;
  readonly #byKey = new Map<string, number>();
  readonly #waiting = new Map<string, { retries: number; cancel?: (() => void) | undefined }>();
  /** Oldest first. */
  readonly #releases = new Set<{ readonly bytes: number; readonly dueMs: number }>();
  /** Includes the unfinished releases. */
  #bytes = 0;

  /** @param retry called for an object that had to wait */
  constructor(clock: Pick<Clock, "after" | "monotonicMs">, ledger: Ledger, retry: (key: string) => void) {
    this.#clock = clock;
    this.#ledger = ledger;
    this.#retry = retry;
  }

  /** Whether a DNSEndpoint must wait before it uses its grant. If so, schedules a retry. A Gslb's plan never waits. */
  defer(key: string): boolean {
    this.#endReleases();
    const addedBytes = this.#ledger.grantedBytes("DNSEndpoint", key) - (this.#byKey.get(key) ?? 0);
    const fits = this.#bytes + addedBytes <= overlapFactor * this.#ledger.recordBytesMax;
    if (fits || addedBytes <= immediateBytesMax) return false;
    const wait = getOrInsert(this.#waiting, key, () => ({ retries: 0, cancel: undefined }));
    if (wait.retries >= retriesMax) return false;
    wait.cancel ??= this.#clock.after(retryMs, () => {
      wait.cancel = undefined;
      wait.retries += 1;
      this.#retry(key);
    });
    return true;
  }

  /** Call it when the zones start to take an object's current records, or to remove them. */
  update(key: string): void {
    this.#waiting.get(key)?.cancel?.();
    this.#waiting.delete(key);
    const bytes = this.#ledger.grantedBytes("DNSEndpoint", key) + this.#ledger.grantedBytes("Gslb", key);
    const addedBytes = bytes - (this.#byKey.get(key) ?? 0);
    if (bytes === 0) this.#byKey.delete(key);
    else this.#byKey.set(key, bytes);
    if (addedBytes >= 0) this.#bytes += addedBytes;
    else this.#releases.add({ bytes: -addedBytes, dueMs: this.#clock.monotonicMs() + releaseMs });
  }

  #endReleases(): void {
    for (const release of this.#releases) {
      if (release.dueMs > this.#clock.monotonicMs()) return;
      this.#bytes -= release.bytes;
      this.#releases.delete(release);
    }
  }
}
