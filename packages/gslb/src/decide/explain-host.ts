import { formatTime, type Condition } from "@meridian/kube";
import { settingsOf, type PublishedPolicy } from "../policy/published-policy.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { internalTargets } from "./answer-labels.ts";
import { needsAttention } from "./conditions/condition-types.ts";
import { decisionOf, type DecisionRecord, type LocalRecord } from "./decision-record.ts";
import type { ExplainedPeer, Explanation } from "./explanation.ts";
import type { PeerView } from "./peer-view.ts";
import { answeredTargets, decisionFor } from "./strategy.ts";

/** What is known about a host in one cluster, from the operator's memory or from API objects. */
export interface KnownHost<Service> extends Pick<Explanation, "host" | "geoTag" | "dns"> {
  readonly zone: string | undefined;
  readonly gslb: Explanation["gslb"];
  readonly record: DecisionRecord | undefined;
  /** Used if there is no record, as with k8gb. */
  readonly withoutRecord: {
    readonly policy: PublishedPolicy | undefined;
    readonly local?: Omit<LocalRecord, "services"> | undefined;
  };
  /** Shown unless the record has a problem of its own. */
  readonly problem: string | undefined;
  /** The backends with their endpoint counts, which a record lacks. */
  readonly services: readonly Service[];
  /** The object that the addresses come from, such as `Ingress demo/app`. */
  readonly addressObject: string | undefined;
  readonly peers: readonly Omit<ExplainedPeer, "views">[];
  readonly views: readonly PeerView[];
  readonly conditions: readonly Pick<Condition, "type" | "status" | "reason" | "message">[];
}

/** Builds every explanation, for the operator's `/explain` and for the commands and the console. */
export function explainHost<Service>(known: KnownHost<Service>): Explanation<Service> {
  const { host, geoTag, zone, gslb, record, services, dns } = known;
  const { policy, local } = record ?? known.withoutRecord;
  return {
    host,
    geoTag,
    ...omitUndefined({
      zone,
      problem: recordProblem(known) ?? known.problem,
      gslb,
      strategy: policy && settingsOf(policy),
      decision: record && explainedDecision(record),
    }),
    ...(local && {
      health: {
        policy: local.healthPolicy,
        verdict: local.health,
        services,
        ...omitUndefined({ check: local.check }),
      },
      local: {
        targets: local.targets,
        published: local.published,
        source: local.source,
        ...omitUndefined({ object: known.addressObject }),
      },
    }),
    peers: known.peers.map((peer) => ({
      ...peer,
      views: known.views.filter((view) => view.geoTag === peer.geoTag).map(explainedView),
    })),
    dns,
    warnings: known.conditions
      .filter(needsAttention)
      .map(({ type, status, reason, message }) => `${type}=${status} ${reason}: ${message}`),
  };
}

function recordProblem({ record, gslb }: KnownHost<unknown>): string | undefined {
  const refusal = record?.local?.refusal;
  if (refusal === undefined || gslb === undefined) return undefined;
  return `the records of Gslb ${gslb.namespace}/${gslb.name} are not served for this host: ${refusal}`;
}

/** `undefined` if the spec is invalid. */
function explainedDecision(record: DecisionRecord): Explanation["decision"] {
  const decision = decisionOf(record);
  return (
    decision && {
      picked: [...decision.targets.keys()],
      targets: answeredTargets(decisionFor(decision, "external")),
      ...(decision.audiences && { internalTargets: internalTargets(decision.audiences.internal) }),
      reasons: decision.reasons,
      ...omitUndefined({ fallback: decision.fallback?.mode, fallbackName: decision.fallback?.name }),
      held: record.held,
      at: formatTime(record.at),
    }
  );
}

function explainedView(view: PeerView): ExplainedPeer["views"][number] {
  const { family, state, targets, verdict } = view;
  const [asOf, unreachableSince] = [view.asOf, view.unreachableSince].map((ms) =>
    ms === undefined ? undefined : new Date(ms).toISOString(),
  );
  return { family, state, targets, ...omitUndefined({ asOf, unreachableSince }), verdict };
}
