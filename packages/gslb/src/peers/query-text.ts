import type { DnsClient } from "@meridian/dns";
import { nameLengthMax } from "../names/dns-name.ts";
import type { PeerSession } from "./peer-session.ts";

export interface TextQuery {
  readonly dnsClient: Pick<DnsClient, "query">;
  readonly name: string;
  readonly deadlineMs: number;
  readonly signal: AbortSignal;
}

/** Queries a peer for TXT records, with TSIG if it shares the key. Returns `undefined` if the query fails. */
export async function queryText(
  session: PeerSession,
  { dnsClient, ...query }: TextQuery,
): Promise<readonly string[] | undefined> {
  // A very long zone has no room for some records.
  if (query.name.length > nameLengthMax) return [];
  const servers = [...new Set([...session.notifyServers, ...session.servers])];
  if (servers.length === 0) return undefined;
  const client = session.forwardingClient ?? dnsClient;
  const verdict = await client.query({ ...query, type: "TXT", servers, key: session.sharedKey });
  if (verdict.state !== "answered") return undefined;
  return verdict.records.flatMap(({ type, data }) => (type === "TXT" ? [data] : []));
}
