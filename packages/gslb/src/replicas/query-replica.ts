import type { DnsClient, TsigKey } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { liveName } from "../protocol/published-host.ts";
import { parseReplicaState, replicaLabel, type ReplicaState } from "./replica-state.ts";

/** Queries a replica for its state. One of an earlier version has none. */
export type QueryReplica = (
  zone: string,
  server: Endpoint,
  signal: AbortSignal,
) => Promise<ReplicaState | "none" | "no response">;

const deadlineMs = 500;

/** @param requiredKey returns the key that responses must be signed with, if any */
export function replicaQuery(
  dnsClient: Pick<DnsClient, "query">,
  requiredKey: () => TsigKey | undefined,
): QueryReplica {
  return async (zone, server, signal) => {
    const question = { name: liveName(replicaLabel, zone), type: "TXT", key: requiredKey() };
    const verdict = await dnsClient.query({ ...question, servers: [server], deadlineMs, signal });
    if (verdict.state !== "answered") return "no response";
    return parseReplicaState(verdict.records.find(({ type }) => type === "TXT")?.data ?? "") ?? "none";
  };
}
