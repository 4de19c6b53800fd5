import { explainHost } from "../src/decide/explain-host.ts";
import { peerOnlyText } from "../src/decide/explanation.ts";
import { addressFamilies } from "../src/names/address-family.ts";
import { zoneOf } from "../src/names/dns-name.ts";
import { omitUndefined } from "../src/resources/omit-undefined.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import type { PublishedExplanation } from "./fleet-model.ts";
import { orphanReason, type GslbFault, type LocalHost } from "./local-hosts.ts";

/** The ready and total endpoints of Services, by `namespace/name`. */
export type EndpointCounts = ReadonlyMap<string, { readonly ready: number; readonly all: number }>;

/** Builds what the operator's `/explain` would return, as far as API objects record it. */
export function publishedExplanation(
  local: LocalHost,
  { name: geoTag, published, gslbFaults }: ClusterFacts,
  counts: EndpointCounts | undefined,
): PublishedExplanation {
  const { host, record, policy, answer } = local;
  const orphan = local.faults.find(({ reason }) => reason === orphanReason);
  // An orphan's records show only what the health was at the deletion.
  const { gslb, health }: Partial<LocalHost> = orphan === undefined ? local : {};
  const zone = record?.zone ?? zoneOf(host, published?.zones.map((each) => each.zone) ?? []);
  const links = published?.zones.find((each) => each.zone === zone)?.peers;
  const services = local.services.map((service) => {
    const count = counts?.get(`${service.namespace}/${service.name}`);
    if (count === undefined) return service;
    const unreadyEndpoints = count.ready > 0 && count.all > count.ready ? count.all - count.ready : undefined;
    return { ...service, readyEndpoints: count.ready, ...omitUndefined({ unreadyEndpoints }) };
  });
  const views = record?.views ?? [];
  const { healthPolicy, exposed: targets, isPublished } = local;
  return explainHost({
    host,
    geoTag,
    zone,
    gslb,
    record,
    withoutRecord: {
      policy,
      local: health && { health, healthPolicy, targets, published: isPublished, source: "the Gslb's status" },
    },
    problem: orphan === undefined ? problemOf(local) : `Gslb ${orphan.gslb}: ${orphan.message}`,
    services,
    addressObject: local.addressObject,
    peers: [...new Set(views.map((view) => view.geoTag))].map((peer) => ({
      geoTag: peer,
      servers: links?.find((link) => link.geoTag === peer)?.servers ?? [],
    })),
    views,
    dns: addressFamilies.map((type) => {
      const records = answer?.[type] ?? [];
      if (records.length === 0) return { type, state: answer === undefined ? "nxdomain" : "nodata", records };
      return {
        type,
        state: "data",
        records,
        ...omitUndefined({ ttl: policy?.ttlSeconds ?? local.ttlSeconds }),
      };
    }),
    conditions: [...local.faults, ...otherRejections(local, gslbFaults)],
  });
}

function problemOf({ host, health, answer, isEndpointOutdated }: LocalHost): string | undefined {
  if (health === undefined) return peerOnlyText(host);
  if (isEndpointOutdated)
    return "the DNSEndpoint's records and decision are outdated, so only the Gslb's status is shown";
  return answer === undefined ? "the host has no records; see the Gslb's conditions" : undefined;
}

/** A conflict over a host is a condition of the Gslb that lost it, not of its owner. */
function otherRejections({ host, faults }: LocalHost, all: readonly GslbFault[]): readonly GslbFault[] {
  return all
    .filter((fault) => fault.type === "Accepted" && fault.hosts.includes(host) && !faults.includes(fault))
    .map((fault) => ({ ...fault, message: `in Gslb ${fault.gslb}, ${fault.message}` }));
}
