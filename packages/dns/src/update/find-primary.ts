import type { Endpoint } from "@meridian/runtime";
import type { DnsClient } from "../client/dns-client.ts";
import type { ResourceRecord } from "../message/resource-record.ts";
import { foldNameText } from "../name/name.ts";

/** The addresses of a zone's primary, or the reason that the lookup failed. */
export type PrimaryResult =
  | { readonly servers: readonly Endpoint[]; readonly reason?: undefined }
  | { readonly servers?: undefined; readonly reason: string };

/**
 * Finds a zone's primary by resolving the MNAME of its SOA record (RFC 2136 §4.3). All queries go to `servers` with
 * recursion desired, so they can be resolvers or the zone's authoritative servers.
 */
export async function findPrimary(
  client: DnsClient,
  options: {
    readonly zone: string;
    readonly servers: readonly Endpoint[];
    /** The port of the primary. */
    readonly port: number;
    readonly deadlineMs: number;
    readonly signal?: AbortSignal | undefined;
  },
): Promise<PrimaryResult> {
  const { zone, servers, port, deadlineMs, signal } = options;
  const resolve = async (name: string, type: string): Promise<readonly ResourceRecord[] | string> => {
    const verdict = await client.query({
      name,
      type,
      servers,
      deadlineMs,
      recursionDesired: true,
      signal,
    });
    if (verdict.state === "unreachable") return `failed to resolve ${name} ${type}: ${verdict.reason}`;
    if (verdict.state === "refused") return `failed to resolve ${name} ${type}: ${verdict.rcode}`;
    return verdict.records.filter((record) => record.type === type);
  };
  const soas = await resolve(zone, "SOA");
  if (typeof soas === "string") return { reason: soas };
  const soa = soas.find((record) => foldNameText(record.name) === foldNameText(zone));
  if (soa === undefined) return { reason: `no SOA record found for ${zone}; check that it is a zone apex` };
  const mname = soa.data.split(" ")[0]!;
  const answers = await Promise.all([resolve(mname, "A"), resolve(mname, "AAAA")]);
  const addresses = answers.flatMap((answer) => (typeof answer === "string" ? [] : answer));
  if (addresses.length > 0) return { servers: addresses.map(({ data }) => ({ address: data, port })) };
  const reason = answers.find((answer) => typeof answer === "string");
  return { reason: reason ?? `no address found for ${mname}, the primary of ${zone}` };
}
