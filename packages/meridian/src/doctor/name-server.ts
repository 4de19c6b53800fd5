import type { Verdict } from "@meridian/dns";
import { canonicalName } from "@meridian/gslb/decide";
import { formatEndpoint } from "@meridian/runtime";
import { isK8gbSoa } from "./identify-server.ts";
import type { NameServer, ZoneProbe, ZoneTarget } from "./probe-zone.ts";

/** A name server that answers for the zone. */
export interface ServingServer extends NameServer {
  readonly isK8gb: boolean;
  readonly transport: "udp" | "tcp";
}

/** How a server responded to a query for the zone's SOA record. */
export function soaKind(verdict: Verdict, zone: string): "authoritative" | "k8gb" | "lame" | "unreachable" {
  if (verdict.state !== "answered") return verdict.state === "refused" ? "lame" : "unreachable";
  const soa = verdict.records.find(({ type, name }) => type === "SOA" && canonicalName(name) === zone);
  if (soa === undefined) return "lame";
  if (isK8gbSoa(soa)) return "k8gb";
  return verdict.authoritative ? "authoritative" : "lame";
}

/** The scope of results about a name server: its cluster, if that is known. */
export function scopesOf({ members }: ZoneTarget, name: string): readonly string[] {
  const member = members.find(({ nameServer }) => nameServer === name);
  return [member === undefined ? name : `cluster ${member.cluster}`];
}

export function servingServers({ target, nameServers }: ZoneProbe): readonly ServingServer[] {
  return nameServers.flatMap((server) => {
    if (server.responses === undefined) return [];
    const transport = server.responses.udp.state === "unreachable" ? "tcp" : "udp";
    const kind = soaKind(server.responses[transport], target.zone);
    return kind === "authoritative" || kind === "k8gb"
      ? [{ ...server, transport, isK8gb: kind === "k8gb" }]
      : [];
  });
}

export function serverLabel({ name, endpoint }: NameServer): string {
  return name === undefined ? formatEndpoint(endpoint) : `${name} (${formatEndpoint(endpoint)})`;
}

/** Describes a response that is not the wanted answer. */
export function responseText(verdict: Verdict): string {
  if (verdict.state !== "answered") return verdict.state === "refused" ? verdict.rcode : verdict.reason;
  const texts = {
    data: "a non-authoritative answer",
    nodata: "no records",
    nxdomain: "NXDOMAIN",
    referral: "a referral",
  };
  return texts[verdict.outcome];
}
