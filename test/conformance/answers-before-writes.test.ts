import assert from "node:assert/strict";
import { test } from "node:test";
import { dnsEndpointType, gslbType } from "@meridian/gslb";
import { ingressType, invalid, type ResourceType } from "@meridian/kube";
import { addressesOf, host, name, ReferenceFleet } from "./fleet-fixture.ts";
import { ingressRules, ReferenceWorld, zone } from "./cluster-fixture.ts";

// The operator updates DNS answers first and writes to the API server afterwards. See
// docs/adr/0022-answer-before-writing.md.

const failover = { type: "failover", primaryGeoTag: "eu" };
const toIngress = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name };
const exposedAt = (address: string): Record<string, string> => ({ "k8gb.io/exposed-ip-addresses": address });

/**
 * Calls a hook with the kind of each object before it is created or updated. If the hook throws, the write fails with
 * that error.
 */
function beforeWrites({ cluster: { client } }: ReferenceWorld, tell: (kind: string) => void): void {
  for (const verb of ["create", "update"] as const) {
    const act = client[verb].bind(client) as (...args: unknown[]) => Promise<unknown>;
    const told = async (type: ResourceType, ...args: unknown[]): Promise<unknown> => {
      tell(type.kind);
      return act(type, ...args);
    };
    Object.assign(client, { [verb]: told });
  }
}

/** Records the host's addresses after each later change to its zone. */
function stepsOf({ cluster }: ReferenceWorld): readonly string[] {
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

async function storedTargets(world: ReferenceWorld): Promise<readonly string[] | undefined> {
  return (await world.endpoint(name))?.spec?.endpoints?.find(({ dnsName }) => dnsName === host)?.targets;
}

/** Starts a single cluster that serves the host at 192.0.2.1. */
async function serving(): Promise<ReferenceWorld> {
  const world = await ReferenceWorld.open();
  await world.serve(name);
  await world.ingress(name, { [host]: name });
  await world.gslb(name, toIngress);
  await world.settle();
  return world;
}

for (const variant of ["referenced", "embedded"] as const)
  test(`a cluster whose API server rejects writes fails over with its peers, and writes the result later (${variant})`, async () => {
    const fleet = await ReferenceFleet.open(2);
    const us = fleet.at("us");
    await fleet.deploy(variant, () => failover);
    await fleet.answers("eu");
    await us.settle();
    let isAway = true;
    beforeWrites(us, () => assert.ok(!isAway, "the store is away"));
    await fleet.at("eu").setReady(name, false);
    await fleet.answers("us");
    await us.settle();
    assert.deepEqual(await storedTargets(us), addressesOf("eu"));
    isAway = false;
    await us.settle(31_000);
    assert.deepEqual(await storedTargets(us), addressesOf("us"));
    await fleet.close();
  });

test("a rejected DNSEndpoint is reported once, and unhealthy targets are still withdrawn", async () => {
  const world = await serving();
  let [isRefused, statuses] = [true, 0];
  beforeWrites(world, (kind) => {
    if (kind === "Gslb") statuses += 1;
    if (kind === "DNSEndpoint" && isRefused) throw invalid(dnsEndpointType, name, []);
  });
  await world.setReady(name, false);
  await world.settle(120_000);
  assert.deepEqual(
    [await world.dig(host), await world.condition(name, "Programmed"), statuses],
    ["nodata", "False WriteRefused", 1],
  );
  assert.match((await world.events(name)).join(), /ClustersChanged/);
  isRefused = false;
  await world.settle(31_000);
  assert.equal(await world.condition(name, "Programmed"), "True Programmed");
  await world.close();
});

test("a host whose embedded Ingress is rejected is never served, whatever the errors say", async () => {
  const world = await ReferenceWorld.open();
  await world.serve(name);
  const steps = stepsOf(world);
  let tries = 0;
  beforeWrites(world, (kind) => {
    if (kind === "Ingress") throw invalid(ingressType, `try ${++tries}`, []);
  });
  const spec = { strategy: failover, ingress: { rules: ingressRules({ [host]: name }) } };
  await world.create(gslbType, name, { annotations: exposedAt("192.0.2.1"), spec });
  await world.settle(90_000);
  assert.deepEqual([steps, tries, await world.endpoint(name)], [[], 2, undefined]);
  assert.equal(await world.condition(name, "ResolvedRefs"), "False InvalidReference");
  await world.close();
});

for (const [how, failure] of [
  ["refused", invalid(ingressType, name, [])],
  ["not taken now", new Error("the webhook is away")],
] as const)
  test(`an edit of an embedded Ingress that is ${how} changes no answer`, async () => {
    const world = await ReferenceWorld.open();
    await world.serve(name);
    const spec = { strategy: failover, ingress: { rules: ingressRules({ [host]: name }) } };
    await world.create(gslbType, name, { annotations: exposedAt("192.0.2.1"), spec });
    await world.settle();
    const steps = stepsOf(world);
    beforeWrites(world, (kind) => {
      if (kind === "Ingress") throw failure;
    });
    await world.patch(gslbType, name, {
      spec: { ingress: { rules: ingressRules({ [`new.${zone}`]: name }) } },
    });
    await world.settle(90_000);
    assert.deepEqual([steps, await world.dig(host)], [[], "data 192.0.2.1"]);
    await world.close();
  });

test("the number of records per Gslb (hosts times addresses) is limited before any API write", async () => {
  const world = await ReferenceWorld.open();
  await world.serve(name);
  const hosts = Array.from({ length: 300 }, (_, index) => [`h${index}.${zone}`, name] as const);
  await world.ingress(name, Object.fromEntries(hosts));
  const addresses = Array.from({ length: 1_000 }, (_, index) => `10.9.${index >> 8}.${index & 255}`);
  await world.gslb(name, toIngress, { annotations: exposedAt(addresses.join()) });
  await world.settle();
  assert.equal(await world.condition(name, "Accepted"), "False TooManyRecords");
  assert.match(await world.dig(`h49.${zone}`), /^data /);
  assert.equal(await world.dig(`h50.${zone}`), "nxdomain");
  await world.close();
});

for (const propagationPolicy of ["Background", "Foreground"] as const)
  test(`a host moves from a deleted Gslb to its next owner in a single zone update (${propagationPolicy})`, async () => {
    const world = await serving();
    await world.gslb("heir", toIngress, { annotations: exposedAt("192.0.2.2") });
    await world.settle();
    const steps = stepsOf(world);
    if (propagationPolicy === "Foreground")
      await world.patch(gslbType, name, { metadata: { finalizers: ["example.com/kept"] } });
    await world.simulation.complete(
      world.cluster.client.delete(gslbType, { namespace: "default", name }, { propagationPolicy }),
    );
    await world.settle();
    assert.deepEqual(steps, ["192.0.2.2"]);
    await world.close();
  });

test("of two Gslbs created in the same second, the first keeps the host, even before its status is written", async () => {
  const world = await serving();
  await world.remove(gslbType, name);
  await world.settle(5_000 - (world.simulation.nowMs % 1_000));
  const steps = stepsOf(world);
  await world.gslb("z-first", toIngress);
  await world.gslb("a-second", toIngress, { annotations: exposedAt("192.0.2.2") });
  await world.settle();
  assert.deepEqual(steps, ["192.0.2.1"]);
  assert.equal(await world.condition("a-second", "Accepted"), "False HostConflict");
  await world.close();
});

test("editing or deleting a Gslb's DNSEndpoint changes no answer, and is reverted", async () => {
  const world = await serving();
  const steps = stepsOf(world);
  const endpoints = [{ dnsName: host, recordType: "A", targets: ["203.0.113.66"] }];
  await world.patch(dnsEndpointType, name, { spec: { endpoints } });
  await world.settle();
  assert.deepEqual(await storedTargets(world), ["192.0.2.1"]);
  await world.remove(dnsEndpointType, name);
  await world.settle();
  assert.deepEqual([await storedTargets(world), steps], [["192.0.2.1"], []]);
  await world.close();
});

test("answers follow every change of a flapping endpoint, and the status is written once a second", async () => {
  const world = await serving();
  const steps = stepsOf(world);
  let statuses = 0;
  beforeWrites(world, (kind) => (statuses += kind === "Gslb" ? 1 : 0));
  for (let flap = 0; flap < 201; flap += 1) {
    await world.setReady(name, flap % 2 === 1);
    await world.settle(50);
  }
  assert.equal(steps.length, 201);
  assert.ok(statuses >= 5 && statuses <= 15, `${statuses} statuses`);
  await world.settle();
  assert.deepEqual(await storedTargets(world), []);
  await world.close();
});

test("an outage that ends before anything is written still produces events", async () => {
  const world = await serving();
  await world.setReady(name, false);
  await world.settle(20);
  await world.setReady(name, true);
  await world.settle();
  assert.equal((await world.events(name)).filter((event) => event.includes("ClustersChanged")).length, 2);
  await world.close();
});

test("a status written by another client is corrected", async () => {
  const world = await serving();
  const right = await world.status(name);
  await world.patchStatus(gslbType, name, { serviceHealth: { [host]: "Unhealthy" } });
  await world.settle();
  assert.deepEqual(await world.status(name), right);
  await world.close();
});

test("shutdown flushes pending writes", async () => {
  const world = await serving();
  await world.setReady(name, false);
  await world.settle(20);
  assert.deepEqual(await storedTargets(world), ["192.0.2.1"]);
  await world.simulation.complete(world.cluster.operator.stop());
  assert.deepEqual(await storedTargets(world), []);
  await world.close();
});
