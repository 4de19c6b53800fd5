/*
 * The labels of omitted objects are not kept, so selectors are matched by hashes. A selector shares a key with every object
 * that it matches, and with some that it does not.
 */

import type { KubeObject, LabelSelector } from "@meridian/kube";
import { textHash } from "../../text/text-hash.ts";

/** An object with more labels is a candidate for every selector, so that its keys take little memory. */
const labelsMax = 16;
const [anyLabels, manyLabels] = ["any", "many"];

export function labelKeys(
  { metadata: { namespace = "", labels } }: KubeObject,
  kind: string,
): readonly number[] {
  const names = Object.keys(labels ?? {});
  if (names.length > labelsMax) return hashed(namespace, kind, [manyLabels]);
  return hashed(namespace, kind, [anyLabels, ...names.map((name) => `${name}=${labels![name]}`)]);
}

/** Only the first requirement that lists values narrows the candidates down. */
export function selectorKeys(
  namespace: string,
  kind: string,
  { requirements }: LabelSelector,
): readonly number[] {
  const first = requirements.find(({ operator }) => operator === "=" || operator === "in");
  const labels = first?.values.map((value) => `${first.key}=${value}`) ?? [anyLabels];
  return hashed(namespace, kind, [manyLabels, ...labels]);
}

/** Tests an object by its `labelKeys`. It is false if the keys cannot tell, as for `Exists` or an object with many labels. */
export function surelyMatches(
  namespace: string,
  kind: string,
  { requirements }: LabelSelector,
): (keys: readonly number[]) => boolean {
  const [complete] = hashed(namespace, kind, [anyLabels]);
  const tests = requirements.map(({ key, operator, values }) => {
    const listed = hashed(
      namespace,
      kind,
      values.map((value) => `${key}=${value}`),
    );
    const isListed = (keys: readonly number[]): boolean => listed.some((each) => keys.includes(each));
    if (operator === "=" || operator === "in") return isListed;
    return (keys: readonly number[]) => (operator === "!=" || operator === "notin") && !isListed(keys);
  });
  return (keys) => keys[0] === complete && tests.every((test) => test(keys));
}

function hashed(namespace: string, kind: string, labels: readonly string[]): readonly number[] {
  return labels.map((label) => textHash(`${namespace} ${kind} ${label}`));
}
