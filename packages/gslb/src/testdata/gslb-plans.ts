import { findCondition } from "@meridian/kube";
import { comparePlans, type PlanChanges } from "../decide/cluster-change.ts";
import { steadyTraffic, type TrafficState } from "../decide/traffic/traffic-state.ts";
import type { HostState } from "../decide/traffic/standing.ts";
import type { GslbSnapshot, Server } from "../decide/gslb-snapshot.ts";
import type { BackendHealth } from "../decide/health/health.ts";
import type { PeerState, PeerView } from "../decide/peer-view.ts";
import { planGslb, type GslbPlan } from "../decide/plan-gslb.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import type { Gslb, GslbStatus, GslbStrategy } from "../resources/gslb.ts";
import { finish } from "../tasks/steps.ts";

/** The time of every plan, in wall-clock milliseconds. */
export const now = 1_767_225_600_000;
/** The default host. */
export const host = "app.cloud.example.com";

/** A peer's view of IPv4 targets. An unreachable peer has been so for 10 s. */
export function view(geoTag: string, state: PeerState, ...targets: readonly string[]): PeerView {
  const since = state === "unreachable" ? { unreachableSince: now - 10_000 } : {};
  return { geoTag, family: "A", state, targets, verdict: state, ...since };
}

/** Overrides for the default scenario: a healthy primary, one healthy peer and one peer without targets. */
export interface Given {
  readonly strategy?: GslbStrategy;
  readonly servers?: readonly Server[];
  readonly health?: BackendHealth;
  readonly exposed?: GslbSnapshot["exposed"];
  readonly views?: readonly PeerView[];
  readonly stored?: readonly DnsEndpointRecord[];
  readonly status?: GslbStatus;
  readonly reference?: GslbSnapshot["reference"];
  readonly holder?: string;
  readonly zones?: readonly string[];
  readonly overBudget?: string;
  readonly writes?: Pick<GslbSnapshot, "endpointRefusal" | "isStatusTooLarge">;
  readonly endpointProblem?: GslbSnapshot["endpointProblem"];
  readonly recordRefusals?: GslbSnapshot["recordRefusals"];
  readonly onBackend?: () => void;
  readonly geo?: GslbSnapshot["geo"];
  /** The Gslb's creation time. */
  readonly madeAtMs?: number;
  readonly annotations?: Readonly<Record<string, string>>;
  readonly now?: number;
  readonly fleet?: TrafficState;
  readonly state?: HostState;
  /** The previous plan. */
  readonly before?: GslbPlan;
}

/** Plans the Gslb `demo/app` in cluster `eu`. */
export function plan(given: Given = {}): GslbPlan {
  const gslb: Gslb = {
    apiVersion: "k8gb.io/v1beta1",
    kind: "Gslb",
    metadata: {
      name: "app",
      namespace: "demo",
      generation: 3,
      annotations: given.annotations ?? {},
      ...(given.madeAtMs === undefined ? {} : { creationTimestamp: new Date(given.madeAtMs).toISOString() }),
    },
    spec: { strategy: given.strategy ?? { type: "failover", primaryGeoTag: "eu", dnsTtlSeconds: 5 } },
    ...(given.status === undefined ? {} : { status: given.status }),
  };
  return planGslb(
    {
      gslb,
      geoTag: "eu",
      geoTags: ["eu", "us", "za"],
      reference: given.reference ?? { kind: "resolved", servers: given.servers ?? [server(host)] },
      exposed: given.exposed ?? { targets: { A: ["192.0.2.2", "192.0.2.1"], AAAA: [] }, source: "test" },
      zones: given.zones ?? ["cloud.example.com"],
      otherHolder: () => given.holder,
      backend: () => {
        given.onBackend?.();
        return { state: given.health ?? "healthy", readyEndpoints: given.health === undefined ? 1 : 0 };
      },
      views: () => given.views ?? [view("us", "fresh", "198.51.100.1"), view("za", "empty")],
      stored: given.stored,
      fleet: () => given.fleet ?? steadyTraffic,
      hostState: () => given.state,
      recordRefusals: given.recordRefusals,
      ...(given.endpointProblem === undefined ? {} : { endpointProblem: given.endpointProblem }),
      ...(given.overBudget === undefined ? {} : { overBudget: given.overBudget }),
      ...given.writes,
      ...(given.geo === undefined ? {} : { geo: given.geo }),
      now: given.now ?? now,
    },
    given.before,
  );
}

/** A host with one Service behind it. */
export function server(name: string): Server {
  return { host: name, services: [{ namespace: "demo", name: "app" }] };
}

/** A record of type A with the TTL of the Gslb. */
export function record(
  dnsName: string,
  targets: readonly string[],
  labels?: Readonly<Record<string, string>>,
): DnsEndpointRecord {
  return { dnsName, recordType: "A", recordTTL: 5, targets, ...(labels === undefined ? {} : { labels }) };
}

/** The labels of a failover record. */
export const failover = { strategy: "failover" };
/** A condition as `status reason`, or `absent`. */
export const conditionSummary = (result: GslbPlan, type: string): string => {
  const condition = findCondition(result.status.conditions, type);
  return condition === undefined ? "absent" : `${condition.status} ${condition.reason}`;
};

export function planChanges(before: GslbPlan | undefined, after: GslbPlan): PlanChanges {
  return finish(comparePlans(before, after));
}
