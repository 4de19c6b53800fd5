import type { BudgetLedger } from "./budget-ledger.ts";

/** Less growth never waits, so that a record or an ACME challenge can always be added at once. */
const immediateBytesMax = 64 * 1024;
/** Lets ordinary churn continue at a full budget. */
const overlapFactor = 1.1;

type Ledger = Pick<BudgetLedger, "grantedBytes" | "bytesForRecords">;

/**
 * Tracks the memory that objects still occupy. The ledger moves a grant from one object to another at once, but the records
 * of the first take seconds to remove. Adding others meanwhile could take several times the budget.
 */
export class OccupiedMemory {
  readonly #ledger: Ledger;
  readonly #byKey = new Map<string, number>();
  /** What objects will occupy once their removed records have left the zones. */
  readonly #shrinking = new Map<string, number>();
  #bytes = 0;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /** Whether a DNSEndpoint must wait before it uses its grant. A Gslb's plan never waits. */
  mustWait(key: string): boolean {
    const addedBytes = this.#ledger.grantedBytes("DNSEndpoint", key) - (this.#byKey.get(key) ?? 0);
    return (
      addedBytes > immediateBytesMax &&
      this.#bytes + addedBytes > overlapFactor * this.#ledger.bytesForRecords
    );
  }

  /** Call it before an object's current records are indexed. */
  update(key: string): void {
    const bytes = this.#ledger.grantedBytes("DNSEndpoint", key) + this.#ledger.grantedBytes("Gslb", key);
    if (bytes < (this.#byKey.get(key) ?? 0)) this.#shrinking.set(key, bytes);
    else this.#set(key, bytes);
  }

  /** Frees the memory of the removals that have reached the zones. */
  release(isServed: (key: string) => boolean): void {
    for (const [key, bytes] of this.#shrinking) if (isServed(key)) this.#set(key, bytes);
  }

  #set(key: string, bytes: number): void {
    this.#shrinking.delete(key);
    this.#bytes += bytes - (this.#byKey.get(key) ?? 0);
    if (bytes === 0) this.#byKey.delete(key);
    else this.#byKey.set(key, bytes);
  }
}
