import type { Informer } from "@meridian/controller";
import { matchesLabels, type KubeObject, type LabelSelector } from "@meridian/kube";
import { textHash } from "../text/text-hash.ts";

const indexName = "labels";
/** Labels are hashed into a fixed number of buckets, so that unique labels cost no more memory than shared ones. */
const buckets = Array.from({ length: 4_096 }, (_, index) => String(index));
/** An object with more labels is indexed under `manyLabels` instead, and is a candidate for every selector. */
const labelsMax = 32;
const manyLabels = "*";

/** Matches label selectors against an informer's objects, without decoding any. */
export class LabelIndex<T extends KubeObject = KubeObject> {
  readonly #informer: Pick<Informer<T>, "lister" | "keysIn">;
  readonly #labels: ReadonlyMap<string, Readonly<Record<string, string>>>;

  constructor(informer: Informer<T>) {
    this.#informer = informer;
    this.#labels = informer.addSummaries(indexName, ({ metadata }) => metadata.labels ?? undefined);
    informer.addIndex(indexName, bucketsOf);
  }

  /** The sorted keys of the matching objects, in one namespace or in all. */
  matching(selector: LabelSelector, namespace: string | undefined): readonly string[] {
    return this.candidates(selector, namespace)
      .filter((key) => matchesLabels(selector, this.#labels.get(key)))
      .sort();
  }

  /** The keys of the objects that may match. An `=` or `in` requirement narrows them down. */
  candidates({ requirements }: LabelSelector, namespace: string | undefined): readonly string[] {
    if (namespace === undefined) return [...this.#informer.lister.keys()];
    const prefix = `${namespace}/`;
    const inNamespace = (keys: Iterable<string>): string[] =>
      [...keys].filter((key) => key.startsWith(prefix));
    const required = requirements.filter(({ operator }) => operator === "=" || operator === "in");
    if (required.length === 0) return [...this.#informer.keysIn(namespace)];

    const keysOf = (label: string): ReadonlySet<string> =>
      this.#informer.lister.keysByIndex(indexName, bucketOf(namespace, label));
    const fewest = required
      .map(({ key, values }) => values.map((value) => keysOf(`${key}=${value}`)))
      .reduce((a, b) => (totalSize(a) <= totalSize(b) ? a : b));
    const distinctBuckets = new Set([...fewest, keysOf(manyLabels)]);
    return [...new Set([...distinctBuckets].flatMap(inNamespace))];
  }
}

/** The index's memory for an object, in addition to the fixed cost of a cached object, which covers eight labels. */
export function labelIndexBytes({ metadata }: KubeObject): number {
  return 96 * Math.max(0, Object.keys(metadata.labels ?? {}).length - 8);
}

function bucketsOf({ metadata: { namespace = "", labels } }: KubeObject): readonly string[] {
  const names = Object.keys(labels ?? {});
  if (names.length > labelsMax) return [bucketOf(namespace, manyLabels)];
  return names.map((name) => bucketOf(namespace, `${name}=${labels![name]}`));
}

function bucketOf(namespace: string, label: string): string {
  return buckets[textHash(`${namespace} ${label}`) % buckets.length]!;
}

function totalSize(sets: readonly ReadonlySet<string>[]): number {
  return sets.reduce((sum, { size }) => sum + size, 0);
}
