import { deepEqual } from "@meridian/kube";
import { isLocalTargetsName } from "../protocol/local-targets-name.ts";
import type { Claim } from "./record-claims.ts";
import type { RecordIndex } from "./record-index.ts";

/** A change to one object that is in the index, but not yet in the zones. */
export class ObjectChange {
  readonly key: string;
  /** The names whose answers may have changed. */
  readonly names: Set<string>;
  readonly #index: RecordIndex;
  readonly #served: readonly Claim[];
  #servedByName: Map<string, Claim[]> | undefined;
  #isFailover: boolean | undefined;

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

  /** Whether it changes the records of a Gslb's hosts, without adding or removing a host. */
  get isFailover(): boolean {
    return (this.#isFailover ??=
      this.isOfGslb && haveSameHosts(this.#served, this.#index.claimsOf(this.key)));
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
    this.#isFailover = undefined;
    return this;
  }

  /** What the object defined at a name before the change. */
  servedAt(name: string): readonly Claim[] {
    if (this.#servedByName === undefined) {
      this.#servedByName = new Map();
      // `push` to an empty array would reserve room for 17 claims.
      for (const claim of this.#served)
        if (this.#servedByName.get(claim.name)?.push(claim) === undefined)
          this.#servedByName.set(claim.name, [claim]);
    }
    return this.#servedByName.get(name) ?? [];
  }

  /** Whether the object gives up a name, which another may take over. */
  removes(name: string): boolean {
    return !isLocalTargetsName(name) && !this.#defines(name) && this.servedAt(name).length > 0;
  }

  /** Whether this change must wait for another object's change to the same name. */
  waitsAt(name: string): boolean {
    if (!this.isOfGslb) return true;
    const wasDefined = this.servedAt(name).length > 0;
    return !isLocalTargetsName(name) && wasDefined !== this.#defines(name);
  }

  #defines(name: string): boolean {
    return this.#index.claimsAt(name).some(({ key }) => key === this.key);
  }
}

export function* commonNames(a: ReadonlySet<string>, b: ReadonlySet<string>): IterableIterator<string> {
  const [fewer, more] = a.size < b.size ? [a, b] : [b, a];
  for (const name of fewer) if (more.has(name)) yield name;
}

function haveSameHosts(a: readonly Claim[], b: readonly Claim[]): boolean {
  const [before, after] = [hostsOf(a), hostsOf(b)];
  // The usual cases need no sets, which are slow to build for thousands of hosts.
  if (deepEqual(before, after)) return true;
  if (before.length === 0 || after.length === 0) return false;
  const [hosts, others] = [new Set(before), new Set(after)];
  return hosts.size === others.size && before.every((host) => others.has(host));
}

function hostsOf(claims: readonly Claim[]): readonly string[] {
  const hosts: string[] = [];
  for (const { name } of claims) if (name !== hosts.at(-1) && !isLocalTargetsName(name)) hosts.push(name);
  return hosts;
}
