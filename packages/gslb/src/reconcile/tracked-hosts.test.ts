import assert from "node:assert/strict";
import { test } from "node:test";
import type { Gslb } from "../resources/gslb.ts";
import { gslbType } from "../resources/resource-types.ts";
import { finish } from "../tasks/steps.ts";
import { createGslbFixture } from "../testdata/gslb-fixture.ts";
import { TrackedHosts } from "./tracked-hosts.ts";

const withThreshold = (splitBrainThresholdSeconds: number) =>
  ({
    strategy: { type: "geoip" },
    strategyName: "geoip",
    ttlSeconds: 5,
    splitBrainThresholdSeconds,
  }) as const;

function track(
  hosts: TrackedHosts,
  key: string,
  { names, threshold }: { readonly names: readonly string[]; readonly threshold: number },
): void {
  for (const name of names) hosts.add(key, name, withThreshold(threshold));
  finish(hosts.retain(key, new Set(names)));
}

test("a host stays tracked when another Gslb takes it over, and is dropped when it has no owner", () => {
  const tracked = new Map<string, number>();
  const removed: string[] = [];
  const holders = new Map<string, string>();
  const hosts = new TrackedHosts(
    {
      addHost: (host, threshold) => void tracked.set(host, threshold),
      removeHost: (host) => void (removed.push(host), tracked.delete(host)),
    },
    { holder: (host) => holders.get(host) },
  );
  track(hosts, "demo/old", { names: ["a", "b", "c"], threshold: 10 });
  track(hosts, "demo/new", { names: ["a"], threshold: 20 });
  holders.set("b", "demo/old").set("c", "demo/new");
  track(hosts, "demo/old", { names: ["b"], threshold: 10 });
  assert.deepEqual(
    [...tracked],
    [
      ["a", 20],
      ["b", 10],
      ["c", 10],
    ],
    "the new owner of c has not been reconciled yet",
  );
  holders.set("b", "demo/new");
  hosts.remove("demo/old");
  track(hosts, "demo/new", { names: ["a", "b", "c"], threshold: 20 });
  assert.deepEqual([...tracked.values()], [20, 20, 20]);
  assert.deepEqual(removed, []);
  holders.clear();
  track(hosts, "demo/new", { names: ["b", "c"], threshold: 20 });
  assert.deepEqual(removed, ["a"]);
  hosts.remove("demo/new");
  assert.equal(tracked.size, 0);
});

test("a host is dropped if its next owner does not track it", () => {
  const tracked = new Set<string>();
  const holders = new Map([["a", "demo/new"]]);
  const hosts = new TrackedHosts(
    { addHost: (host) => void tracked.add(host), removeHost: (host) => void tracked.delete(host) },
    { holder: (host) => holders.get(host) },
  );
  track(hosts, "demo/old", { names: ["a"], threshold: 10 });
  hosts.remove("demo/old");
  assert.deepEqual([...tracked], ["a"]);
  track(hosts, "demo/new", { names: [], threshold: 0 });
  assert.deepEqual([...tracked], []);
});

test("peer views of a host survive its owner's deletion if a newer Gslb claims it", async () => {
  const fixture = createGslbFixture();
  const { truth, clock } = fixture;
  const gslb = (name: string, creationTimestamp: string): Gslb => ({
    apiVersion: "k8gb.io/v1beta1",
    kind: "Gslb",
    metadata: { namespace: "demo", name, creationTimestamp },
    spec: {
      strategy: { type: "failover", primaryGeoTag: "us" },
      ingress: { rules: [{ host: "app.cloud.example.com", http: { paths: [] } }] },
    },
  });
  truth.put(gslb("old", "2026-01-01T00:00:00Z"));
  truth.put(gslb("young", "2026-01-02T00:00:00Z"));
  await fixture.start();
  assert.deepEqual(fixture.takeTrackingChanges(), ["+app.cloud.example.com"]);
  truth.remove(gslbType, { namespace: "demo", name: "old" });
  await clock.advance(1000);
  assert.equal(fixture.gslbs.claims.holder("app.cloud.example.com"), "demo/young");
  assert.deepEqual(fixture.takeTrackingChanges(), [], "the host stayed tracked");
  truth.remove(gslbType, { namespace: "demo", name: "young" });
  await clock.advance(1000);
  assert.deepEqual(fixture.takeTrackingChanges(), ["-app.cloud.example.com"]);
  await fixture.close();
});

test("an invalid Gslb's host is not tracked unless the Gslb served it before", async () => {
  const fixture = createGslbFixture();
  const { truth, clock } = fixture;
  const gslb = (type: string): Gslb => ({
    apiVersion: "k8gb.io/v1beta1",
    kind: "Gslb",
    metadata: { namespace: "demo", name: "app" },
    spec: {
      strategy: { type },
      ingress: { rules: [{ host: "app.cloud.example.com", http: { paths: [] } }] },
    },
  });
  truth.put(gslb("Wrong"));
  await fixture.start();
  assert.deepEqual(fixture.takeTrackingChanges(), [], "the host is left to be served as peer-only");
  truth.put(gslb("roundRobin"));
  await clock.advance(1000);
  assert.deepEqual(fixture.takeTrackingChanges(), ["+app.cloud.example.com"]);
  truth.put(gslb("Wrong"));
  await clock.advance(1000);
  assert.deepEqual(fixture.takeTrackingChanges(), [], "the published host stays tracked");
  await fixture.close();
});
