import { DnsError } from "../dns-error.ts";
import { geoTagId } from "../geo/geo-tag.ts";
import { octetsKey } from "../message/octets.ts";
import { typeCname, typeDname, typeDs, typeNs } from "../message/type-numbers.ts";
import type { AnswerPolicy, WeightedGroup } from "./record-set.ts";
import { fixedPolicy, hasData, rdatasFromText, rotatePolicy, type WireSet } from "./wire-set.ts";
import { policyDepthMax, setFlag, uncounted } from "./zone-layout.ts";

const weightMax = 1_000_000;
/** Lookups and signers read these types without regard to the client. */
const unsplittableTypes: ReadonlySet<number> = new Set([typeCname, typeDname, typeNs, typeDs]);

type PolicyOf<Kind> = Extract<AnswerPolicy, { kind: Kind }>;

interface PlacedSet {
  readonly setAt: number;
  readonly set: WireSet;
}

export interface TailWriter {
  push(word: number): void;
  pushOctets(octets: Uint8Array): void;
  /** Appends a set and returns its word index. */
  addNestedSet(set: WireSet): number;
  words: Int32Array;
  length: number;
}

/** Validates a policy and those nested in it. @throws DnsError `BadRecord` */
export function checkPolicy(type: number, policy: AnswerPolicy | undefined, depth = 1): void {
  if (policy === undefined || policy.kind === "fixed" || policy.kind === "rotate") return;
  if (depth > policyDepthMax)
    throw new DnsError("BadRecord", `answer policies are nested more than ${policyDepthMax} levels deep`);
  if (policy.kind === "split") {
    if (depth > 1) throw new DnsError("BadRecord", "a split policy must be the outermost policy");
    if (unsplittableTypes.has(type))
      throw new DnsError("BadRecord", "a split policy is not allowed for CNAME, DNAME, NS or DS records");
    checkPolicy(type, policy.policy, depth + 1);
    checkPolicy(type, policy.internal.policy, depth + 1);
    return;
  }
  for (const { weight, policy: inner } of policy.kind === "geo" ? (policy.weights ?? []) : policy.groups) {
    if (!Number.isInteger(weight) || weight < 0 || weight > weightMax)
      throw new DnsError("BadRecord", `weight ${weight} is not an integer from 0 to ${weightMax}`);
    if (inner !== undefined && policy.kind !== "weighted")
      throw new DnsError("BadRecord", `the groups of a ${policy.kind} policy cannot have their own policy`);
    checkPolicy(type, inner, depth + 1);
  }
}

/**
 * Appends a set's answer policy, and the selection data for it, to the set that starts at word `setAt`.
 *
 * @returns the `setFlag` bits for what was appended
 * @throws DnsError `BadRecord`
 */
export function buildPolicyTail(
  writer: TailWriter,
  { setAt, set, isNested }: PlacedSet & { readonly isNested: boolean },
): number {
  const { policy } = set;
  if (policy.kind === "fixed" || policy.kind === "rotate") return 0;
  const text = new TextEncoder().encode(isNested ? "" : JSON.stringify(policy));
  writer.push(text.length);
  writer.pushOctets(text);
  const flags = setFlag.policy;
  switch (policy.kind) {
    case "weighted":
      return flags | buildChoice(writer, { setAt, set }, policy.groups);
    case "weightedOrder":
      return flags | buildOrder(writer, set, policy.groups);
    case "geo":
      return flags | buildGeo(writer, set, policy);
    case "split":
      return flags | buildSplit(writer, { setAt, set }, policy);
  }
}

function buildSplit(
  writer: TailWriter,
  { setAt, set }: PlacedSet,
  { internal, policy }: PolicyOf<"split">,
): number {
  if (!hasData(set)) return 0;
  const tableAt = writer.length;
  writer.push(0);
  writer.push(0);
  [
    { ...set, policy: policy ?? fixedPolicy },
    { ...set, rdatas: rdatasFromText(set.type, internal.data), policy: internal.policy ?? fixedPolicy },
  ].forEach((side, index) => {
    const at = writer.addNestedSet(side);
    writer.words[tableAt + index] = at - setAt;
  });
  return setFlag.split;
}

function buildChoice(
  writer: TailWriter,
  { setAt, set }: PlacedSet,
  groups: readonly WeightedGroup[],
): number {
  const filled = groups.filter((group) => group.data.length > 0);
  const allZero = filled.every((group) => group.weight === 0);
  const drawn = filled.filter((group) => allZero || group.weight > 0);
  if (drawn.length === 0 || set.rdatas.length === 0) return 0;
  writer.push(drawn.length);
  const tableAt = writer.length;
  for (let index = 0; index < 3 * drawn.length; index++) writer.push(0);
  let total = 0;
  let flags: number = setFlag.choice;
  drawn.forEach(({ weight, tag = "", data, policy }, index) => {
    total += allZero ? 1 : weight;
    const rdatas = rdatasFromText(set.type, data);
    const at = writer.addNestedSet({ type: set.type, ttl: set.ttl, rdatas, policy: policy ?? rotatePolicy });
    flags |= writer.words[at]! & setFlag.located;
    writer.words[tableAt + 3 * index] = total;
    writer.words[tableAt + 3 * index + 1] = at - setAt;
    writer.words[tableAt + 3 * index + 2] = policy === undefined ? geoTagId(tag) : uncounted;
  });
  checkTotal(total);
  return flags;
}

function buildOrder(writer: TailWriter, set: WireSet, groups: readonly WeightedGroup[]): number {
  if (set.rdatas.length < 2) return 0;
  const left = new Map(set.rdatas.map((rdata, index) => [octetsKey(rdata), index]));
  const members = groups.map(({ weight, data }) => {
    const indexes: number[] = [];
    for (const rdata of rdatasFromText(set.type, data)) {
      const index = left.get(octetsKey(rdata));
      if (index !== undefined) indexes.push(index);
      left.delete(octetsKey(rdata));
    }
    return { weight, indexes };
  });
  // Records that belong to no group are still returned, with weight 0.
  const all = [...members, { weight: 0, indexes: [...left.values()] }].filter(
    ({ indexes }) => indexes.length > 0,
  );
  writer.push(all.length);
  for (const { weight, indexes } of all) {
    writer.push(weight);
    writer.push(indexes.length);
    for (const index of indexes) writer.push(index);
  }
  return setFlag.order;
}

function buildGeo(writer: TailWriter, set: WireSet, { groups, weights = [] }: PolicyOf<"geo">): number {
  if (set.rdatas.length === 0) return 0;
  const keys = set.rdatas.map((rdata) => octetsKey(rdata));
  const keysOf = (data: readonly string[]): string[] =>
    rdatasFromText(set.type, data).map((rdata) => octetsKey(rdata));
  const tags = new Map<string, number>();
  for (const { tag, data } of groups ?? []) for (const key of keysOf(data)) tags.set(key, geoTagId(tag));
  writer.push(groups === undefined ? 0 : 1);
  for (const key of keys) writer.push(tags.get(key) ?? 0);

  // A record may be in several groups, as when clusters share an address.
  const members = weights.map(({ weight, tag = "", data }) => ({ weight, tag, own: new Set(keysOf(data)) }));
  const rest = new Set(keys);
  for (const { own } of members) for (const key of own) rest.delete(key);
  if (members.length > 0 && rest.size > 0) members.push({ weight: 0, tag: "", own: rest });
  checkTotal(members.reduce((sum, { weight }) => sum + weight, 0));
  writer.push(members.length);
  const indexes = new Map(keys.map((key, index) => [key, index]));
  for (const { weight, tag, own } of members) {
    const bitmap = new Int32Array((keys.length + 31) >>> 5);
    for (const key of own) {
      const index = indexes.get(key);
      if (index !== undefined) bitmap[index >>> 5]! |= 1 << (index & 31);
    }
    writer.push(weight);
    writer.push(geoTagId(tag));
    writer.pushOctets(new Uint8Array(bitmap.buffer));
  }
  return setFlag.geo | setFlag.located;
}

function checkTotal(total: number): void {
  if (total > 0x7fff_ffff)
    throw new DnsError(
      "BadRecord",
      `the weights add up to ${total}, more than the maximum of 2147483647; use smaller weights`,
    );
}
