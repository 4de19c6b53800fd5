import { addressFamilies, hasTargets, type FamilyTargets } from "../decide/address-family.ts";
import { explainedDecision, explainedStrategy } from "../decide/decision-record.ts";
import { zoneOf } from "../decide/dns-name.ts";
import { peerOnlyText, type ExplainedPeer } from "../decide/explanation.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import type { ChainStep, PublishedExplanation } from "./fleet-model.ts";
import { groupBy } from "./group-by.ts";
import type { LocalHost } from "./local-hosts.ts";
import { counted, listed } from "./phrases.ts";

/** The ready and total endpoints of Services, by `namespace/name`. */
export type EndpointCounts = ReadonlyMap<string, { readonly ready: number; readonly all: number }>;

/** Builds what the operator's `/explain` would return, as far as API objects tell. */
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
      strategy: policy && explainedStrategy(policy),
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

function problemOf({ host, health, record, answer }: LocalHost): string | undefined {
  if (health === undefined) return peerOnlyText(host);
  if (record?.local?.refusal !== undefined)
    return `the Gslb's records are not served: ${record.local.refusal}`;
  return answer === undefined ? "the host has no records; see the Gslb's conditions" : undefined;
}

/** The steps from a host's endpoints to one cluster's answer. Steps without data are left out. */
export function hostChain(explanation: PublishedExplanation): readonly ChainStep[] {
  return [
    ...localSteps(explanation),
    ...peerSteps(explanation),
    ...decisionSteps(explanation),
    answerStep(explanation),
  ];
}

function localSteps({ health, local, problem = "" }: PublishedExplanation): readonly ChainStep[] {
  if (health === undefined || local === undefined)
    return [{ stage: "health", state: "unknown", text: problem, details: [] }];
  const { services, verdict, policy, check } = health;
  const ready = services.reduce((sum, { readyEndpoints = Number.NaN }) => sum + readyEndpoints, 0);
  const healthy = services.filter(({ state, readyEndpoints = 0 }) =>
    state ? state === "healthy" : readyEndpoints > 0,
  );
  const isKnown = !Number.isNaN(ready) || services.every(({ state }) => state !== undefined);
  const grade = healthy.length === services.length ? "ok" : healthy.length > 0 ? "warning" : "error";
  return [
    {
      stage: "endpoints",
      state: isKnown && services.length > 0 ? grade : "unknown",
      text: `${Number.isNaN(ready) ? "" : `${counted(ready, "ready endpoint")} in `}${counted(services.length, "Service")}`,
      details: services.map(({ namespace, name, state, readyEndpoints, unreadyEndpoints }) => {
        const facts = [
          state === "notFound" ? "not found" : state,
          readyEndpoints === undefined ? undefined : `${readyEndpoints} ready`,
          unreadyEndpoints === undefined ? undefined : `${unreadyEndpoints} not ready`,
        ];
        return [`${namespace}/${name}`, ...facts.filter((fact) => fact !== undefined)].join(", ");
      }),
    },
    {
      stage: "health",
      state: verdict === "Healthy" ? "ok" : "error",
      text: { Healthy: "healthy", Unhealthy: "unhealthy", NotFound: "backend not found" }[verdict],
      details: [
        `serviceHealthPolicy is ${policy}`,
        ...(check?.addresses.map(({ address, state }) => `health check of ${address}: ${state}`) ?? []),
      ],
    },
    {
      stage: "addresses",
      state: local.published ? "ok" : verdict === "Healthy" ? "error" : "warning",
      text: `${addressText(local.targets)}${local.published || !hasTargets(local.targets) ? "" : " (withdrawn)"}`,
      details: [`from ${local.object ?? local.source}`],
    },
  ];
}

function peerSteps({ peers }: PublishedExplanation): readonly ChainStep[] {
  if (peers.length === 0) return [];
  const targetsOf = ({ views }: ExplainedPeer): readonly string[] =>
    views.flatMap(({ state, targets }) => (state === "fresh" ? targets : []));
  const serving = peers.filter((peer) => targetsOf(peer).length > 0);
  const details = peers.map((peer) => {
    const failed = peer.views.find(({ state }) => state !== "fresh" && state !== "empty");
    const status =
      failed?.state === "unknown" ? "not queried yet" : failed && `unreachable (${failed.verdict})`;
    return `${peer.geoTag}: ${targetsOf(peer).join(", ") || (status ?? "no healthy targets")}`;
  });
  const text = `${serving.length} of ${counted(peers.length, "peer")} with healthy targets`;
  return [{ stage: "peers", state: serving.length === peers.length ? "ok" : "warning", text, details }];
}

function decisionSteps({ decision, strategy }: PublishedExplanation): readonly ChainStep[] {
  if (decision === undefined) return [];
  const { picked, reasons, held } = decision;
  return [
    {
      stage: "decision",
      state: picked.length === 0 ? "error" : held ? "warning" : "ok",
      text: `${strategy?.type} picks ${listed(picked) || "no cluster"}${held ? ", but the previous answer is kept" : ""}`,
      details: reasons.map(({ text }) => text),
    },
  ];
}

function answerStep({ dns, decision }: PublishedExplanation): ChainStep {
  const records = dns.flatMap((each) => each.records);
  const ttl = dns.find((each) => each.ttl !== undefined)?.ttl;
  return {
    stage: "answer",
    state: records.length === 0 ? "error" : decision?.fallback === undefined ? "ok" : "warning",
    text: records.join(", ") || "no addresses",
    details: ttl === undefined ? [] : [`TTL ${ttl} s`],
  };
}

function addressText({ A, AAAA }: FamilyTargets): string {
  return [...A, ...AAAA].join(", ") || "no addresses";
}
