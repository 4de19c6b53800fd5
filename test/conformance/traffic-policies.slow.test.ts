import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import {
  customResourceDefinitions,
  dnsEndpointType,
  dnsKeysLabel,
  gslbType,
  legacyGslbType,
} from "@meridian/gslb";
import { customResourceDefinitionType, ingressType, secretType, type KubeObject } from "@meridian/kube";
import { ClusterFixture, ingressRules, zone } from "./cluster-fixture.ts";
import { addressesOf, FleetFixture, host, name } from "./fleet-fixture.ts";

// The traffic annotations in a running fleet of eu, us and cz.

type Annotations = Readonly<Record<string, string | null>>;

const failover = { type: "failover", primaryGeoTag: "eu" };
const order = "meridian/failover-order";
const delay = "meridian/failback-delay";
const allDown = "meridian/when-all-down";
const fallback = "meridian/fallback-addresses";
const keyFile = `key "meridian-peers" { algorithm hmac-sha256; secret "${btoa("k".repeat(32))}"; };`;
const data = (...tags: readonly string[]): string => `data ${tags.flatMap(addressesOf).toSorted().join()}`;

async function openFleet(t: TestContext): Promise<FleetFixture> {
  const fleet = await FleetFixture.open(3);
  t.after(() => fleet.close());
  for (const tag of fleet.tags)
    await fleet.at(tag).create(secretType, "meridian-peers", {
      namespace: "k8gb",
      labels: { [dnsKeysLabel]: "tsig" },
      stringData: { "peers.key": keyFile },
    });
  await fleet.at("eu").settle(10_000);
  return fleet;
}

async function annotate(fleet: FleetFixture, annotations: Annotations, at = fleet.tags): Promise<void> {
  for (const tag of at) await fleet.at(tag).patch(gslbType, name, { metadata: { annotations } });
  await fleet.at("eu").settle(1000);
}

async function setReady(fleet: FleetFixture, ready: boolean, ...tags: readonly string[]): Promise<void> {
  for (const tag of tags) {
    await fleet.at(tag).setReady(name, ready);
    await fleet.at(tag).settle(1000);
  }
}

/** Asserts every cluster's answer, without waiting for it. */
async function assertAnswer(fleet: FleetFixture, expected: string, type = "A"): Promise<void> {
  for (const tag of fleet.tags) assert.equal(await fleet.at(tag).dig(host, type), expected, tag);
}

async function restart(fleet: FleetFixture, tag: string): Promise<void> {
  const fixture = fleet.at(tag);
  await fixture.restart();
  await fixture.simulation.complete(fixture.cluster.ready);
}

async function assertIdle(fixtures: readonly ClusterFixture[], ms: number): Promise<void> {
  const versions = async (): Promise<unknown> => {
    const found: unknown[] = [];
    for (const fixture of fixtures) {
      const objects: (KubeObject | undefined)[] = [
        await fixture.find(gslbType, name),
        await fixture.find(dnsEndpointType, name),
      ];
      found.push(
        objects.map((object) => object?.metadata.resourceVersion),
        await fixture.events(name),
      );
    }
    return found;
  };
  await fixtures[0]!.settle(12_000);
  const before = await versions();
  await fixtures[0]!.settle(ms);
  assert.deepEqual(await versions(), before);
}

test("an edited order takes effect at once, also in a cluster without the Gslb", async (t) => {
  const fleet = await openFleet(t);
  const owners = ["eu", "us"];
  await fleet.deploy("referenced", () => ({ type: "failover" }), owners);
  await annotate(fleet, { [order]: "US, eu" }, owners);
  await assertAnswer(fleet, data("us"));
  await annotate(fleet, { [order]: "eu,us", [delay]: "1m", [fallback]: "203.0.113.9" }, owners);
  await assertAnswer(fleet, data("eu"));
  await setReady(fleet, false, "eu");
  await fleet.at("eu").settle(5000);
  await setReady(fleet, true, "eu");
  await assertAnswer(fleet, data("us"));
  await fleet.at("eu").settle(61_000);
  await assertAnswer(fleet, data("eu"));
  await setReady(fleet, false, "eu", "us");
  await assertAnswer(fleet, "data 203.0.113.9");
});

test("a failback delay survives a restart of each cluster, writes nothing meanwhile, and ends on time", async (t) => {
  const fleet = await openFleet(t);
  const eu = fleet.at("eu");
  await fleet.deploy("referenced", () => failover);
  await annotate(fleet, { [order]: "eu,cz,us", [delay]: "3m" });
  await setReady(fleet, false, "eu");
  const endMs = eu.simulation.nowMs + 180_000;
  await setReady(fleet, true, "eu");
  for (const tag of fleet.tags) {
    await restart(fleet, tag);
    await assertAnswer(fleet, data("cz"));
    await eu.settle(5000);
    await assertAnswer(fleet, data("cz"));
    assert.equal(await fleet.at(tag).condition(name, "Diverted"), "True FailbackDelay");
  }
  await assertIdle(
    fleet.tags.map((tag) => fleet.at(tag)),
    60_000,
  );
  await eu.settle(endMs - 1000 - eu.simulation.nowMs);
  await assertAnswer(fleet, data("cz"));
  await eu.settle(3000);
  await assertAnswer(fleet, data("eu"));
  assert.equal(await eu.condition(name, "Diverted"), "undefined undefined");
});

for (const [title, strategy, weights] of [
  ["failover", failover, null],
  ["geoip", { type: "geoip" }, null],
  ["weights", { type: "roundRobin" }, "eu=1,us=0,cz=1"],
] as const)
  test(`all-down answers under ${title} are dual stack, survive restarts and do not pass for healthy`, async (t) => {
    const fleet = await openFleet(t);
    const us = fleet.at("us");
    await fleet.deploy("referenced", () => strategy);
    const ingress = [...addressesOf("us"), "2001:db8::2"].map((ip) => ({ ip }));
    await us.patchStatus(ingressType, name, { loadBalancer: { ingress } });
    await annotate(fleet, { [allDown]: "last-healthy", "meridian/weights": weights });
    await setReady(fleet, false, "eu", "cz", "us");
    for (const [annotations, A, AAAA] of [
      [{}, data("us"), "data 2001:db8::2"],
      [
        { [allDown]: "fallback", [fallback]: "203.0.113.9, 2001:db8::9" },
        "data 203.0.113.9",
        "data 2001:db8::9",
      ],
      [{ [fallback]: "203.0.113.8" }, "data 203.0.113.8", "nodata"],
    ] as const) {
      await annotate(fleet, annotations);
      await restart(fleet, "us");
      await assertAnswer(fleet, A);
      await us.settle();
      await assertAnswer(fleet, A);
      await assertAnswer(fleet, AAAA, "AAAA");
      assert.equal(await us.dig(`localtargets-${host}`), "nxdomain");
      assert.deepEqual((await us.status(name))?.healthyRecords, {});
      assert.equal(await us.condition(name, "Diverted"), "True AllClustersDown");
    }
    assert.match(
      (await us.events(name)).join("\n"),
      /no healthy cluster left.*last healthy targets are answered/,
    );
    await assertIdle([us], 40_000);
    await setReady(fleet, true, "cz");
    await assertAnswer(fleet, data("cz"));
  });

test("policies that differ are reported, but not during a rollout", async (t) => {
  const fleet = await openFleet(t);
  const eu = fleet.at("eu");
  await fleet.deploy("referenced", () => failover);
  for (const tag of fleet.tags) {
    await annotate(fleet, { [order]: tag === "us" ? "EU, cz" : "eu,cz" }, [tag]);
    await eu.settle(2000);
  }
  await eu.settle(10_000);
  for (const tag of fleet.tags) assert.doesNotMatch((await fleet.at(tag).events(name)).join(), /Polic/);
  await fleet.at("us").patch(gslbType, name, { spec: { strategy: { dnsTtlSeconds: 7 } } });
  await eu.settle(7000);
  for (const tag of fleet.tags)
    assert.equal(await fleet.at(tag).condition(name, "PoliciesAgree"), "False PolicyDiffers");
  assert.match((await eu.events(name)).join(), /peer us has dnsTtlSeconds 7 \(here 30\)/);
  await restart(fleet, "eu");
  await assertIdle([eu], 40_000);
  assert.doesNotMatch((await eu.events(name)).join(), /True again: all reporting peers have the same/);
  await fleet.at("us").patch(gslbType, name, { spec: { strategy: { dnsTtlSeconds: null } } });
  await eu.settle();
  assert.equal(await eu.condition(name, "PoliciesAgree"), "True PoliciesAgree");
});

test("a generated Gslb follows the annotations of its Ingress", async (t) => {
  const fleet = await openFleet(t);
  const eu = fleet.at("eu");
  await fleet.deploy("referenced", () => failover, ["us", "cz"]);
  await eu.serve(name);
  await eu.ingress(
    name,
    { [host]: name },
    { annotations: { "k8gb.io/exposed-ip-addresses": addressesOf("eu").join() } },
  );
  const edit = async (annotations: Annotations, expected: string): Promise<void> => {
    await eu.patch(ingressType, name, { metadata: { annotations } });
    await eu.settle(1000);
    assert.equal(await eu.dig(host), expected, JSON.stringify(annotations));
  };
  const primary = async (): Promise<unknown> =>
    (await eu.find<KubeObject & { spec?: { strategy?: { primaryGeoTag?: string } } }>(gslbType, name))?.spec
      ?.strategy?.primaryGeoTag;

  await edit({ "k8gb.io/strategy": "failover", [order]: "cz,us" }, data("cz"));
  await edit({ [order]: "us,cz" }, data("us"));
  assert.equal(await primary(), "us");
  // A typo keeps the primary, and is reported where it was made.
  await edit({ [order]: "cz;us" }, data("us"));
  assert.match(
    (await eu.events(name)).join("\n"),
    /^Ingress InvalidAnnotation: annotation meridian\/failover-order/m,
  );
  await edit({ [order]: null, "k8gb.io/primary-geotag": "eu" }, data("eu"));
  await edit({ "meridian/min-ready": "2", [delay]: "1h" }, data("us", "cz"));
  await edit({ "meridian/min-ready": "100%" }, data("us", "cz"));
  await edit({ [delay]: "1s" }, data("eu"));
  await edit(
    {
      "k8gb.io/strategy": "roundRobin",
      "k8gb.io/primary-geotag": null,
      [delay]: null,
      "meridian/weights": "eu=0,us=1,cz=0",
    },
    data("us"),
  );
  await edit({ "meridian/weights": "eu=0,us=0,cz=1" }, data("cz"));
  await edit(
    { "meridian/weights": null, "meridian/min-ready": null, [allDown]: "last-healthy" },
    data("eu", "us", "cz"),
  );
  await setReady(fleet, false, "eu", "us", "cz");
  await edit({}, data("cz"));
  await edit({ [allDown]: null, [fallback]: "203.0.113.9" }, "data 203.0.113.9");
  await edit({ [fallback]: null, "meridian/fallback-address": "203.0.113.9" }, "nodata");
  assert.equal(await eu.condition(name, "Accepted"), "True AcceptedWithWarnings");
  assert.match(
    (await eu.events(name)).join("\n"),
    /^Ingress AcceptedWithWarnings: annotation meridian\/fallback-address is unknown/m,
  );
  await edit({ "meridian/fallback-address": null }, "nodata");
  assert.deepEqual(Object.keys((await eu.find(gslbType, name))?.metadata.annotations ?? {}), [
    "k8gb.io/exposed-ip-addresses",
  ]);
  assert.equal(await eu.condition(name, "Accepted"), "True Accepted");
  await assertIdle([eu], 40_000);
});

test("the annotations work on a legacy Gslb, through its migration, and under a CRD without conditions", async (t) => {
  const eu = await ClusterFixture.open();
  t.after(() => eu.close());
  for (const { metadata, spec } of customResourceDefinitions) {
    if (spec.group === legacyGslbType.group)
      await eu.create(customResourceDefinitionType, metadata.name ?? "", { spec });
    if (spec.names.kind !== "Gslb" || spec.group !== gslbType.group) continue;
    // k8gb's CRD prunes conditions.
    const versions: unknown = JSON.parse(
      JSON.stringify(spec.versions, (key, value: unknown) => (key === "conditions" ? undefined : value)),
    );
    await eu.patch(customResourceDefinitionType, metadata.name ?? "", { spec: { versions } });
  }
  await eu.settle();
  await eu.serve(name);
  await eu.ingress(name, { [host]: name });
  const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", name };
  await eu.create(legacyGslbType, name, { spec: { strategy: failover, resourceRef } });
  await eu.settle();
  await eu.patch(legacyGslbType, name, { metadata: { annotations: { [allDown]: "last-healthy" } } });
  await eu.setReady(name, false);
  await eu.settle();
  assert.equal(await eu.dig(host), "data 192.0.2.1");

  await eu.patch(legacyGslbType, name, { metadata: { labels: { "k8gb.io/migration-requested": "true" } } });
  await eu.settle();
  await eu.patch(gslbType, name, { metadata: { annotations: { [delay]: "soon" } } });
  await eu.settle();
  assert.equal(await eu.dig(host), "data 192.0.2.1");
  assert.equal((await eu.status(name))?.conditions, undefined);
  assert.match((await eu.events(name)).join(), /InvalidAnnotation: annotation meridian\/failback-delay/);
  await assertIdle([eu], 40_000);
});

test("a mass failover serves what the reconciles then store, with one event per Gslb", async (t) => {
  const fleet = await FleetFixture.open(2);
  t.after(() => fleet.close());
  const [eu, us] = [fleet.at("eu"), fleet.at("us")];
  const names = Array.from({ length: 60 }, (_, index) => `app-${index}`);
  for (const tag of fleet.tags) {
    await fleet.at(tag).serve(name);
    for (const each of names) {
      const annotations = { [delay]: "1m", "k8gb.io/exposed-ip-addresses": addressesOf(tag).join() };
      const ingress = { rules: ingressRules({ [`${each}.${zone}`]: name }) };
      await fleet.at(tag).create(gslbType, each, { annotations, spec: { strategy: failover, ingress } });
    }
  }
  await us.settle(35_000);
  await eu.close();
  await us.settle(40_000);
  for (const each of names) {
    assert.equal(await us.dig(`${each}.${zone}`), data("us"));
    assert.deepEqual((await us.status(each))?.healthyRecords, { [`${each}.${zone}`]: addressesOf("us") });
    assert.equal((await us.events(each)).filter((text) => text.includes("from us instead of eu")).length, 1);
  }
});
