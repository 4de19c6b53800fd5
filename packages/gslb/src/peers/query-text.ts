import type { DnsClient, DnsQueryOptions } from "@meridian/dns";
import { nameLengthMax } from "../names/dns-name.ts";
import type { PeerSession } from "./peer-session.ts";

export interface TextQuery {
  readonly dnsClient: Pick<DnsClient, "query">;
  readonly name: string;
  readonly deadlineMs: number;
  readonly signal: AbortSignal;
}

/** Queries a peer for TXT records, with TSIG if it shares the key. Returns `undefined` if the query fails. */
export function queryText(
  session: PeerSession,
  { dnsClient, ...query }: TextQuery,
): Promise<readonly string[] | undefined> {
  const servers = [...new Set([...session.notifyServers, ...session.servers])];
  return queryTextAt(session.forwardingClient ?? dnsClient, { ...query, servers, key: session.sharedKey });
}

/** Like `queryText`, for any servers. */
export async function queryTextAt(
  dnsClient: Pick<DnsClient, "query">,
  query: Omit<DnsQueryOptions, "type">,
): Promise<readonly string[] | undefined> {
  // A very long zone has no room for some records.
  if (query.name.length > nameLengthMax) return [];
  if (query.servers.length === 0) return undefined;
  const verdict = await dnsClient.query({ ...query, type: "TXT" });
  if (verdict.state !== "answered") return undefined;
  return verdict.records.flatMap(({ type, data }) => (type === "TXT" ? [data] : []));
}
