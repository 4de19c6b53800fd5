import type { DnsClient, DnsQueryOptions, Verdict } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";

/** How DNS queries are sent. */
export interface DnsOptions {
  readonly dnsClient: Pick<DnsClient, "query">;
  /** The timeout of each query. */
  readonly deadlineMs: number;
  readonly signal: AbortSignal;
  /** Whether this machine can reach IPv6 addresses other than loopback. */
  readonly hasIpv6: boolean;
}

export function queryServer(
  { dnsClient, deadlineMs, signal }: DnsOptions,
  server: Endpoint,
  question: Omit<DnsQueryOptions, "servers" | "deadlineMs">,
): Promise<Verdict> {
  return dnsClient.query({ ...question, servers: [server], deadlineMs, signal });
}
