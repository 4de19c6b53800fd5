import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { customResourceDefinitions, dnsEndpointType, gslbType, legacyGslbType } from "@meridian/gslb";
import {
  customResourceDefinitionType,
  ingressType,
  serviceType,
  type KubeObject,
  type ResourceType,
} from "@meridian/kube";
import {
  assertServed,
  ingressRules,
  ClusterFixture,
  zone,
  type ObjectFields,
  type ObservedStatus,
} from "./cluster-fixture.ts";

// Tests the legacy API group in a complete cluster: k8gb's migration scenarios and tables, and k8gb's known bugs there.

const address = "192.0.2.1";
const requested = "k8gb.io/migration-requested";
const migrated = "k8gb.io/migrated-to-k8gb-io";
const finalizer = "k8gb.io/legacy-migration-protection";
const hostOf = (name: string): string => `${name}.${zone}`;
const request = { [requested]: "true" };

/** A Gslb of either group. */
type ObservedGslb = KubeObject & {
  readonly spec?: {
    readonly strategy?: object;
    readonly resourceRef?: object;
    readonly ingress?: object;
  };
  readonly status?: { readonly hosts?: string; readonly serviceHealth?: object };
};

const canonicalVersions = customResourceDefinitions.find(({ spec }) => spec.group === gslbType.group)!.spec
  .versions;
/** The CRD's versions, as an administrator may have edited them. */
const withoutRoundRobin: unknown = JSON.parse(
  JSON.stringify(canonicalVersions).replace(
    '"type":{"type":"string","description":"roundRobin',
    '"type":{"enum":["failover"],"type":"string","description":"roundRobin',
  ),
);
const definition = customResourceDefinitions.find(({ spec }) => spec.group === legacyGslbType.group)!;

let fixture: ClusterFixture;
let count = 0;
let name: string;

before(async () => {
  fixture = await ClusterFixture.open();
  await install();
});
after(() => fixture.close());
beforeEach(async () => {
  name = `legacy-${(count += 1)}`;
});

async function install(): Promise<void> {
  const { metadata, spec } = definition;
  await fixture.create(customResourceDefinitionType, metadata.name ?? "", { spec });
  await fixture.settle();
}

/** Creates a legacy Gslb. The default spec has an embedded Ingress with one host. */
async function legacy(fields: ObjectFields & { readonly named?: string } = {}): Promise<KubeObject> {
  const { named = name, ...rest } = fields;
  const spec = { strategy: { type: "roundRobin", dnsTtlSeconds: 30 }, ...embedding(named) };
  const made = await fixture.create(legacyGslbType, named, { spec, ...rest });
  await fixture.settle();
  return made;
}

const embedding = (named: string): object => ({
  ingress: { rules: ingressRules({ [hostOf(named)]: named }) },
});
const addressed = (): Promise<void> =>
  fixture.patchStatus(ingressType, name, { loadBalancer: { ingress: [{ ip: address }] } });

/** Creates a legacy Gslb that is served. */
async function served(fields: ObjectFields = {}): Promise<KubeObject> {
  await fixture.serve(name);
  const made = await legacy(fields);
  await addressed();
  await fixture.settle();
  await assertServed(fixture, name, address);
  return made;
}

const label = (labels: Readonly<Record<string, string | null>>): Promise<void> =>
  fixture.patch(legacyGslbType, name, { metadata: { labels } }).then(() => fixture.settle());
const find = (type: ResourceType): Promise<ObservedGslb | undefined> => fixture.find(type, name);

/** Lists an object's owners, identified by API group. */
async function owners(type: ResourceType): Promise<readonly string[]> {
  const object = await fixture.find(type, name);
  return (object?.metadata.ownerReferences ?? []).map(
    ({ apiVersion, uid, controller }) => `${apiVersion.split("/")[0]} ${uid}${controller ? "" : " (not it)"}`,
  );
}

const ownerOf = (gslb: KubeObject | undefined): string =>
  `${gslb?.apiVersion?.split("/")[0]} ${gslb?.metadata.uid}`;

async function reportedEvents(): Promise<readonly string[]> {
  const events = await fixture.events(name);
  return events.flatMap((event) => /^Gslb (Legacy\w+)/.exec(event)?.[1] ?? []).sort();
}

test("legacy runtime: embedded, Service missing: the status has host and NotFound, Ingress and DNSEndpoint exist", async () => {
  const made = await legacy();
  const { status } = (await find(legacyGslbType))!;
  assert.equal(status?.hosts, hostOf(name));
  assert.deepEqual(status?.serviceHealth, { [hostOf(name)]: "NotFound" });
  assert.deepEqual(await owners(ingressType), [ownerOf(made)]);
  assert.deepEqual(await owners(dnsEndpointType), [ownerOf(made)]);
  assert.equal(await find(gslbType), undefined);
});

test("legacy runtime: health changes of a legacy Gslb apply immediately, unlike in k8gb", async () => {
  await served();
  await fixture.setReady(name, false);
  await fixture.settle(500);
  assert.equal(await fixture.dig(hostOf(name)), "nodata");
  await fixture.setReady(name, true);
  await fixture.settle(500);
  assert.equal(await fixture.dig(hostOf(name)), `data ${address}`);
});

test("legacy runtime: an invalid spec is reported by a condition and an event", async () => {
  await legacy({ spec: { strategy: { type: "Invalid" }, ...embedding(name) } });
  const events = await fixture.events(name);
  assert.ok(
    events.some((event) => event.startsWith("Gslb InvalidSpec")),
    events.join("\n"),
  );
});

test("legacy runtime: a legacy Gslb created with the request label gets only a successor", async () => {
  await fixture.create(ingressType, name, { spec: { rules: ingressRules({ [hostOf(name)]: name }) } });
  const made = await legacy({ labels: request });
  const successor = await find(gslbType);
  assert.deepEqual(await owners(dnsEndpointType), [ownerOf(successor)]);
  assert.deepEqual(await owners(ingressType), []);
  assert.notEqual(successor?.metadata.uid, made.metadata.uid);
});

test("legacy-service-annotation: a LoadBalancer Service with a hostname annotation, then migrated", async () => {
  await fixture.serve(name, { type: "LoadBalancer" });
  await fixture.patchStatus(serviceType, name, { loadBalancer: { ingress: [{ ip: address }] } });
  const resourceRef = { apiVersion: "v1", kind: "Service", name };
  const annotations = { "k8gb.io/hostname": hostOf(name) };
  const made = await legacy({ annotations, spec: { strategy: { type: "roundRobin" }, resourceRef } });
  assert.equal((await find(legacyGslbType))?.status?.hosts, hostOf(name));
  assert.deepEqual(await owners(dnsEndpointType), [ownerOf(made)]);
  await assertServed(fixture, name, address);

  await label(request);
  const successor = await find(gslbType);
  assert.deepEqual(successor?.metadata.annotations, annotations);
  assert.deepEqual(successor?.spec?.resourceRef, resourceRef);
  assert.equal(successor?.status?.hosts, hostOf(name));
  assert.deepEqual(await owners(dnsEndpointType), [ownerOf(successor)]);
  await assertServed(fixture, name, address);
});

test("migration: the annotations and paths that the cache drops from a large Gslb are not lost", async () => {
  const annotations = { note: "x".repeat(200_000) };
  const backend = { service: { name, port: { number: 80 } } };
  const paths = Array.from({ length: 300 }, (_, at) => ({ path: `/${at}`, pathType: "Prefix", backend }));
  const ingress = { rules: [{ host: hostOf(name), http: { paths } }] };
  await served({ annotations, spec: { strategy: { type: "roundRobin" }, ingress } });
  await label(request);
  assert.deepEqual((await find(gslbType))?.metadata.annotations, annotations);
  assert.equal((await find(legacyGslbType))?.metadata.labels?.[migrated], "true");
  assert.deepEqual([(await find(ingressType))?.spec, await owners(ingressType)], [ingress, []]);
  await assertServed(fixture, name, address);
});

test("migration: when requested from the start, the embedded Ingress is created without an owner (k8gb omits it)", async () => {
  await served({ labels: request });
  assert.deepEqual(await owners(ingressType), []);
  const ingress = await fixture.find(ingressType, name);
  assert.equal(ingress?.metadata.labels?.["app.k8gb.io/managed-by"], "gslb");
  assert.match(JSON.stringify((await find(gslbType))?.spec?.resourceRef), new RegExp(`"name":"${name}"`));
});

test("migration, conversion: strategy, TTL and annotations are copied, labels are not; label, finalizer and event", async () => {
  const strategy = {
    type: "failover",
    primaryGeoTag: "eu",
    dnsTtlSeconds: 30,
    splitBrainThresholdSeconds: 300,
  };
  const annotations = { "k8gb.io/exposed-ip-addresses": "192.0.2.7", team: "shop" };
  await fixture.serve(name);
  await legacy({
    annotations,
    labels: { ...request, team: "shop" },
    spec: { strategy, ...embedding(name) },
  });
  const successor = await find(gslbType);
  assert.deepEqual(successor?.spec?.strategy, strategy);
  assert.deepEqual(successor?.metadata.annotations, annotations);
  assert.equal(successor?.metadata.labels, undefined);
  assert.equal(successor?.spec?.ingress, undefined);
  assert.deepEqual(successor?.spec?.resourceRef, {
    apiVersion: "networking.k8s.io/v1",
    kind: "Ingress",
    name,
    namespace: "default",
  });
  const { labels, finalizers } = (await find(legacyGslbType))!.metadata;
  assert.equal(labels?.[migrated], "true");
  assert.deepEqual(finalizers, [finalizer]);
  assert.deepEqual(await reportedEvents(), ["LegacyMigrated"]);
});

test("migration, conversion: a reference and an embedded Ingress are both copied, and the Ingress keeps its owner", async () => {
  await fixture.serve(name);
  await fixture.ingress(name, { [hostOf(name)]: name });
  const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name };
  const spec = { strategy: { type: "roundRobin" }, resourceRef, ...embedding(name) };
  await legacy({ spec, labels: request });
  const successor = await find(gslbType);
  assert.deepEqual(successor?.spec?.resourceRef, resourceRef);
  assert.ok(successor?.spec?.ingress !== undefined);
  await assertServed(fixture, name, address);
});

test("legacy-migration-embedded: the Ingress survives with its uid, repeated runs change nothing, the successor stays", async () => {
  const made = await served();
  const ingress = await fixture.find(ingressType, name);
  assert.deepEqual(await owners(ingressType), [ownerOf(made)]);
  const service = await fixture.find(serviceType, name);
  const somebody = { apiVersion: "v1", kind: "Service", name, uid: service?.metadata.uid };
  await fixture.patch(ingressType, name, {
    metadata: { ownerReferences: [...ingress!.metadata.ownerReferences!, somebody] },
  });
  await label(request);
  assert.deepEqual(await owners(ingressType), [`v1 ${service?.metadata.uid} (not it)`]);
  const before = [await find(legacyGslbType), await find(gslbType), await fixture.endpoint(name)];
  await fixture.restart();
  await fixture.settle(30_000);
  const now = [await find(legacyGslbType), await find(gslbType), await fixture.endpoint(name)];
  assert.deepEqual(
    now.map((object) => object?.metadata.resourceVersion),
    before.map((object) => object?.metadata.resourceVersion),
  );
  assert.deepEqual(await reportedEvents(), ["LegacyDeprecated", "LegacyMigrated"]);

  await fixture.remove(legacyGslbType, name);
  await fixture.settle(10_000);
  assert.equal(await find(legacyGslbType), undefined);
  assert.equal((await fixture.find(ingressType, name))?.metadata.uid, ingress?.metadata.uid);
  await assertServed(fixture, name, address);
});

test("legacy-migration-requested-pauses-runtime: one canonical owner; the done label comes back; deleting keeps both", async () => {
  await fixture.create(ingressType, name, { spec: { rules: ingressRules({ [hostOf(name)]: name }) } });
  await fixture.serve(name);
  await addressed();
  await legacy({ labels: request });
  const successor = ownerOf(await find(gslbType));
  assert.deepEqual(await owners(dnsEndpointType), [successor]);
  await label({ [migrated]: "false" });
  assert.deepEqual((await find(legacyGslbType))?.metadata.labels, {
    [requested]: "true",
    [migrated]: "true",
  });
  assert.deepEqual(await owners(dnsEndpointType), [successor]);
  await fixture.remove(legacyGslbType, name);
  await fixture.settle(10_000);
  assert.equal(await find(legacyGslbType), undefined);
  assert.equal(ownerOf(await find(gslbType)), successor);
  await assertServed(fixture, name, address);
});

test("legacy-migration-dnsendpoint-handoff: the DNSEndpoint changes owner without an empty answer", async () => {
  const made = await served();
  const endpoint = await fixture.endpoint(name);
  assert.deepEqual(await owners(dnsEndpointType), [ownerOf(made)]);
  await fixture.patch(legacyGslbType, name, { metadata: { labels: request } });
  const answers = new Set<string>();
  const watch = async (): Promise<void> => {
    for (let step = 0; step < 300; step += 1) {
      answers.add(await fixture.dig(hostOf(name)));
      answers.add(await fixture.dig(`localtargets-${hostOf(name)}`));
      await fixture.settle(10);
    }
  };
  await watch();
  assert.deepEqual(await owners(dnsEndpointType), [ownerOf(await find(gslbType))]);
  await fixture.remove(legacyGslbType, name);
  await watch();
  assert.equal(await find(legacyGslbType), undefined);
  assert.equal((await fixture.endpoint(name))?.metadata.uid, endpoint?.metadata.uid);
  assert.deepEqual([...answers], [`data ${address}`]);
});

/** Asserts that either the successor and all its objects exist, or none of them. */
async function assertWholeOrGone(): Promise<"whole" | "gone"> {
  if ((await find(gslbType)) !== undefined) {
    await assertServed(fixture, name, address);
    return "whole";
  }
  const left = [await fixture.endpoint(name), await fixture.find(ingressType, name)];
  assert.deepEqual(left, [undefined, undefined]);
  return "gone";
}

test("deleting the legacy Gslb at any point of the migration leaves a complete successor or nothing", async () => {
  const [base, outcomes] = [name, new Set<string>()];
  for (const propagationPolicy of ["Background", "Foreground"] as const)
    for (let ms = 0; ms <= 12; ms += 1) {
      name = `${base}-${propagationPolicy.toLowerCase()}-${ms}`;
      await served();
      await fixture.patch(legacyGslbType, name, { metadata: { labels: request } });
      await fixture.settle(ms);
      await remove(propagationPolicy);
      await fixture.settle(10_000);
      assert.equal(await find(legacyGslbType), undefined, name);
      outcomes.add(await assertWholeOrGone());
    }
  assert.ok(outcomes.has("whole"));
});

test("a migration interrupted at any point completes after a restart", async () => {
  const base = name;
  for (let ms = 0; ms <= 12; ms += 2) {
    name = `${base}-${ms}`;
    await served();
    await fixture.patch(legacyGslbType, name, { metadata: { labels: request } });
    await fixture.settle(ms);
    await fixture.restart();
    await fixture.settle(20_000);
    assert.equal((await find(legacyGslbType))?.metadata.labels?.[migrated], "true");
    assert.deepEqual(await owners(dnsEndpointType), [ownerOf(await find(gslbType))]);
    await fixture.remove(legacyGslbType, name);
    await fixture.settle();
    assert.equal(await assertWholeOrGone(), "whole");
  }
});

test("migration: an existing successor takes over unchanged, and the legacy Gslb reports it", async () => {
  await served();
  const strategy = { type: "failover", primaryGeoTag: "eu", dnsTtlSeconds: 60 };
  const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name };
  const successor = await fixture.create(gslbType, name, { spec: { strategy, resourceRef } });
  await label(request);
  const now = await find(gslbType);
  assert.equal(now?.metadata.generation, successor.metadata.generation);
  assert.deepEqual(now?.spec?.strategy, strategy);
  assert.deepEqual(await owners(dnsEndpointType), [ownerOf(successor)]);
  assert.deepEqual(await owners(ingressType), []);
  assert.equal((await find(legacyGslbType))?.metadata.labels?.[migrated], "true");
  const events = (await fixture.events(name)).filter((event) => event.startsWith("Gslb LegacyIgnored"));
  assert.equal(events.length, 1, events.join("\n"));
  assert.match(events[0]!, /already exists and differs in spec\.strategy/);
});

test("a successor created without any label takes precedence, and outlives the legacy Gslb", async () => {
  await served();
  const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name };
  const spec = { strategy: { type: "roundRobin" }, resourceRef };
  const successor = await fixture.create(gslbType, name, { spec });
  await fixture.settle();
  assert.deepEqual(await owners(dnsEndpointType), [ownerOf(successor)]);
  assert.deepEqual(await reportedEvents(), ["LegacyDeprecated", "LegacyIgnored"]);
  assert.equal((await find(legacyGslbType))?.metadata.finalizers, undefined);
  await remove("Foreground");
  await fixture.settle(10_000);
  assert.equal(await find(legacyGslbType), undefined);
  await assertServed(fixture, name, address);
});

test("migration: the done label without a successor creates none, adds a finalizer, reports LegacyIgnored and serves nothing", async () => {
  await legacy({ labels: { [migrated]: "true" } });
  assert.equal(await find(gslbType), undefined);
  assert.equal(await fixture.endpoint(name), undefined);
  assert.deepEqual((await find(legacyGslbType))?.metadata.finalizers, [finalizer]);
  assert.deepEqual(await reportedEvents(), ["LegacyIgnored"]);
  await fixture.remove(legacyGslbType, name);
  await fixture.settle();
  assert.equal(await find(legacyGslbType), undefined);
});

test("migration: deleting the successor stops serving, and removing both labels reactivates the legacy Gslb", async () => {
  await served({ labels: request });
  await fixture.remove(gslbType, name);
  await fixture.settle(10_000);
  assert.equal(await fixture.dig(hostOf(name)), "nxdomain");
  assert.equal(await fixture.endpoint(name), undefined);
  assert.deepEqual(await reportedEvents(), ["LegacyIgnored", "LegacyMigrated"]);
  await label({ [requested]: null, [migrated]: null });
  await assertServed(fixture, name, address);
  assert.deepEqual(await owners(dnsEndpointType), [ownerOf(await find(legacyGslbType))]);
  assert.equal((await find(legacyGslbType))?.metadata.finalizers, undefined);
});

test("migration: a newly ignored Gslb loses its True conditions", async () => {
  const conditions = async (): Promise<readonly string[]> => {
    const { status } = (await find(legacyGslbType)) as { readonly status?: ObservedStatus };
    return (status?.conditions ?? []).map(({ type, status: is, reason }) => `${type} ${is} ${reason}`);
  };
  await served();
  await label(request);
  assert.deepEqual(await conditions(), ["Accepted False Superseded"]);
  await fixture.remove(gslbType, name);
  await label({ [requested]: null, [migrated]: null });
  await assertServed(fixture, name, address);
  assert.equal((await conditions())[0], "Accepted True Accepted");
});

test("migration: without a label there is no successor or finalizer, and LegacyDeprecated is reported once", async () => {
  await served();
  await fixture.setReady(name, false);
  await label({ [requested]: "yes" });
  assert.equal(await find(gslbType), undefined);
  assert.equal((await find(legacyGslbType))?.metadata.finalizers, undefined);
  assert.deepEqual(await reportedEvents(), ["LegacyDeprecated"]);
});

test("migration: a rejected migration is reported, keeps the legacy Gslb serving, and completes once the cause is fixed", async () => {
  const made = await served();
  const refusing = (isRefusing: boolean): Promise<void> =>
    fixture.patch(customResourceDefinitionType, "gslbs.k8gb.io", {
      spec: { versions: isRefusing ? withoutRoundRobin : canonicalVersions },
    });
  await refusing(true);
  await fixture.settle();
  await label(request);
  assert.equal(await find(gslbType), undefined);
  assert.deepEqual(await reportedEvents(), ["LegacyDeprecated", "LegacyMigrationRefused"]);
  assert.deepEqual(await owners(ingressType), [ownerOf(made)]);
  await fixture.setReady(name, false);
  await fixture.settle();
  assert.equal(await fixture.dig(hostOf(name)), "nodata");
  await fixture.setReady(name, true);
  await fixture.settle();
  await refusing(false);
  await fixture.settle(65_000);
  assert.deepEqual(await owners(dnsEndpointType), [ownerOf(await find(gslbType))]);
  await assertServed(fixture, name, address);
});

for (const propagationPolicy of ["Foreground", "Background"] as const)
  test(`deleting a legacy Gslb that was never migrated leaves no DNSEndpoint and no Ingress (${propagationPolicy})`, async () => {
    await served();
    await remove(propagationPolicy);
    await fixture.settle(10_000);
    assert.equal(await find(legacyGslbType), undefined);
    assert.equal(await fixture.endpoint(name), undefined);
    assert.equal(await fixture.find(ingressType, name), undefined);
    assert.equal(await fixture.dig(hostOf(name)), "nxdomain");
  });

test("deleting a legacy Gslb with the finalizer of a cancelled migration cleans up too", async () => {
  const { metadata } = await served();
  await fixture.patch(legacyGslbType, name, { metadata: { finalizers: [finalizer] } });
  await fixture.settle();
  assert.equal((await find(legacyGslbType))?.metadata.uid, metadata.uid);
  await remove("Foreground");
  await fixture.settle(10_000);
  assert.deepEqual(
    [await find(legacyGslbType), await fixture.endpoint(name), await fixture.find(ingressType, name)],
    [undefined, undefined, undefined],
  );
});

test("a manifest with splitBrainThresholdSeconds is accepted, kept and honoured", async () => {
  const strategy = { type: "failover", primaryGeoTag: "eu", splitBrainThresholdSeconds: 300 };
  await served({ spec: { strategy, ...embedding(name) } });
  await label(request);
  assert.deepEqual((await find(gslbType))?.spec?.strategy, strategy);
});

test("a legacy Gslb keeps its objects across a restart, and its CRD can be removed and installed", async () => {
  await served();
  await fixture.restart();
  await fixture.settle(20_000);
  await assertServed(fixture, name, address);
  assert.deepEqual(await reportedEvents(), ["LegacyDeprecated", "LegacyDeprecated"]);

  await fixture.remove(customResourceDefinitionType, definition.metadata.name!);
  await fixture.settle(10_000);
  assert.equal(await fixture.dig(hostOf(name)), "nxdomain");
  await install();
  name = `${name}-again`;
  await served();
});

async function remove(propagationPolicy: "Foreground" | "Background"): Promise<void> {
  const ref = { namespace: "default", name };
  await fixture.simulation.complete(
    fixture.cluster.client.delete(legacyGslbType, ref, { propagationPolicy }),
  );
}
