import { unsliced } from "@meridian/runtime/internal";
import { stringsOf } from "../protocol/txt-data.ts";
import type { HostAnswer } from "./host-answer.ts";

/** Tells the clusters of a fleet apart, even if two have the same geo tag. */
export interface ClusterIdentity {
  /** Lowercase. */
  readonly geoTag: string;
  /** Shared by a cluster's replicas, and kept across restarts. */
  readonly id: string;
}

/** One node of an `AnswerTree`, as peers read it. */
export interface DigestNode {
  readonly digest: number;
  /** Only at the root. */
  readonly identity?: ClusterIdentity;
  /** The digests of the children that have hosts, by the next character of their path. Empty for a leaf. */
  readonly children: ReadonlyMap<string, number>;
  /** A leaf's answers, by host ID. */
  readonly answers: ReadonlyMap<string, HostAnswer>;
  /** Whether some answers did not fit, so that a host without one may still exist. */
  readonly isPartial?: boolean;
}

/** With the question and a TSIG record, a response then fits into one datagram of 1,232 bytes. */
const leafBytesMax = 900;
/** Several times what any version sends. A node is kept for each leaf that differs, so larger ones could exhaust memory. */
const nodeCharactersMax = 4_096;
/** The name, type, class, TTL and length of a resource record. */
const recordBytes = 12;
const stringPattern = /^([a-z\d-]+)=([\w%-]{1,200})$/;

/** The label in the live zone of the node at a path. */
export function digestLabel(path: string): string {
  return path === "" ? "answers" : `answers-${path}`;
}

/** Encodes a node as TXT data: a header, and for a leaf one record per distinct answer. */
export function digestRecords({ digest, identity, children, answers }: DigestNode): readonly string[] {
  const records = new Map<string, string>();
  let bytes = 0;
  for (const [id, answer] of answers) {
    const [text, host] = [answerText(answer), ` "host=${id}"`];
    const record = records.get(text);
    bytes += host.length + (record === undefined ? recordBytes + text.length : 0);
    if (bytes > leafBytesMax) break;
    records.set(text, (record ?? text) + host);
  }
  const header = txt([
    ["v", "1"],
    ["digest", digest.toString(36)],
    ["cluster", identity?.geoTag ?? ""],
    ["id", identity?.id ?? ""],
    ["partial", bytes > leafBytesMax ? "true" : ""],
    ...[...children].map(([child, value]) => [`d-${child}`, value.toString(36)] as const),
  ]);
  return [header, ...records.values()];
}

/** The inverse of `digestRecords`. `undefined` if it is too large or has no header of this version. Unknown and malformed strings are skipped. */
export function parseDigestNode(data: readonly string[]): DigestNode | undefined {
  if (data.reduce((sum, text) => sum + text.length, 0) > nodeCharactersMax) return undefined;
  const records = data.map(fieldsOf);
  const header = records.find((fields) => fields.get("v")?.[0] === "1" && fields.has("digest"));
  if (header === undefined) return undefined;
  const answers = new Map<string, HostAnswer>();
  for (const fields of records) {
    const values = (key: string): readonly string[] => fields.get(key) ?? [];
    const tags = (key: string): readonly string[] => [...new Set(values(key))].sort();
    const answer = {
      from: tags("from"),
      mode: values("mode")[0] ?? "",
      policy: values("policy")[0] ?? "",
      unreachable: tags("unreachable"),
      drained: tags("drained"),
    };
    for (const id of values("host")) answers.set(id, answer);
  }
  const digestAt = (key: string): number => Number.parseInt(header.get(key)![0]!, 36);
  const [geoTag, id] = [header.get("cluster")?.[0], header.get("id")?.[0]];
  const children = [...header.keys()].filter((key) => /^d-[\da-v]$/.test(key));
  return {
    digest: digestAt("digest"),
    ...(geoTag !== undefined && id !== undefined && { identity: { geoTag, id } }),
    children: new Map(children.map((key) => [key.slice(-1), digestAt(key)])),
    answers,
    isPartial: header.has("partial"),
  };
}

/** The memory of a parsed node, with a tracked difference for each of its hosts. */
export function digestNodeBytes({ children, answers }: DigestNode): number {
  let bytes = 600 + 60 * children.size;
  for (const id of answers.keys()) bytes += 300 + id.length;
  for (const { from, mode, policy, unreachable, drained } of new Set(answers.values()))
    bytes += [mode, policy, ...from, ...unreachable, ...drained].reduce(
      (sum, text) => sum + 32 + text.length,
      200,
    );
  return bytes;
}

function answerText({ from, mode, policy, unreachable, drained }: HostAnswer): string {
  const lists = Object.entries({ from, mode: [mode], policy: [policy], unreachable, drained });
  return txt(lists.flatMap(([key, values]) => values.map((value) => [key, value] as const)));
}

/** Empty values are left out. */
function txt(fields: readonly (readonly [key: string, value: string])[]): string {
  return fields
    .flatMap(([key, value]) => (value === "" ? [] : `"${key}=${encodeURIComponent(value)}"`))
    .join(" ");
}

function fieldsOf(data: string): ReadonlyMap<string, readonly string[]> {
  const fields = new Map<string, string[]>();
  for (const text of stringsOf(data)) {
    const [, key, encoded = ""] = stringPattern.exec(text) ?? [];
    const value = decoded(encoded);
    if (key !== undefined && value !== undefined)
      fields.getOrInsertComputed(key, (): string[] => []).push(unsliced(value));
  }
  return fields;
}

/** Values end up in conditions and logs, so only the characters of a geo tag are accepted. */
function decoded(text: string): string | undefined {
  try {
    return /^[\p{L}\p{N}_-]+$/u.exec(decodeURIComponent(text))?.[0];
  } catch {
    return undefined;
  }
}
