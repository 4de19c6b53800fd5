import { deflateSync, inflateSync } from "node:zlib";
import type { ConfigMap } from "@meridian/kube";
import * as v from "valibot";
import {
  finite,
  objectOf,
  parseDocument,
  recordOf,
  strings,
  time,
  type Unreadable,
} from "../resources/stored-json.ts";

/** The name of the ConfigMap in which the operator records what has changed. */
export const historyName = "meridian-history";
const dataKey = "history.json";

/** How long a removed host is reported as a problem. */
export const removalAlertMs: number = 3_600_000;

/** How many hosts an entry's `scope` names. */
export const scopeMax = 10;

/**
 * Why answers changed, or what happened to a cluster. Later versions may add causes.
 *
 * - `Draining`, `Undraining`: a gradual move has begun. It ends with `Drained` or `Undrained`.
 * - `Failback`: a failback delay or flap damping has ended.
 * - `GslbCreated`, `GslbDeleted`: in one cluster, for a host that stays.
 * - `DeletionGrace`: a host's Gslb was deleted, and it is answered until its grace period ends.
 * - `GraceWithdrawn`, `GraceServing`: a cluster in a grace period has withdrawn its addresses, or publishes them again.
 * - `GraceEnded`: in one cluster, for a host that stays.
 * - `Started`: an operator has started with other shares than were last recorded.
 */
export type HistoryCause =
  | "Unreachable"
  | "Reachable"
  | "Unhealthy"
  | "Healthy"
  | "Draining"
  | "Drained"
  | "Undraining"
  | "Undrained"
  | "Flapping"
  | "NameServerDrained"
  | "NameServerUndrained"
  | "FailbackRequested"
  | "Failback"
  | "PolicyChanged"
  | "AddressesChanged"
  | "GslbCreated"
  | "GslbDeleted"
  | "DeletionGrace"
  | "GraceWithdrawn"
  | "GraceServing"
  | "GraceEnded"
  | "HostAdded"
  | "HostRemoved"
  | "Started";

/** One cause, with everything that it changed. */
export interface StoredEntry {
  /** Wall-clock milliseconds. */
  readonly at: number;
  readonly cause: HistoryCause;
  /** The cluster that the cause concerns. */
  readonly cluster?: string;
  /** Who made a drain. */
  readonly by?: string;
  readonly note?: string;
  /** The first `scopeMax` hosts that a drain or a failback request names. */
  readonly scope?: readonly string[];
  readonly moves: readonly StoredMove[];
  /** Each cluster's expected fraction of all answers afterwards. */
  readonly shares: Readonly<Record<string, number>>;
}

/** Hosts that were answered from the clusters `from`, and then from `to`. */
export interface StoredMove {
  readonly from: readonly string[];
  readonly to: readonly string[];
  /** The first few, sorted. */
  readonly hosts: readonly string[];
  readonly hostCount: number;
  /** All of them, from `packHosts`. Absent if `hosts` is complete, or if the record ran out of room. */
  readonly packed?: string;
}

export interface StoredHistory {
  /** When it was written. A replica that takes over adds what it has seen since. */
  readonly writtenAt: number;
  /** Oldest first. */
  readonly entries: readonly StoredEntry[];
  /** The served hosts, from `packHosts`, so that a removal is noticed after a restart. Absent if they do not fit. */
  readonly hosts?: string;
  /** The IDs of the drains, failback requests and lost peers, for the same purpose. */
  readonly facts: readonly string[];
}

const document = {
  format: 1,
  bytesMax: 900 * 1024,
  schema: objectOf<StoredHistory>({
    writtenAt: time,
    hosts: v.optional(v.string()),
    facts: strings,
    entries: v.array(
      objectOf<StoredEntry>({
        at: time,
        cause: v.custom<HistoryCause>((cause) => typeof cause === "string"),
        cluster: v.optional(v.string()),
        by: v.optional(v.string()),
        note: v.optional(v.string()),
        scope: v.optional(strings),
        shares: recordOf(finite),
        moves: v.array(
          objectOf<StoredMove>({
            from: strings,
            to: strings,
            hosts: strings,
            hostCount: finite,
            packed: v.optional(v.string()),
          }),
        ),
      }),
    ),
  }),
};

export function parseHistory(object: Pick<ConfigMap, "data"> | undefined): StoredHistory | Unreadable {
  return parseDocument(object?.data?.[dataKey], document);
}

export function historyData(history: StoredHistory): Readonly<Record<string, string>> {
  return { [dataKey]: JSON.stringify({ format: document.format, ...history }) };
}

/** The longest result of `packHosts`. */
const packedBytesMax = 256 * 1024;

/**
 * What a packed list may expand to. The limits follow its length, so that they also hold for a record's many lists
 * together. Even numbered hosts take about three characters each, and a name has at most 253.
 */
function unpackedLimits({ length }: string): { readonly hosts: number; readonly bytes: number } {
  return { hosts: Math.floor(length / 2), bytes: Math.min(128 * length, 16 * 2 ** 20) };
}

/**
 * One host per line, compressed with zlib and encoded in base 64. Returns `undefined` if that exceeds `bytesMax`, or if
 * `unpackHosts` would refuse it.
 */
export function packHosts(hosts: readonly string[], bytesMax: number = packedBytesMax): string | undefined {
  const maxOutputLength = 3 * Math.floor(bytesMax / 4);
  try {
    const text = Buffer.from(hosts.join("\n"));
    const packed = deflateSync(text, { level: 3, maxOutputLength }).toString("base64");
    const limits = unpackedLimits(packed);
    return hosts.length <= limits.hosts && text.length <= limits.bytes ? packed : undefined;
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}

/** `undefined` if the text is absent, damaged or expands too much. */
export function unpackHosts(packed: string | undefined): readonly string[] | undefined {
  if (packed === undefined || packed.length > packedBytesMax) return undefined;
  const limits = unpackedLimits(packed);
  try {
    const text = inflateSync(Buffer.from(packed, "base64"), { maxOutputLength: limits.bytes }).toString();
    const hosts = text === "" ? [] : text.split("\n", limits.hosts + 1);
    return hosts.length <= limits.hosts ? hosts : undefined;
  } catch {
    return undefined;
  }
}

/** All hosts of a move that are still known. */
export function hostsOfMove({ hosts, packed }: StoredMove): readonly string[] {
  return unpackHosts(packed) ?? hosts;
}

/** The removals of hosts after a time, newest first. */
export function* removalsSince(
  entries: readonly StoredEntry[],
  since: number,
): Iterable<readonly [host: string, at: number]> {
  for (const { cause, at, moves } of entries.toReversed())
    if (cause === "HostRemoved" && at > since)
      for (const host of moves.flatMap(hostsOfMove).reverse()) yield [host, at];
}
