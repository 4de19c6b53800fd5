import type { Informer } from "@meridian/controller";
import { parseObjectKey, type KubeObject, type LabelSelector } from "@meridian/kube";
import { textHash } from "../decide/text-hash.ts";

const indexName = "labels";
/** Labels are hashed into a fixed number of buckets, so that unique labels cost no more memory than shared ones. */
const buckets = Array.from({ length: 4_096 }, (_, index) => String(index));
/** An object with more labels is indexed under `manyLabels` instead, and is a candidate for every selector. */
const labelsMax = 32;
const manyLabels = "*";

const indexed = new WeakSet<object>();

/**
 * The objects of a namespace that a selector may match. Uses an index if the selector has an `=` or `in` requirement.
 * The first such call builds the index, so clusters that use no selectors do not pay for it.
 */
export function candidatesFor<T extends KubeObject>(
  informer: Informer<T>,
  { requirements }: LabelSelector,
  namespace: string | undefined,
): readonly T[] {
  const { lister } = informer;
  const required = requirements.filter(({ operator }) => operator === "=" || operator === "in");
  if (namespace === undefined || required.length === 0) return lister.list(namespace);
  if (!indexed.has(informer)) informer.addIndex(indexName, bucketsOf);
  indexed.add(informer);

  const keysOf = (label: string): ReadonlySet<string> =>
    lister.keysByIndex(indexName, bucketOf(namespace, label));
  const fewest = required
    .map(({ key, values }) => values.map((value) => keysOf(`${key}=${value}`)))
    .reduce((a, b) => (totalSize(a) <= totalSize(b) ? a : b));
  const distinctBuckets = new Set([...fewest, keysOf(manyLabels)]);
  const keys = new Set([...distinctBuckets].flatMap((bucket) => [...bucket]));
  return [...keys]
    .filter((key) => parseObjectKey(key).namespace === namespace)
    .map((key) => lister.get(key)!);
}

/**
 * The index's memory for an object, in addition to the fixed cost of a cached object, which covers eight labels. Above
 * `labelsMax`, the object has a single entry.
 */
export function labelIndexBytes({ metadata }: KubeObject): number {
  const count = Object.keys(metadata.labels ?? {}).length;
  return count > labelsMax ? 0 : 48 * Math.max(0, count - 8);
}

function bucketsOf({ metadata: { namespace = "", labels } }: KubeObject): readonly string[] {
  const entries = Object.entries(labels ?? {});
  if (entries.length > labelsMax) return [bucketOf(namespace, manyLabels)];
  return entries.map(([key, value]) => bucketOf(namespace, `${key}=${value}`));
}

function bucketOf(namespace: string, label: string): string {
  return buckets[textHash(`${namespace} ${label}`) % buckets.length]!;
}

function totalSize(sets: readonly ReadonlySet<string>[]): number {
  return sets.reduce((sum, { size }) => sum + size, 0);
}
