import { addressFamilies } from "../decide/address-family.ts";
import { explainedDecision } from "../decide/decision-record.ts";
import { zoneOf } from "../decide/dns-name.ts";
import { peerOnlyText, type ExplainedPeer } from "../decide/explanation.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import type { PublishedExplanation } from "./fleet-model.ts";
import { groupBy } from "./group-by.ts";
import type { LocalHost } from "./local-hosts.ts";
import { settingsOf } from "../decide/policy/published-policy.ts";

/** The ready and total endpoints of Services, by `namespace/name`. */
export type EndpointCounts = ReadonlyMap<string, { readonly ready: number; readonly all: number }>;

/** Builds what the operator's `/explain` would return, as far as API objects record it. */
export function publishedExplanation(
  local: LocalHost,
  { name: geoTag, published }: ClusterFacts,
  counts: EndpointCounts | undefined,
): PublishedExplanation {
  const { host, gslb, record, policy, health, answer } = local;
  const zone = record?.zone ?? zoneOf(host, published?.zones.map((each) => each.zone) ?? []);
  const links = published?.zones.find((each) => each.zone === zone)?.peers;
  const services = local.services.map((service) => {
    const count = counts?.get(`${service.namespace}/${service.name}`);
    if (count === undefined) return service;
    const unreadyEndpoints = count.ready > 0 && count.all > count.ready ? count.all - count.ready : undefined;
    return { ...service, readyEndpoints: count.ready, ...omitUndefined({ unreadyEndpoints }) };
  });
  const peers = groupBy(record?.views ?? [], (view) => view.geoTag).map((views): ExplainedPeer => ({
    geoTag: views[0].geoTag,
    servers: links?.find((link) => link.geoTag === views[0].geoTag)?.servers ?? [],
    views: views.map(({ family, state, targets, verdict }) => ({ family, state, targets, verdict })),
  }));
  return {
    host,
    geoTag,
    ...omitUndefined({
      zone,
      problem: problemOf(local),
      gslb,
      strategy: policy && settingsOf(policy),
      decision: record && explainedDecision(record),
    }),
    ...(health !== undefined && {
      health: {
        policy: local.healthPolicy,
        verdict: health,
        services,
        ...omitUndefined({ check: record?.local?.check }),
      },
      local: {
        targets: local.exposed,
        published: local.isPublished,
        source: record?.local?.source ?? "the Gslb's status",
        ...omitUndefined({ object: local.addressObject }),
      },
    }),
    peers,
    dns: addressFamilies.map((type) => {
      const records = answer?.[type] ?? [];
      if (records.length === 0) return { type, state: answer === undefined ? "nxdomain" : "nodata", records };
      return { type, state: "data", records, ...omitUndefined({ ttl: policy?.ttlSeconds }) };
    }),
    warnings: local.faults.map(
      ({ type, status, reason, message }) => `${type}=${status} ${reason}: ${message}`,
    ),
  };
}

function problemOf({ host, health, record, answer, isEndpointOutdated }: LocalHost): string | undefined {
  if (health === undefined) return peerOnlyText(host);
  if (isEndpointOutdated)
    return "the DNSEndpoint's records and decision are outdated, so only the Gslb's status is shown";
  if (record?.local?.refusal !== undefined)
    return `the Gslb's records are not served: ${record.local.refusal}`;
  return answer === undefined ? "the host has no records; see the Gslb's conditions" : undefined;
}
