import assert from "node:assert/strict";
import { test } from "node:test";
import type { LogFields, Logger } from "@meridian/runtime";
import { reportedHostsMax } from "../decide/cluster-change.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import { planChanges } from "../testdata/gslb-plans.ts";
import { GslbLog } from "./gslb-log.ts";

function logged(): { readonly log: Logger; readonly lines: [string, string, LogFields][] } {
  const lines: [string, string, LogFields][] = [];
  const take =
    (level: string) =>
    (message: string, fields: LogFields = {}): void =>
      void lines.push([level, message, fields]);
  const log: Logger = {
    error: take("error"),
    warn: take("warn"),
    info: take("info"),
    debug: take("debug"),
    child: () => log,
  };
  return { log, lines };
}

const addresses: Readonly<Record<string, string>> = { eu: "192.0.2.1", us: "198.51.100.1" };

function plan(tags: readonly string[] | undefined, reason = "Accepted"): GslbPlan {
  const targets = new Map((tags ?? []).map((tag) => [tag, { A: [addresses[tag]!], AAAA: [] }]));
  const host = { host: "a.z", health: "Unhealthy", held: false, decision: { targets, reasons: [] } };
  return {
    hosts: tags === undefined ? [] : [host as unknown as HostPlan],
    policy: { policy: { strategy: { type: "failover", primaryGeoTag: "eu" }, strategyName: "failover" } },
    status: {
      conditions: [{ type: "Accepted", status: "True", reason, message: "", lastTransitionTime: "" }],
    },
  } as unknown as GslbPlan;
}

const about = { gslb: "demo/a", host: "a.z" };

test("a new Gslb logs its strategy and targets, and an unchanged one logs nothing", () => {
  const { log, lines } = logged();
  const gslbs = new GslbLog(log, "eu");
  gslbs.onReconciled("demo/a", planChanges(undefined, plan(["eu"])));
  gslbs.onReconciled("demo/a", planChanges(plan(["eu"]), plan(["eu"])));
  assert.deepEqual(lines, [
    ["debug", "Resolved strategy", { gslb: "demo/a", strategy: "failover" }],
    ["info", "Final target list", { ...about, targets: ["192.0.2.1"] }],
  ]);
});

for (const [geoTag, role] of [
  ["eu", "primary"],
  ["us", "secondary"],
] as const)
  test(`a failover is logged with k8gb's message when this cluster is the ${role}`, () => {
    const { log, lines } = logged();
    new GslbLog(log, geoTag).onReconciled("demo/a", planChanges(plan(["eu"]), plan(["us"])));
    const targets = ["198.51.100.1"];
    assert.deepEqual(lines, [
      [
        "info",
        `Executing failover strategy for ${role} cluster`,
        { ...about, targets, workload: "Unhealthy", cluster: geoTag, role },
      ],
      ["info", "Final target list", { ...about, targets, cause: "failover", from: ["eu"], to: ["us"] }],
    ]);
  });

test("one line stands for the hosts beyond the limit", () => {
  const { log, lines } = logged();
  const one = plan(["eu"]);
  const hosts = Array.from({ length: 3 * reportedHostsMax }, (_, at) => ({
    ...one.hosts[0]!,
    host: `h${at}.z`,
  }));
  new GslbLog(log, "eu").onReconciled("demo/a", planChanges(plan(undefined), { ...one, hosts }));
  assert.equal(lines.length, reportedHostsMax + 1);
  assert.deepEqual(lines.at(-1), ["info", "the targets of further hosts changed too", { gslb: "demo/a" }]);
});

test("a Gslb with no host in any zone is logged once", () => {
  const { log, lines } = logged();
  const gslbs = new GslbLog(log, "eu");
  const outsideZones = plan(undefined, "HostOutsideZones");
  gslbs.onReconciled("demo/a", planChanges(plan(["eu"]), outsideZones));
  gslbs.onReconciled("demo/a", planChanges(outsideZones, outsideZones));
  assert.deepEqual(
    lines.map(([, message]) => message),
    ["Skipping reconciliation: ZoneDelegation is not present or Status is empty"],
  );
});

test("a Gslb that has no hosts for another reason is not logged as lacking a zone", () => {
  const { log, lines } = logged();
  new GslbLog(log, "eu").onReconciled("demo/a", planChanges(plan(["eu"]), plan(undefined, "HostConflict")));
  assert.deepEqual(lines, []);
});

test("no further host is logged after 1,000 addresses", () => {
  const { log, lines } = logged();
  const one = plan(["eu"]);
  const A = Array.from({ length: 200 }, (_, at) => `192.0.2.${at}`);
  const decision = { targets: new Map([["eu", { A, AAAA: [] }]]), reasons: [] };
  const hosts = Array.from({ length: 50 }, (_, at) => ({ ...one.hosts[0]!, host: `h${at}.z`, decision }));
  new GslbLog(log, "eu").onReconciled("demo/a", planChanges(plan(undefined), { ...one, hosts }));
  assert.deepEqual(
    lines.map(([, message]) => message),
    [...Array(5).fill("Final target list"), "the targets of further hosts changed too"],
  );
});

test("a limit is logged once when its condition appears", () => {
  const { log, lines } = logged();
  const gslbs = new GslbLog(log, "eu");
  const [fine, limited] = [plan(["eu"]), plan(["eu"], "TooManyRecords")];
  gslbs.onReconciled("demo/a", planChanges(fine, limited));
  gslbs.onReconciled("demo/a", planChanges(limited, limited));
  gslbs.onReconciled("demo/a", planChanges(limited, fine));
  assert.deepEqual(lines, [
    ["warn", "a Gslb has a problem", { gslb: "demo/a", reason: "TooManyRecords", problem: "" }],
  ]);
});
