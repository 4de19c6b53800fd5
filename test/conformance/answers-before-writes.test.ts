import assert from "node:assert/strict";
import { test } from "node:test";
import { dnsEndpointType, gslbType, type Gslb } from "@meridian/gslb";
import { ingressType, invalid, type ResourceType } from "@meridian/kube";
import { addressesOf, host, name, FleetFixture } from "./fleet-fixture.ts";
import { ingressRules, ClusterFixture, zone } from "./cluster-fixture.ts";

// The operator updates DNS answers first and writes to the API server afterwards. See
// docs/adr/0022-answer-before-writing.md.

const failover = { type: "failover", primaryGeoTag: "eu" };
const toIngress = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name };
const exposedAt = (address: string): Record<string, string> => ({ "k8gb.io/exposed-ip-addresses": address });

/**
 * Calls a hook with the kind of each object before it is created or updated. If the hook throws, the write fails with
 * that error.
 */
function beforeWrites({ cluster: { client } }: ClusterFixture, tell: (kind: string) => void): void {
  for (const verb of ["create", "update"] as const) {
    const act = client[verb].bind(client) as (...args: unknown[]) => Promise<unknown>;
    const intercept = async (type: ResourceType, ...args: unknown[]): Promise<unknown> => {
      tell(type.kind);
      return act(type, ...args);
    };
    Object.assign(client, { [verb]: intercept });
  }
}

/** Records the host's addresses after each later change to its zone. */
function recordZoneUpdates({ cluster }: ClusterFixture): readonly string[] {
  const served = cluster.authority.zone(zone)!;
  const steps: string[] = [];
  served.observe(() =>
    steps.push(
      served
        .recordSetsOf(host)
        .flatMap(({ data }) => data)
        .join(),
    ),
  );
  return steps;
}

async function storedTargets(fixture: ClusterFixture): Promise<readonly string[] | undefined> {
  return (await fixture.endpoint(name))?.spec?.endpoints?.find(({ dnsName }) => dnsName === host)?.targets;
}

/** Starts a single cluster that serves the host at 192.0.2.1. */
async function serving(): Promise<ClusterFixture> {
  const fixture = await ClusterFixture.open();
  await fixture.serve(name);
  await fixture.ingress(name, { [host]: name });
  await fixture.gslb(name, toIngress);
  await fixture.settle();
  return fixture;
}

for (const variant of ["referenced", "embedded"] as const)
  test(`a cluster whose API server rejects writes fails over with its peers, and writes the result later (${variant})`, async () => {
    const fleet = await FleetFixture.open(2);
    const us = fleet.at("us");
    await fleet.deploy(variant, () => failover);
    await fleet.answers("eu");
    await us.settle();
    let isUnavailable = true;
    beforeWrites(us, () => assert.ok(!isUnavailable, "the store is unavailable"));
    await fleet.at("eu").setReady(name, false);
    await fleet.answers("us");
    await us.settle();
    assert.deepEqual(await storedTargets(us), addressesOf("eu"));
    isUnavailable = false;
    await us.settle(31_000);
    assert.deepEqual(await storedTargets(us), addressesOf("us"));
    await fleet.close();
  });

test("a rejected DNSEndpoint is reported once, and unhealthy targets are still withdrawn", async () => {
  const fixture = await serving();
  let [isRefused, statuses] = [true, 0];
  beforeWrites(fixture, (kind) => {
    if (kind === "Gslb") statuses += 1;
    if (kind === "DNSEndpoint" && isRefused) throw invalid(dnsEndpointType, name, []);
  });
  await fixture.setReady(name, false);
  await fixture.settle(120_000);
  assert.deepEqual(
    [await fixture.dig(host), await fixture.condition(name, "Programmed"), statuses],
    ["nodata", "False WriteRefused", 1],
  );
  assert.match((await fixture.events(name)).join(), /ClustersChanged/);
  isRefused = false;
  await fixture.settle(31_000);
  assert.equal(await fixture.condition(name, "Programmed"), "True Programmed");
  await fixture.close();
});

test("a host whose embedded Ingress is rejected is never served, whatever the errors say", async () => {
  const fixture = await ClusterFixture.open();
  await fixture.serve(name);
  const steps = recordZoneUpdates(fixture);
  let tries = 0;
  beforeWrites(fixture, (kind) => {
    if (kind === "Ingress") throw invalid(ingressType, `try ${++tries}`, []);
  });
  const spec = { strategy: failover, ingress: { rules: ingressRules({ [host]: name }) } };
  await fixture.create(gslbType, name, { annotations: exposedAt("192.0.2.1"), spec });
  await fixture.settle(90_000);
  assert.deepEqual([steps, tries, await fixture.endpoint(name)], [[], 2, undefined]);
  assert.equal(await fixture.condition(name, "ResolvedRefs"), "False InvalidReference");
  await fixture.close();
});

for (const [how, failure] of [
  ["refused", invalid(ingressType, name, [])],
  ["not taken now", new Error("the webhook is away")],
] as const)
  test(`an edit of an embedded Ingress that is ${how} changes no answer`, async () => {
    const fixture = await ClusterFixture.open();
    await fixture.serve(name);
    const spec = { strategy: failover, ingress: { rules: ingressRules({ [host]: name }) } };
    await fixture.create(gslbType, name, { annotations: exposedAt("192.0.2.1"), spec });
    await fixture.settle();
    const steps = recordZoneUpdates(fixture);
    beforeWrites(fixture, (kind) => {
      if (kind === "Ingress") throw failure;
    });
    await fixture.patch(gslbType, name, {
      spec: { ingress: { rules: ingressRules({ [`new.${zone}`]: name }) } },
    });
    await fixture.settle(90_000);
    assert.deepEqual([steps, await fixture.dig(host)], [[], "data 192.0.2.1"]);
    await fixture.close();
  });

test("the number of records per Gslb (hosts times addresses) is limited before any API write", async () => {
  const fixture = await ClusterFixture.open();
  await fixture.serve(name);
  const hosts = Array.from({ length: 300 }, (_, index) => [`h${index}.${zone}`, name] as const);
  await fixture.ingress(name, Object.fromEntries(hosts));
  const addresses = Array.from({ length: 1_000 }, (_, index) => `10.9.${index >> 8}.${index & 255}`);
  await fixture.gslb(name, toIngress, { annotations: exposedAt(addresses.join()) });
  await fixture.settle();
  assert.equal(await fixture.condition(name, "Accepted"), "False TooManyRecords");
  assert.match(await fixture.dig(`h49.${zone}`), /^data /);
  assert.equal(await fixture.dig(`h50.${zone}`), "nxdomain");
  await fixture.close();
});

test("past that limit, served hosts lose some addresses, and no new host displaces them", async () => {
  const fixture = await ClusterFixture.open();
  await fixture.serve(name);
  const hosts = Object.fromEntries(Array.from({ length: 300 }, (_, index) => [`h${index}.${zone}`, name]));
  await fixture.ingress(name, hosts);
  await fixture.gslb(name, toIngress, { annotations: exposedAt("192.0.2.1") });
  await fixture.settle();
  const addresses = [...Array.from({ length: 200 }, (_, index) => `10.9.0.${index}`), "2001:db8::1"];
  await fixture.patch(gslbType, name, { metadata: { annotations: exposedAt(addresses.join()) } });
  await fixture.patch(ingressType, name, {
    spec: { rules: ingressRules({ [`new.${zone}`]: name, ...hosts }) },
  });
  await fixture.settle();
  const { status } = (await fixture.find<Gslb>(gslbType, name))!;
  const answered = status!.healthyRecords[`h299.${zone}`]!;
  assert.deepEqual(
    [status!.servers!.length, answered.length, answered.includes("2001:db8::1")],
    [300, 166, true],
  );
  assert.match(await fixture.dig(`h299.${zone}`), /^data /);
  assert.equal(await fixture.dig(`new.${zone}`), "nxdomain");
  assert.equal(await fixture.condition(name, "Accepted"), "False TooManyRecords");
  await fixture.close();
});

for (const propagationPolicy of ["Background", "Foreground"] as const)
  test(`a host moves from a deleted Gslb to its next owner in a single zone update (${propagationPolicy})`, async () => {
    const fixture = await serving();
    await fixture.gslb("next-owner", toIngress, { annotations: exposedAt("192.0.2.2") });
    await fixture.settle();
    const steps = recordZoneUpdates(fixture);
    if (propagationPolicy === "Foreground")
      await fixture.patch(gslbType, name, { metadata: { finalizers: ["example.com/kept"] } });
    await fixture.simulation.complete(
      fixture.cluster.client.delete(gslbType, { namespace: "default", name }, { propagationPolicy }),
    );
    await fixture.settle();
    assert.deepEqual(steps, ["192.0.2.2"]);
    await fixture.close();
  });

test("of two Gslbs created in the same second, the first keeps the host, even before its status is written", async () => {
  const fixture = await serving();
  await fixture.remove(gslbType, name);
  await fixture.settle(5_000 - (fixture.simulation.nowMs % 1_000));
  const steps = recordZoneUpdates(fixture);
  await fixture.gslb("z-first", toIngress);
  await fixture.gslb("a-second", toIngress, { annotations: exposedAt("192.0.2.2") });
  await fixture.settle();
  assert.deepEqual(steps, ["192.0.2.1"]);
  assert.equal(await fixture.condition("a-second", "Accepted"), "False HostConflict");
  await fixture.close();
});

test("editing or deleting a Gslb's DNSEndpoint changes no answer, and is reverted", async () => {
  const fixture = await serving();
  const steps = recordZoneUpdates(fixture);
  const endpoints = [{ dnsName: host, recordType: "A", targets: ["203.0.113.66"] }];
  await fixture.patch(dnsEndpointType, name, { spec: { endpoints } });
  await fixture.settle();
  assert.deepEqual(await storedTargets(fixture), ["192.0.2.1"]);
  await fixture.remove(dnsEndpointType, name);
  await fixture.settle();
  assert.deepEqual([await storedTargets(fixture), steps], [["192.0.2.1"], []]);
  await fixture.close();
});

test("answers follow every change of a flapping endpoint, and the status is written once a second", async () => {
  const fixture = await serving();
  const steps = recordZoneUpdates(fixture);
  let statuses = 0;
  beforeWrites(fixture, (kind) => (statuses += kind === "Gslb" ? 1 : 0));
  for (let flap = 0; flap < 201; flap += 1) {
    await fixture.setReady(name, flap % 2 === 1);
    await fixture.settle(50);
  }
  assert.equal(steps.length, 201);
  assert.ok(statuses >= 5 && statuses <= 15, `${statuses} statuses`);
  await fixture.settle();
  assert.deepEqual(await storedTargets(fixture), []);
  await fixture.close();
});

test("an outage that ends before anything is written still produces events", async () => {
  const fixture = await serving();
  await fixture.setReady(name, false);
  await fixture.settle(20);
  await fixture.setReady(name, true);
  await fixture.settle();
  assert.equal((await fixture.events(name)).filter((event) => event.includes("ClustersChanged")).length, 2);
  await fixture.close();
});

test("a status written by another client is corrected", async () => {
  const fixture = await serving();
  const right = await fixture.status(name);
  await fixture.patchStatus(gslbType, name, { serviceHealth: { [host]: "Unhealthy" } });
  await fixture.settle();
  assert.deepEqual(await fixture.status(name), right);
  await fixture.close();
});

test("shutdown flushes pending writes", async () => {
  const fixture = await serving();
  await fixture.setReady(name, false);
  await fixture.settle(20);
  assert.deepEqual(await storedTargets(fixture), ["192.0.2.1"]);
  await fixture.simulation.complete(fixture.cluster.operator.stop());
  assert.deepEqual(await storedTargets(fixture), []);
  await fixture.close();
});
