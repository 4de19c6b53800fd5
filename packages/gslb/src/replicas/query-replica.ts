import type { DnsClient, TsigKey } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { queryTextAt } from "../peers/query-text.ts";
import { liveName } from "../protocol/published-host.ts";
import { parseReplicaState, replicaLabel, type ReplicaState } from "./replica-state.ts";

/** Queries a replica for its state. One of an earlier version has none. */
export type QueryReplica = (
  zone: string,
  server: Endpoint,
  signal: AbortSignal,
) => Promise<ReplicaState | "none" | "no response">;

/** Queries a replica for TXT records. Returns `undefined` if the query fails. */
export type QueryReplicaText = (
  name: string,
  server: Endpoint,
  signal: AbortSignal,
) => Promise<readonly string[] | undefined>;

const deadlineMs = 500;

/** @param requiredKey returns the key that responses must be signed with, if any */
export function replicaTextQuery(
  dnsClient: Pick<DnsClient, "query">,
  requiredKey: () => TsigKey | undefined,
): QueryReplicaText {
  return (name, server, signal) =>
    queryTextAt(dnsClient, { name, key: requiredKey(), servers: [server], deadlineMs, signal });
}

export function replicaQuery(queryText: QueryReplicaText): QueryReplica {
  return async (zone, server, signal) => {
    const records = await queryText(liveName(replicaLabel, zone), server, signal);
    return records === undefined ? "no response" : (parseReplicaState(records[0] ?? "") ?? "none");
  };
}
