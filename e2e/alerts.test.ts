import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { registerInformerMetrics, type SourceInformer } from "@meridian/controller";
import {
  gslbType,
  registerGslbMetrics,
  registerSnapshotMetrics,
  type BalancerReadings,
} from "@meridian/gslb";
import { planGslb, type GslbPlan, type GslbSnapshot } from "@meridian/gslb/decide";
import { Registry } from "prom-client";
import { output } from "../test/support/command.ts";
import { withCommands } from "./harness/with-commands.ts";

type Fault =
  | "an unreachable peer"
  | "a cut link"
  | "a lost witness"
  | "a peer that fails every five minutes"
  | "a check that is not enabled"
  | "a host without healthy targets"
  | "a host on its fallback addresses"
  | "a peer with another policy"
  | "a peer that answers NXDOMAIN"
  | "a failover"
  | "a removed host"
  | "a deleted CRD"
  | "rejected writes"
  | "a host outside the zones"
  | "a parent that rejects updates"
  | "a dead operator"
  | "a lost API server"
  | "a watch that is behind"
  | "an outdated replica"
  | "a replica that cannot catch up"
  | "a full snapshot volume"
  | "a nearly used budget"
  | "an object over the budget"
  | "an oversized peer"
  | "a task that fails once"
  | "replicas on one node"
  | "slow answers";

/** Each fault lasts from minute 20 to minute 60. Its alert, and no other, must be firing at the listed minutes. */
const cases: readonly (readonly [fault: Fault, alert: string, minutes: readonly number[]])[] = [
  ["an unreachable peer", "MeridianPeerDown", [23, 59]],
  ["a cut link", "MeridianPeerRelayed", [26, 59]],
  ["a peer that fails every five minutes", "MeridianPeerFlapping", [31, 59]],
  ["a host without healthy targets", "MeridianHostUnanswered", [22, 59]],
  ["a removed host", "MeridianHostRemoved", [20, 59]],
  ["a host on its fallback addresses", "MeridianAllClustersDown", [22, 59]],
  ["a failover", "MeridianFailover", [21, 28]],
  ["a host outside the zones", "MeridianGslbBroken", [26, 59]],
  ["a peer with another policy", "MeridianPoliciesDiffer", [36, 59]],
  ["a peer that answers NXDOMAIN", "MeridianAnswersDiffer", [23, 59]],
  ["a check that is not enabled", "MeridianHealthCheckNotRun", [36, 59]],
  ["a lost witness", "MeridianWitnessDown", [26, 59]],
  ["a parent that rejects updates", "MeridianDelegationFails", [41, 59]],
  ["a dead operator", "MeridianOperatorDead", [21, 59]],
  ["a lost API server", "MeridianApiServerLost", [22, 59]],
  ["a watch that is behind", "MeridianWatchBehind", [26, 59]],
  ["a deleted CRD", "MeridianCrdMissing", [22, 59]],
  ["rejected writes", "MeridianWritesRejected", [26, 59]],
  ["an outdated replica", "MeridianReplicaMuted", [22, 59]],
  ["a replica that cannot catch up", "MeridianSnapshotStillInUse", [26, 59]],
  ["a full snapshot volume", "MeridianSnapshotNotWritten", [26, 59]],
  ["a nearly used budget", "MeridianBudgetNearlyUsed", [26, 59]],
  ["an object over the budget", "MeridianOverBudget", [26, 59]],
  ["an oversized peer", "MeridianPeerTooLarge", [26, 59]],
  ["a task that fails once", "MeridianInternalError", [20, 34]],
  ["replicas on one node", "MeridianReplicaFault", [26, 59]],
  ["slow answers", "MeridianSlowConvergence", [40, 59]],
];
const [beginMinute, endMinute, lastMinute] = [20, 60, 80];
const rules = fileURLToPath(new URL("../../deploy/chart/files/alerts.yaml", import.meta.url));
const zone = "cloud.example.com";
const metadata = { namespace: "demo", name: "app" };
const exposed = { targets: { A: ["192.0.2.1"], AAAA: [] }, source: "test" };
const idleInformerStatus = {
  ...{ replaces: 1, watches: 1, expired: 0, events: 0, bookmarks: 0, skipped: 0, lateChecks: 0, failures: 0 },
  ...{ objects: 0, bytes: 0, version: "1", connected: true, lagMs: 0, handlerErrors: 0 },
};

test("Alerts: each rule has a case", async () => {
  const named = [...(await readFile(rules, "utf8")).matchAll(/- alert: (\w+)/g)].map(([, name]) => name);
  assert.deepEqual(
    named,
    cases.map(([, alert]) => alert),
  );
});

await withCommands(["promtool"], {
  subject: "Alerts",
  define() {
    for (const [fault, alert, minutes] of cases)
      test(`Alerts: ${alert} fires for ${fault}, not before, and clears`, async (t) => {
        const folder = await mkdtemp(join(tmpdir(), "meridian-alerts-"));
        t.after(() => rm(folder, { recursive: true }));
        const checks = [beginMinute - 1, ...minutes, lastMinute].map((minute) => ({
          expr: 'count by (alertname) (ALERTS{alertstate="firing"})',
          eval_time: `${minute}m`,
          exp_samples: minutes.includes(minute) ? [{ labels: `{alertname="${alert}"}`, value: 1 }] : [],
        }));
        const tests = [
          { interval: "1m", input_series: seriesOf(await scrapesOf(fault)), promql_expr_test: checks },
        ];
        const file = join(folder, "test.json");
        await writeFile(file, JSON.stringify({ rule_files: [rules], tests }));
        await output("promtool", ["test", "rules", file]);
      });
  },
});

/** One scrape of the operator's metrics per minute. */
async function scrapesOf(fault: Fault): Promise<readonly string[]> {
  let present: Fault | undefined;
  let converge: Parameters<BalancerReadings["onConverged"]>[0] = () => {};
  const counts = { ...metadata, passes: 1, errors: 0, changes: new Map<"failover", number>() };
  const delegation = { zone, provider: "Infoblox", ensured: 0, failed: 0, withdrawn: 0 };
  const heartbeat = { status: "alive" as const, roundTripMs: 1, suspicions: 0, verdicts: 0 };
  const taskFailures = new Map<string, number>();
  const readings: BalancerReadings = {
    geoTag: "eu",
    namespace: "k8gb",
    isLeading: true,
    counts: [counts],
    taskFailures,
    delegations: [delegation],
    get plans() {
      return [["demo/app", { plan: planWith(present), exposed, at: 0 }] as const];
    },
    get peers() {
      const isUp = present !== "an unreachable peer";
      const isOversized = present === "an oversized peer";
      const relay = present === "a cut link" ? { via: "za" } : {};
      return [
        {
          zone,
          geoTag: "us",
          isUp,
          isOversized,
          mode: "copy",
          serial: 1,
          ageSeconds: 1,
          heartbeat,
          ...relay,
        } as const,
      ];
    },
    get differences() {
      const difference = { peer: "us", cause: "NXDomain", clusters: ["eu", "us"], hosts: [], hostCount: 1 };
      return [[zone, present === "a peer that answers NXDOMAIN" ? [difference] : []] as const];
    },
    get isVouching() {
      return present !== "a dead operator";
    },
    get witnesses() {
      return [
        { server: "203.0.113.5:53", ...(present === "a lost witness" && { failure: "it does not respond" }) },
      ];
    },
    get hasLostApiServer() {
      return present === "a lost API server";
    },
    get removedHosts() {
      return present === "a removed host" ? [[`old.${zone}`, 1_000] as const] : [];
    },
    get missingCrds() {
      return present === "a deleted CRD" ? ["dnsendpoints.externaldns.k8s.io"] : [];
    },
    get rejectedWrites() {
      const writes = { resource: "configmaps", object: "k8gb/a", message: "exceeded quota", count: 1 };
      return present === "rejected writes" ? [writes] : [];
    },
    get isMuted() {
      return present === "an outdated replica";
    },
    get budgets() {
      const object = { kind: "Gslb", ...metadata, limit: "object", grantedBytes: 0, message: "" } as const;
      const reading = {
        limitBytes: 100,
        usedBytes: present === "a nearly used budget" ? 81 : 80,
        refused: present === "an object over the budget" ? [object] : [],
      };
      return new Map([["records", reading]]);
    },
    get replicaFaults() {
      return present === "replicas on one node" ? [{ reason: "ReplicasOnOneNode" }] : [];
    },
    pause: async () => {},
    onConverged: (listener) => (converge = listener),
    onWapiCall() {},
  };
  const registry = new Registry();
  registerGslbMetrics(registry, readings, {
    version: "1",
    commit: "0",
    runtime: "v20",
    arch: "x64",
    os: "linux",
  });
  registerSnapshotMetrics(registry, {
    snapshotAgeSeconds: () =>
      present === "a replica that cannot catch up" || present === "a lost API server" ? 60 : undefined,
    isSnapshotWriteFailing: () => present === "a full snapshot volume",
  });
  const informerStatus = { ...idleInformerStatus };
  registerInformerMetrics(registry, [{ type: gslbType, status: informerStatus } as SourceInformer]);

  const scrapes: string[] = [];
  for (let minute = 0; minute <= lastMinute; minute += 1) {
    present = minute >= beginMinute && minute < endMinute ? fault : undefined;
    if (present === "an unreachable peer") heartbeat.verdicts = 1;
    if (present === "a peer that fails every five minutes" && minute % 5 === 0) heartbeat.verdicts += 1;
    if (present === "a task that fails once") taskFailures.set("events", 1);
    if (present === "a watch that is behind") informerStatus.lateChecks += 10;
    if (present === "a failover") counts.changes.set("failover", 1);
    if (present === "a host outside the zones") counts.errors = 1;
    delegation[present === "a parent that rejects updates" ? "failed" : "ensured"] += 1;
    converge("endpoints", present === "slow answers" ? 4 : 0.01);
    scrapes.push(await registry.metrics());
  }
  return scrapes;
}

function planWith(fault: Fault | undefined): GslbPlan {
  const host = fault === "a host outside the zones" ? "app.example.net" : `app.${zone}`;
  const hasFallback = fault === "a host on its fallback addresses";
  const isServed = fault !== "a host without healthy targets" && !hasFallback;
  const annotations = {
    ...(hasFallback && { "meridian/fallback-addresses": "192.0.2.9" }),
    ...(fault === "a check that is not enabled" && { "meridian/health-check": "http" }),
  };
  const policy = fault === "a peer with another policy" ? { policyText: '"v=1" "strategy=geoip"' } : {};
  const snapshot: GslbSnapshot = {
    geoTag: "eu",
    geoTags: ["eu", "us"],
    zones: [zone],
    exposed,
    stored: undefined,
    now: 0,
    gslb: {
      apiVersion: "k8gb.io/v1beta1",
      kind: "Gslb",
      metadata: { ...metadata, annotations },
      spec: { strategy: { type: "roundRobin" } },
    },
    reference: { kind: "resolved", servers: [{ host, services: [metadata] }] },
    otherHolder: () => undefined,
    backend: () => ({ state: isServed ? "healthy" : "unhealthy", readyEndpoints: isServed ? 1 : 0 }),
    views: () => [{ geoTag: "us", family: "A", state: "empty", targets: [], verdict: "NODATA", ...policy }],
  };
  // The second plan is past every grace period.
  return planGslb({ ...snapshot, now: 60_000 }, planGslb(snapshot));
}

/**
 * Converts scrapes to promtool's series notation. A series that is missing from a scrape is stale, as in Prometheus.
 */
function seriesOf(
  scrapes: readonly string[],
): readonly { readonly series: string; readonly values: string }[] {
  const all = new Map<string, string[]>();
  for (const [minute, text] of scrapes.entries())
    for (const [, series = "", value = ""] of text.matchAll(/^(\w.*) (\S+)$/gm))
      all.set(series, (all.get(series) ?? scrapes.map(() => "stale")).with(minute, value));
  return [...all].map(([series, values]) => ({ series, values: values.join(" ") }));
}
