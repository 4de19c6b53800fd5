import assert from "node:assert/strict";
import { test } from "node:test";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import {
  after,
  changed,
  modelFleet,
  reaches,
  type ModelCluster,
  type ModelFleet,
} from "../testdata/model-fleet.ts";

// Explores every sequence of a few events. After each one, clusters that reach the same peers must agree within 5 s, and
// all must agree on the right answer within 5 s of the end of the faults.

interface Event {
  readonly kind: "health" | "cut" | "one-way cut" | "crash" | "drain" | "gslb" | "failback" | "wait";
  readonly geoTag: string;
}

const depth = 3;

const healed: Partial<ModelCluster> = {
  isRunning: true,
  isHealthy: true,
  hasGslb: true,
  isDrained: false,
  isIsolated: false,
  reachesParent: true,
  dropsQueries: false,
};

/** Most events start a fault, or end it if it is present. The next one follows after 3 s. */
function apply(fleet: ModelFleet, { kind, geoTag }: Event): ModelFleet {
  const cluster = fleet.clusters.find((each) => each.geoTag === geoTag)!;
  const changes: Record<Event["kind"], Partial<ModelCluster>> = {
    health: { isHealthy: !cluster.isHealthy },
    cut: { isIsolated: !cluster.isIsolated, reachesParent: cluster.isIsolated },
    "one-way cut": { dropsQueries: !cluster.dropsQueries },
    crash: { isRunning: !cluster.isRunning },
    drain: { isDrained: !cluster.isDrained },
    gslb: { hasGslb: !cluster.hasGslb },
    failback: { requests: [{ id: String(fleet.second).padStart(16, "0") }] },
    wait: {},
  };
  return after(changed(fleet, geoTag, changes[kind]), kind === "wait" ? 35 : 3);
}

function assertAgreement({ clusters }: ModelFleet, title: string): void {
  const running = clusters.filter(({ isRunning }) => isRunning);
  const reached = (from: ModelCluster): string => clusters.map((to) => reaches(from, to)).join();
  for (const a of running)
    for (const b of running)
      if (reached(a) === reached(b)) assert.equal(a.answer, b.answer, `${a.geoTag} and ${b.geoTag} ${title}`);
}

/** @returns the number of sequences */
function explore(
  start: ModelFleet,
  {
    events,
    check,
  }: {
    readonly events: readonly Event[];
    readonly check: (path: readonly Event[], answer: string, title: string) => void;
  },
): number {
  const visit = (fleet: ModelFleet, path: readonly Event[]): number => {
    const title = `after ${path.map(({ kind, geoTag }) => `${kind} ${geoTag}`).join(", ")}`;
    assertAgreement(after(fleet, 2), title);
    const settled = after({ ...fleet, clusters: fleet.clusters.map((each) => ({ ...each, ...healed })) }, 5);
    assertAgreement(settled, `${title} and healing`);
    check(path, settled.clusters[0]!.answer, title);
    if (path.length === depth) return 1;
    return events.reduce((count, event) => count + visit(apply(fleet, event), [...path, event]), 1);
  };
  return visit(start, []);
}

function eventsOf(kinds: readonly Event["kind"][], geoTags: readonly string[]): readonly Event[] {
  return [
    ...kinds.flatMap((kind) => geoTags.map((geoTag) => ({ kind, geoTag }))),
    { kind: "wait", geoTag: "eu" },
  ];
}

function policyOf(order: readonly string[], settings: Partial<PublishedPolicy>): PublishedPolicy {
  const strategy = { type: "failover", primaryGeoTag: "eu", order } as const;
  return { strategy, strategyName: "failover", ttlSeconds: 5, splitBrainThresholdSeconds: 0, ...settings };
}

const isCut = ({ kind }: Event): boolean => kind === "cut" || kind === "one-way cut";
const isWait = ({ kind }: Event): boolean => kind === "wait";

for (const geoTags of [
  ["eu", "us"],
  ["eu", "za", "us"],
] as const) {
  const standby = geoTags[1];
  const kinds = ["health", "cut", "one-way cut", "crash", "drain"] as const;
  const events = [...eventsOf(kinds, ["eu", standby]), { kind: "gslb", geoTag: "eu" } as const];
  if (geoTags.length > 2) events.push({ kind: "crash", geoTag: "us" }, { kind: "drain", geoTag: "us" });
  const steady = modelFleet(geoTags, policyOf(geoTags, { failbackDelaySeconds: 3600 }));
  const primaryFlip = { kind: "health", geoTag: "eu" } as const;

  test(`${geoTags.length} clusters, from a steady state`, () => {
    const count = explore(steady, {
      events,
      check(path, answer, title) {
        const faults = path.filter((event) => !isWait(event));
        if (faults.every(({ geoTag }) => geoTag !== "eu"))
          assert.equal(answer, "eu", `a standby's fault: ${title}`);
        if (path.every(isCut)) assert.equal(answer, "eu", `short cuts: ${title}`);
        const startsDelay = ({ kind }: Event): boolean => ["health", "crash", "gslb"].includes(kind);
        if (faults.every(({ geoTag }) => geoTag === "eu") && faults.some(startsDelay) && !faults.some(isCut))
          assert.equal(answer, standby, `the primary's failure: ${title}`);
        if (faults.length === 1 && path[0]?.kind === "cut" && path[0].geoTag === "eu" && path.length > 1)
          assert.equal(answer, standby, `a long cut of the primary: ${title}`);
      },
    });
    assert.ok(count > events.length ** depth);
  });

  test(`${geoTags.length} clusters, during a delay`, () => {
    explore(after(apply(apply(steady, primaryFlip), primaryFlip), 3), {
      events: [...events, { kind: "failback", geoTag: standby }],
      check(path, answer, title) {
        const faults = path.filter((event) => !isWait(event));
        const isHarmless = (event: Event): boolean => isCut(event) || event.geoTag === "eu";
        if (faults.every(isHarmless)) assert.notEqual(answer, "eu", `the delay must last: ${title}`);
        if (path.every(isHarmless) && !path.some(isWait)) assert.equal(answer, standby, title);
        const isRequested = path.some(({ kind }) => kind === "failback");
        if (isRequested && path.every((event) => isCut(event) || event.kind === "failback"))
          assert.equal(answer, "eu", `a failback request: ${title}`);
        const drained = new Set(path.flatMap(({ kind, geoTag }) => (kind === "drain" ? [geoTag] : [])));
        const isFailedBack =
          drained.size === geoTags.length - 1 && path.length === drained.size && !drained.has("eu");
        if (isFailedBack) assert.equal(answer, "eu", `traffic must not move twice: ${title}`);
      },
    });
  });
}

for (const [title, settings] of Object.entries({
  "last-healthy": { whenAllDown: { mode: "last-healthy" } },
  "a threshold and a delay": { splitBrainThresholdSeconds: 20, failbackDelaySeconds: 30 },
} as const))
  test(`3 clusters with ${title}`, () => {
    const geoTags = ["eu", "za", "us"];
    explore(modelFleet(geoTags, policyOf(geoTags, settings)), {
      events: eventsOf(["health", "cut", "crash"], geoTags),
      check: (_path, answer, where) => assert.notEqual(answer, "", where),
    });
  });
