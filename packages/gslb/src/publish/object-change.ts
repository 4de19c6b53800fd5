import { getOrInsert } from "@meridian/runtime/internal";
import { isLocalTargetsName } from "../protocol/local-targets-name.ts";
import type { Claim, RecordIndex } from "./record-index.ts";

/** A change to one object that is in the index, but not yet in the zones. */
export class ObjectChange {
  readonly key: string;
  /** The names whose answers may have changed. */
  readonly names: Set<string>;
  readonly #index: RecordIndex;
  readonly #served: readonly Claim[];
  #servedByName: Map<string, Claim[]> | undefined;

  /** @param commit applies the change to the index, and returns the changed names */
  constructor(key: string, index: RecordIndex, commit: () => Set<string>) {
    this.key = key;
    this.#index = index;
    this.#served = index.claimsOf(key);
    this.names = commit();
  }

  get isOfGslb(): boolean {
    return this.#anyClaim?.isOwn === true;
  }

  get isPeerOnly(): boolean {
    return this.#anyClaim?.isPeerOnly === true;
  }

  get #anyClaim(): Claim | undefined {
    return this.#index.claimsOf(this.key)[0] ?? this.#served[0];
  }

  /** Includes a later change to the same object. */
  extend({ names }: ObjectChange): this {
    for (const name of names) this.names.add(name);
    return this;
  }

  /** What the object defined at a name before the change. */
  servedAt(name: string): readonly Claim[] {
    if (this.#servedByName === undefined) {
      this.#servedByName = new Map();
      for (const claim of this.#served) getOrInsert(this.#servedByName, claim.name, () => []).push(claim);
    }
    return this.#servedByName.get(name) ?? [];
  }

  /** Whether the object gives up a name, which another may take over. */
  removes(name: string): boolean {
    return !isLocalTargetsName(name) && !this.#defines(name) && this.servedAt(name).length > 0;
  }

  /** Whether this change must wait for another object's change to the same name. A failover never does. */
  waitsAt(name: string): boolean {
    if (!this.isOfGslb) return true;
    const wasDefined = this.servedAt(name).length > 0;
    return !isLocalTargetsName(name) && wasDefined !== this.#defines(name);
  }

  #defines(name: string): boolean {
    return this.#index.claimsAt(name).some(({ key }) => key === this.key);
  }
}
