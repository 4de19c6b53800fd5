import { LookupName } from "../name/lookup-name.ts";
import { nameOctetsMax } from "../name/name.ts";
import { nameLength } from "../zone/closest-encloser.ts";
import { questionNameAt } from "../zone/owner-pointer.ts";
import type { ZoneView } from "../zone/zone-view.ts";
import type { Response } from "./response.ts";

const chainStepsMax = 16;
/** The most names in a chain, including the QNAME. */
export const chainNamesMax: number = chainStepsMax + 1;

/**
 * Tracks the current name of a lookup: first the QNAME, then each CNAME or DNAME target. The chain ends when a name
 * repeats or after 16 steps.
 */
export class AliasChain {
  name: LookupName;
  /** Offset of `name` in the response. */
  nameAt: number = questionNameAt;
  readonly #response: Response;
  readonly #chained: LookupName;
  /** The earlier names of the chain, for loop detection. */
  readonly #visited: Uint8Array[] = Array.from(
    { length: chainNamesMax },
    () => new Uint8Array(nameOctetsMax),
  );
  readonly #visitedLengths: Uint8Array = new Uint8Array(chainNamesMax);
  #visitedCount = 0;

  constructor(response: Response, seed: number) {
    this.#response = response;
    this.#chained = new LookupName(seed);
    this.name = this.#chained;
  }

  begin(name: LookupName): void {
    this.name = name;
    this.nameAt = questionNameAt;
    this.#visitedCount = 0;
  }

  get isAtQuestion(): boolean {
    return this.nameAt === questionNameAt;
  }

  get steps(): number {
    return this.#visitedCount;
  }

  /** Advances to an alias target, which is at offset `at` in the response. Returns false if the chain ends. */
  follow(
    octets: Uint8Array,
    { start, length, at }: { readonly start: number; readonly length: number; readonly at: number },
  ): boolean {
    this.#remember();
    if (this.#visitedCount > chainStepsMax) return false;
    this.#chained.read(octets, start, start + length);
    this.name = this.#chained;
    this.nameAt = at;
    for (let earlier = 0; earlier < this.#visitedCount; earlier++) if (this.#isVisited(earlier)) return false;
    return true;
  }

  /** Returns the offset in the response of the zone's origin, as a suffix of the current name. */
  originAt(view: ZoneView): number {
    const { name, nameAt } = this;
    const labels = name.labels - view.originLabels;
    return nameAt === questionNameAt
      ? questionNameAt + name.starts[labels]!
      : this.#response.locate(nameAt, labels);
  }

  /** Returns how many more labels the current name has than an ancestor node. */
  labelsAbove(view: ZoneView, ancestor: number): number {
    const { name } = this;
    const start = name.length - nameLength(view.words, ancestor);
    let label = 0;
    while (label < name.labels && name.starts[label]! < start) label++;
    return label;
  }

  #remember(): void {
    const index = this.#visitedCount++;
    const { octets, length } = this.name;
    this.#visited[index]!.set(octets.subarray(0, length));
    this.#visitedLengths[index] = length;
  }

  #isVisited(index: number): boolean {
    const { octets, length } = this.name;
    if (this.#visitedLengths[index] !== length) return false;
    const visited = this.#visited[index]!;
    for (let at = 0; at < length; at++) if (visited[at] !== octets[at]) return false;
    return true;
  }
}
