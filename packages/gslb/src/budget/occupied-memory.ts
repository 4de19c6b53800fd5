import type { BudgetLedger } from "./budget-ledger.ts";

/** A DNSEndpoint of at most `bytesMax` that grows by at most `addedBytesMax` never waits. */
const immediate = { bytesMax: 512 * 1024, addedBytesMax: 64 * 1024 };
/** Leaves room for Gslbs, whose grants can shrink before their plans do. */
const growthCeiling = 1.1;
/** Objects that exchange names change in one update until the total exceeds the budget by this factor. */
const handoverCeiling = 1.25;

type Ledger = Pick<BudgetLedger, "grantedBytes" | "bytesForRecords">;

interface Change {
  /** What the object will occupy afterwards. */
  readonly bytes: number;
  /** What it occupies meanwhile, in addition to its previous records. */
  readonly extraBytes: number;
}

/**
 * Tracks the memory that objects occupy while they change. The ledger counts only their latest records, but the previous
 * ones take seconds to remove. Changing many objects at once could therefore take several times the budget.
 */
export class OccupiedMemory {
  readonly #ledger: Ledger;
  readonly #served = new Map<string, number>();
  readonly #changes = new Map<string, Change>();
  /** The one DNSEndpoint whose previous and new records may exceed the budget together. */
  #overflowing: string | undefined;
  #bytes = 0;

  constructor(ledger: Ledger) {
    this.#ledger = ledger;
  }

  /**
   * Whether a DNSEndpoint must wait before it uses its grant. A Gslb's plan never waits.
   *
   * @param isHandover whether another object keeps names until this one takes them over
   */
  mustWait(key: string, isHandover: boolean): boolean {
    const limitBytes = this.#ledger.bytesForRecords;
    const bytes = this.#ledger.grantedBytes("DNSEndpoint", key);
    const reservedBytes = this.#changes.get(key)?.extraBytes ?? 0;
    const othersBytes = this.#bytes - reservedBytes;
    if (bytes <= reservedBytes || othersBytes + bytes <= limitBytes) return false;
    if (isHandover && othersBytes <= handoverCeiling * limitBytes) return false;
    const addedBytes = bytes - (this.#served.get(key) ?? 0);
    const isGrowing = addedBytes > immediate.addedBytesMax;
    if (isGrowing && othersBytes + addedBytes > growthCeiling * limitBytes) return true;
    return bytes > immediate.bytesMax && (this.#overflowing ?? key) !== key;
  }

  /** Call it before an object's current records are indexed. */
  reserve(key: string): void {
    const endpointBytes = this.#ledger.grantedBytes("DNSEndpoint", key);
    const bytes = endpointBytes + this.#ledger.grantedBytes("Gslb", key);
    // The estimate of a Gslb includes its next plan.
    const extraBytes = Math.max(endpointBytes, bytes - (this.#served.get(key) ?? 0));
    this.#bytes += extraBytes - (this.#changes.get(key)?.extraBytes ?? 0);
    this.#changes.set(key, { bytes, extraBytes });
    if (endpointBytes > immediate.bytesMax && this.#bytes > this.#ledger.bytesForRecords)
      this.#overflowing ??= key;
  }

  /** Frees the previous records of the changes that have reached the zones. */
  release(isServed: (key: string) => boolean): void {
    for (const [key, { bytes, extraBytes }] of this.#changes) {
      if (!isServed(key)) continue;
      this.#changes.delete(key);
      this.#bytes += bytes - extraBytes - (this.#served.get(key) ?? 0);
      if (bytes === 0) this.#served.delete(key);
      else this.#served.set(key, bytes);
      if (this.#overflowing === key) this.#overflowing = undefined;
    }
  }
}
