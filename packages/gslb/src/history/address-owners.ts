import type { Decision } from "../decide/decision.ts";
import { answeredClusters } from "../decide/strategy.ts";

/** Bounds the memory that addresses from the past can take. */
const addressesMax = 50_000;

/** Remembers which cluster each answered address leads to. */
export class AddressOwners {
  readonly #owners = new Map<string, string>();

  get(address: string): string | undefined {
    return this.#owners.get(address);
  }

  add(decision: Decision): void {
    for (const [geoTag, { A, AAAA }] of [
      ...answeredClusters(decision),
      ...(decision.audiences?.internal.targets ?? []),
    ])
      for (const address of [...A, ...AAAA]) this.#owners.set(address, geoTag);
    for (const oldest of this.#owners.keys()) {
      if (this.#owners.size <= addressesMax) break;
      this.#owners.delete(oldest);
    }
  }
}
