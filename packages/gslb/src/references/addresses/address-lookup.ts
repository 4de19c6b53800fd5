import type { DnsClient } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import type { AddressFamily } from "../../names/address-family.ts";
import { hostNameProblem } from "../../names/dns-name.ts";

export interface AddressLookupOptions {
  readonly dnsClient: Pick<DnsClient, "query">;
  /** The servers to query, in order. */
  readonly servers: readonly Endpoint[];
  readonly deadlineMs: number;
  readonly signal: AbortSignal;
}

export interface AddressAnswers {
  readonly A: FamilyAnswer;
  readonly AAAA: FamilyAnswer;
  /** The lowest TTL of the answers. 0 if either query failed. */
  readonly ttlSeconds: number;
}

export type FamilyAnswer = { readonly addresses: readonly string[] } | { readonly verdict: string };

/** Queries the edge DNS servers for a name's A and AAAA records, following CNAMEs. An empty answer is not a failure. */
export async function queryAddresses(name: string, options: AddressLookupOptions): Promise<AddressAnswers> {
  const { dnsClient, servers, deadlineMs, signal } = options;
  const invalid = queryProblem(name, servers);
  if (invalid !== undefined) return { A: { verdict: invalid }, AAAA: { verdict: invalid }, ttlSeconds: 0 };
  const ttls: number[] = [];
  let isNxdomain = false;
  const query = async (family: AddressFamily): Promise<FamilyAnswer> => {
    const verdict = await dnsClient.query({
      name,
      type: family,
      servers,
      deadlineMs,
      signal,
      recursionDesired: true,
    });
    ttls.push(verdict.state === "answered" ? Math.min(...verdict.records.map(({ ttl }) => ttl)) : 0);
    if (verdict.state === "unreachable") return { verdict: verdict.reason };
    if (verdict.state === "refused") return { verdict: verdict.rcode };
    if (verdict.outcome === "referral") return { verdict: "got a referral instead of an answer" };
    if (family === "A" && verdict.outcome === "nxdomain") isNxdomain = true;
    const found = verdict.records.filter((record) => record.type === family).map(({ data }) => data);
    // A server that followed the CNAME chain to its end marks a negative answer with an SOA record (RFC 2308 §2.2).
    const isAlias = verdict.records.some(({ type }) => type === "CNAME");
    const isComplete = verdict.outcome !== "nodata" || verdict.authority.some(({ type }) => type === "SOA");
    if (found.length === 0 && isAlias && !isComplete)
      return { verdict: "CNAME chain is incomplete or too long" };
    return { addresses: found.sort() };
  };
  const [A, AAAA] = await Promise.all([query("A"), query("AAAA")]);
  const ttlSeconds = Math.min(...ttls);
  // NXDOMAIN applies to every type (RFC 8020 §2), but is trusted only for the A query: some load balancers return
  // NXDOMAIN for AAAA when the name merely has no IPv6 address (RFC 4074 §4.2).
  return isNxdomain && "verdict" in AAAA
    ? { A, AAAA: { addresses: [] }, ttlSeconds }
    : { A, AAAA, ttlSeconds };
}

/** Why the name cannot be queried. Names come from Kubernetes objects and are not validated there. */
function queryProblem(name: string, servers: readonly Endpoint[]): string | undefined {
  if (servers.length === 0) return "no edge DNS server is available; set EDGE_DNS_SERVERS";
  const problem = hostNameProblem(name);
  return problem === undefined ? undefined : `${JSON.stringify(name)} is not a valid host name: ${problem}`;
}
