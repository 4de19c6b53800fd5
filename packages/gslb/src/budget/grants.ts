import { byAge, type Allocation, type Demand, type Refusal } from "./allocate.ts";
import { ByteTotals } from "./byte-totals.ts";

/**
 * The grants of the last allocation, plus the growth since. While its refusals hold, a demand that fits beside them would be
 * granted by a new allocation too, which takes time in proportion to all objects.
 */
export class Grants {
  readonly bytes: ByteTotals = new ByteTotals();
  /** The least memory that would change the grant of a refused object, if it became free. */
  readonly #leastWantedBytes: number = Infinity;
  readonly #dominantBytes: number;
  readonly #beforeOverflow: Allocation["beforeOverflow"];
  /** By namespace, the Gslbs whose new hosts are granted and not yet served, oldest first. */
  readonly #unserved = new Map<string, Demand[]>();
  readonly #namespacesWithEndpoints = new Set<string>();

  /** @param dominantBytes see `dominantBytesOf` */
  constructor(demands: readonly Demand[], { refusals, beforeOverflow }: Allocation, dominantBytes: number) {
    this.#beforeOverflow = beforeOverflow;
    this.#dominantBytes = dominantBytes;
    for (const demand of demands) {
      const { kind, namespace, bytes, heldBytes } = demand;
      const refusal = refusals.get(demand);
      this.bytes.add(namespace, bytes);
      if (kind === "DNSEndpoint") this.#namespacesWithEndpoints.add(namespace);
      if (refusal !== undefined) {
        this.#leastWantedBytes = Math.min(this.#leastWantedBytes, wantedBytesOf(demand, refusal));
        // `allocate` charges a namespace even for what the total has no room for.
        this.bytes.add(refusal.limit === "totalBytes" ? "" : namespace, refusal.grantedBytes - bytes);
      } else if (kind === "Gslb" && bytes > heldBytes) this.#unservedIn(namespace).push(demand);
    }
    for (const gslbs of this.#unserved.values()) gslbs.sort(byAge);
  }

  /**
   * Adds a new or changed demand of an object that is not refused.
   *
   * @param unheldBytes the part of the total that neither served hosts nor caches take
   * @returns false if the refusals may no longer hold
   */
  update(before: Demand | undefined, demand: Demand, unheldBytes: number): boolean {
    const { kind, namespace, bytes, heldBytes } = demand;
    const grownBytes = bytes - (before?.bytes ?? 0);
    this.bytes.add(namespace, grownBytes);
    if (heldBytes < Math.min(bytes, before?.heldBytes ?? 0)) return false;
    // If no refused object could fit in any order, the order does not matter.
    const isContested = this.#leastWantedBytes <= unheldBytes;
    // Refused objects have precedence for freed memory. A zone's memory counts only towards the total.
    if (grownBytes < 0) return kind === "Zone" && !isContested;
    return !isContested || this.#trackOrder(before, demand);
  }

  /**
   * A namespace that grows moves back in the order, so a refused object could overtake its granted ones.
   *
   * @returns whether all granted objects keep their places
   */
  #trackOrder(before: Demand | undefined, demand: Demand): boolean {
    const { kind, namespace, bytes, heldBytes } = demand;
    if (kind === "DNSEndpoint") this.#namespacesWithEndpoints.add(namespace);
    const movesAll = kind !== "Gslb" || heldBytes > (before?.heldBytes ?? 0);
    const isDominant = this.bytes.of(namespace) > this.#dominantBytes;
    if (movesAll && isDominant && this.#namespacesWithEndpoints.has(namespace)) return false;
    const unserved = this.#unservedIn(namespace);
    if (kind !== "Gslb") return unserved.length === 0;
    if (bytes === heldBytes && bytes === before?.bytes) {
      if (!movesAll) return true;
      const index = unserved.indexOf(before);
      if (index < 0) return false;
      unserved.splice(index, 1);
      // Its hosts are served now, which moves the older Gslbs back as far as its place. No refused object may rank before that.
      return index === 0 || this.#beforeOverflow.has(before);
    }
    const isLast = unserved.length === 0 || (!movesAll && byAge(unserved.at(-1)!, demand) < 0);
    if (bytes > heldBytes) unserved.push(demand);
    return isLast;
  }

  #unservedIn(namespace: string): Demand[] {
    return this.#unserved.getOrInsertComputed(namespace, (): Demand[] => []);
  }
}

/** Served hosts that have been reduced can use any amount, and so can a DNSEndpoint. A zone can use its next partial grant. */
function wantedBytesOf(
  { kind, bytes, heldBytes, replacedBytes = 0, partialBytes }: Demand,
  { limit, grantedBytes }: Refusal,
): number {
  if (grantedBytes < heldBytes) return -Infinity;
  if (limit !== "totalBytes") return Infinity;
  if (kind === "DNSEndpoint") return -Infinity;
  return (partialBytes?.find((each) => each > heldBytes) ?? bytes) - heldBytes - replacedBytes;
}
