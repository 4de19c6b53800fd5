import type { ExplainedPeer } from "../src/decide/explanation.ts";
import { addressLines } from "../src/decide/health/check-text.ts";
import { fallbackClause } from "../src/decide/strategy.ts";
import { hasTargets, type FamilyTargets } from "../src/names/address-family.ts";
import { counted, listed } from "../src/text/phrases.ts";
import type { ChainStep, PublishedExplanation } from "./fleet-model.ts";

type Services = NonNullable<PublishedExplanation["health"]>["services"];

/** The steps from a host's endpoints to one cluster's answer. Steps without data are left out. */
export function hostChain(explanation: PublishedExplanation): readonly ChainStep[] {
  return [
    ...localSteps(explanation),
    ...peerSteps(explanation),
    ...decisionSteps(explanation),
    answerStep(explanation),
  ];
}

function isExcluded({ decision }: PublishedExplanation, tag: string): boolean {
  return decision?.reasons.some(({ geoTag, rule }) => geoTag === tag && rule === "Excluded") === true;
}

function localSteps(explanation: PublishedExplanation): readonly ChainStep[] {
  const { geoTag, health, local, strategy, problem = "" } = explanation;
  if (health === undefined || local === undefined)
    return [{ stage: "health", state: "unknown", text: problem, details: [] }];
  const { services, verdict, policy, check } = health;
  // With internal answers, private addresses are in use without being published.
  const isOffered =
    local.published ||
    (strategy?.hasInternalAnswers === true && verdict === "Healthy" && hasTargets(local.targets));
  const isWithdrawn = !isOffered && hasTargets(local.targets);
  return [
    endpointsStep(services),
    {
      stage: "health",
      state: verdict === "Healthy" ? "ok" : "error",
      text: { Healthy: "healthy", Unhealthy: "unhealthy", NotFound: "backend not found" }[verdict],
      details: [
        `serviceHealthPolicy is ${policy}`,
        ...(check?.addresses.flatMap(addressLines).map((line) => `health check: ${line}`) ?? []),
      ],
    },
    {
      stage: "addresses",
      state: isOffered ? "ok" : verdict === "Healthy" ? "error" : "warning",
      text: `${addressText(local.targets)}${isWithdrawn ? " (withdrawn)" : ""}`,
      ...(isExcluded(explanation, geoTag) && {
        state: "idle",
        text: `${addressText(local.targets)} (excluded)`,
      }),
      details: [`from ${local.object ?? local.source}`],
    },
  ];
}

function endpointsStep(services: Services): ChainStep {
  const isCounted = services.every(({ readyEndpoints }) => readyEndpoints !== undefined);
  const isKnown = services.length > 0 && (isCounted || services.every(({ state }) => state !== undefined));
  const ready = services.reduce((sum, { readyEndpoints = 0 }) => sum + readyEndpoints, 0);
  const healthy = services.filter(({ state, readyEndpoints = 0 }) =>
    state ? state === "healthy" : readyEndpoints > 0,
  );
  const grade = healthy.length === services.length ? "ok" : healthy.length > 0 ? "warning" : "error";
  return {
    stage: "endpoints",
    state: isKnown ? grade : "unknown",
    text: `${isCounted ? `${counted(ready, "ready endpoint")} in ` : ""}${counted(services.length, "Service")}`,
    details: services.map(serviceText),
  };
}

function serviceText({ namespace, name, state, readyEndpoints, unreadyEndpoints }: Services[number]): string {
  const parts = [
    `${namespace}/${name}`,
    state === "notFound" ? "not found" : state,
    readyEndpoints === undefined ? undefined : `${readyEndpoints} ready`,
    unreadyEndpoints === undefined ? undefined : `${unreadyEndpoints} not ready`,
  ];
  return parts.filter((part) => part !== undefined).join(", ");
}

function peerSteps(explanation: PublishedExplanation): readonly ChainStep[] {
  const { peers } = explanation;
  if (peers.length === 0) return [];
  const targetsOf = ({ views }: ExplainedPeer): readonly string[] =>
    views.flatMap(({ state, targets }) => (state === "fresh" ? targets : []));
  const eligible = peers.filter(({ geoTag }) => !isExcluded(explanation, geoTag));
  const serving = eligible.filter((peer) => targetsOf(peer).length > 0);
  const details = peers.map(
    (peer) =>
      `${peer.geoTag}: ${eligible.includes(peer) ? targetsOf(peer).join(", ") || whyNoTargets(peer) : "excluded"}`,
  );
  if (eligible.length === 0) return [{ stage: "peers", state: "idle", text: "no eligible peers", details }];
  const text = `${serving.length} of ${counted(eligible.length, "peer")} with healthy targets`;
  return [{ stage: "peers", state: serving.length === eligible.length ? "ok" : "warning", text, details }];
}

function whyNoTargets({ views }: ExplainedPeer): string {
  const failed = views.find(({ state }) => state !== "fresh" && state !== "empty");
  if (failed === undefined) return "no healthy targets";
  return failed.state === "unknown" ? "not queried yet" : `unreachable (${failed.verdict})`;
}

function decisionSteps({ decision, strategy }: PublishedExplanation): readonly ChainStep[] {
  if (decision === undefined) return [];
  const { picked, reasons, held, fallback, fallbackName } = decision;
  const allDown =
    fallback === undefined ? "" : `, so ${fallbackClause({ mode: fallback, name: fallbackName })}`;
  return [
    {
      stage: "decision",
      state: picked.length === 0 ? "error" : held ? "warning" : "ok",
      text: `${strategy?.type} picks ${listed(picked) || "no cluster"}${held ? ", but the previous answer is kept" : allDown}`,
      details: reasons.map(({ text }) => text),
    },
  ];
}

function answerStep({ dns, decision }: PublishedExplanation): ChainStep {
  const { fallbackName, internalTargets } = decision ?? {};
  const records =
    fallbackName === undefined ? dns.flatMap((each) => each.records) : [`CNAME ${fallbackName}`];
  const ttl = dns.find((each) => each.ttl !== undefined)?.ttl;
  return {
    stage: "answer",
    state: records.length === 0 ? "error" : decision?.fallback === undefined ? "ok" : "warning",
    text: records.join(", ") || "no addresses",
    details: [
      ...(ttl === undefined ? [] : [`TTL ${ttl} s`]),
      ...(internalTargets ? [`internal clients get ${addressText(internalTargets)}`] : []),
    ],
  };
}

function addressText({ A, AAAA }: FamilyTargets): string {
  return [...A, ...AAAA].join(", ") || "no addresses";
}
