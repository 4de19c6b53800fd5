import assert from "node:assert/strict";
import { test } from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { HealthChecks } from "../checks/health-checks.ts";
import { finish } from "../tasks/steps.ts";
import { TaskScope } from "../tasks/task-scope.ts";
import { checkOf } from "../testdata/health-check-samples.ts";
import { parseReportRecords, reportRecords, type ObserverReport } from "./observer-report.ts";
import { OwnCandidates } from "./own-candidates.ts";
import { PeerProbes } from "./peer-probes.ts";

const zone = "cloud.example.com";
const address = "10.1.0.1";
const check = checkOf({ protocol: "tcp", port: "80" });
const candidatesOf = (namespace: string, count: number) =>
  Array.from({ length: count }, (_, at) => ({
    host: `${namespace}${at}.${zone}`,
    namespace,
    check,
    addresses: [address],
    failing: [],
  }));

test("a Gslb's candidates take a step each, and are offered together", () => {
  const own = new OwnCandidates(() => {});
  const planned = {
    settings: { ...check, isFromOutside: true },
    addresses: [{ address, state: "unknown" }],
  } as const;
  const hosts = candidatesOf("a", 30).map(({ host }) => ({ host, zone, check: planned }));
  const between = Array.from(own.setInSteps("a/app", hosts), () => own.of(zone).length);
  assert.deepEqual([between, own.of(zone).length], [Array(30).fill(0), 30]);
});

test("no check is left running if a peer's probes are stopped at any step of an update", () => {
  const { runtime } = new Simulation({ seed: 1 }).node({ name: "operator", addresses: [] });
  const config = { networks: ["10.1.0.0/24"], concurrency: 1 };
  const checks = new HealthChecks(runtime, { config, tasks: new TaskScope(runtime.log) });
  const probes = new PeerProbes(checks, { geoTag: "us", zone });
  const [before, after] = [candidatesOf("a", 3), candidatesOf("b", 3)];
  const running = () =>
    [...before, ...after].filter(({ host, namespace }) =>
      checks.verdictsOf(`us:${namespace}/${zone}`)(host, address),
    );
  for (let count = 1; count < 10; count++) {
    finish(probes.setInSteps(before));
    assert.deepEqual(running(), before);
    const steps = probes.setInSteps(after);
    for (let step = 0; step < count; step++) steps.next();
    probes.stop();
    assert.deepEqual(running(), []);
  }
});

test("a report is rejected if any item is invalid, or if it has too many addresses", () => {
  const observed = (state: string) => [{ geoTag: "eu", addresses: [{ host: "a", address, state }] }];
  const valid = { process: "p", candidates: candidatesOf("a", 2_000), observed: observed("passing") };
  const parse = (edit: object) =>
    finish(parseReportRecords(reportRecords({ ...valid, ...edit } as ObserverReport, zone)));
  assert.deepEqual(parse({}), valid);
  for (const edit of [
    { candidates: candidatesOf("a", 2_001) },
    { candidates: [null] },
    { observed: observed("other") },
  ])
    assert.equal(parse(edit), undefined);
});
