import type { Verdict } from "@meridian/dns";
import { canonicalName, isInZone } from "@meridian/gslb/decide";
import type { Endpoint } from "@meridian/runtime";
import { queryServer, type DnsOptions } from "./query-server.ts";

/** A `--server` or a system resolver, and its detected role. */
export interface StartingPoint {
  readonly endpoint: Endpoint;
  /** `both` is authoritative for the zone and its parent. `unrelated` responds, but knows neither. */
  readonly role: "parent" | "resolver" | "cluster" | "both" | "unrelated" | "unreachable";
  readonly parentZone?: string;
  /** Its response to a query for the zone's SOA record; a recursive one if it is a resolver. */
  readonly soa: Verdict;
}

/** Detects a server's role from its responses to SOA queries for the zone and for the name above it. */
export async function identifyServer(
  options: DnsOptions,
  zone: string,
  endpoint: Endpoint,
): Promise<StartingPoint> {
  const querySoa = (name: string, transport: "udp" | "tcp" = "udp"): Promise<Verdict> =>
    queryServer(options, endpoint, { name, type: "SOA", recursionDesired: true, transport });
  const [parent, udp, tcp] = await Promise.all([
    findParent(zone, querySoa),
    querySoa(zone),
    querySoa(zone, "tcp"),
  ]);
  const soa = udp.state === "unreachable" && hasData(tcp) ? tcp : udp;
  if (parent === undefined) {
    if (soa.state === "unreachable") return { endpoint, role: "unreachable", soa };
    return { endpoint, role: hasData(soa) ? "cluster" : "unrelated", soa };
  }
  const common = { endpoint, parentZone: parent.zone, soa };
  if (!parent.isAuthoritative) return { ...common, role: "resolver" };
  const servesZone = soa.state === "answered" && soa.authoritative && hasData(soa);
  return { ...common, role: servesZone ? "both" : "parent" };
}

function hasData(verdict: Verdict): boolean {
  return verdict.state === "answered" && verdict.outcome === "data";
}

/** Finds the zone that contains the name one label up. */
async function findParent(
  name: string,
  querySoa: (name: string) => Promise<Verdict>,
): Promise<{ readonly zone: string; readonly isAuthoritative: boolean } | undefined> {
  if (name === ".") return undefined;
  const above = name.replace(/^[^.]+\.?/, "") || ".";
  const verdict = await querySoa(above);
  // An alias leads to the SOA record of another zone, or to REFUSED at a server that does not have that zone.
  const mayBeAlias =
    verdict.state === "answered"
      ? verdict.records.some(({ type }) => type === "CNAME")
      : verdict.state === "refused" && verdict.rcode === "REFUSED";
  if (mayBeAlias) return await findParent(above, querySoa);
  if (verdict.state !== "answered") return undefined;
  const apex = [...verdict.records, ...verdict.authority].find(
    (record) => record.type === "SOA" && (record.name === "." || isInZone(above, record.name)),
  );
  // k8gb may serve a zone above this one, but cannot delegate. Without the AA flag, it would look like a resolver.
  if (apex === undefined || isK8gbSoa(apex)) return undefined;
  return { zone: canonicalName(apex.name) || ".", isAuthoritative: verdict.authoritative };
}

/**
 * k8gb's CoreDNS plugin sets no AA flag, though a cache in front of it may, so it is recognized by the SOA record that it
 * synthesizes: `ns1.dns.<zone> hostmaster.dns.<zone>`. The label `dns` is configurable.
 */
export function isK8gbSoa({ name, data }: { readonly name: string; readonly data: string }): boolean {
  const [, suffix] = /^ns1\.([^.]+\.\S+) hostmaster\.\1 /.exec(data.toLowerCase()) ?? [];
  return suffix?.endsWith(`.${canonicalName(name)}.`) === true;
}
