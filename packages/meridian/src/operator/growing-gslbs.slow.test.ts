import assert from "node:assert/strict";
import { test } from "node:test";
import { customResourceDefinitions, gslbType, legacyGslbType, type Gslb } from "@meridian/gslb";
import {
  customResourceDefinitionType,
  findCondition,
  ingressType,
  type Ingress,
  type ResourceType,
} from "@meridian/kube";
import { createBackend, createGslb, createIngress, setBackendReady } from "../testdata/demo-objects.ts";
import { openSingleCluster } from "../testdata/single-cluster.ts";

const zone = "cloud.example.com";
const ref = { namespace: "demo", name: "app" };
const address = "192.0.2.1";
const exposed = { "k8gb.io/exposed-ip-addresses": address };
const strategy = { type: "roundRobin" };
/** More than the caches hold. */
const dense = { dense: ",".repeat(100_000) };
const numbered = (prefix: string, length: number) => Array.from({ length }, (_, index) => prefix + index);

function rulesFor(labels: readonly string[], pathCount = 1) {
  const backend = { service: { name: "app", port: { number: 80 } } };
  const paths = numbered("/", pathCount).map((path) => ({ path, pathType: "Prefix", backend }));
  return labels.map((label) => ({ host: `${label}.${zone}`, http: { paths } }));
}

/** One cluster with 1 MiB for its informer caches, and the Service `app`. */
async function open() {
  const { fleet, cluster, client, settle, answer } = await openSingleCluster({
    MERIDIAN_BUDGET_CACHE_MIB: "1",
  });
  const gslb = () => fleet.complete(client().get<Gslb>(gslbType, ref));
  await settle(createBackend(client(), "app"));
  return {
    fleet,
    client,
    settle,
    answer,
    gslb,
    ingress: () => fleet.complete(client().get<Ingress>(ingressType, ref)),
    patch: (type: ResourceType, body: object, name = "app") =>
      settle(client().patch(type, { ...ref, name }, { type: "merge", body })),
    createEmbedding: (labels: readonly string[]) =>
      settle(
        client().create<Gslb>(gslbType, {
          apiVersion: "k8gb.io/v1beta1",
          kind: "Gslb",
          metadata: { ...ref, annotations: exposed },
          spec: { strategy, ingress: { rules: rulesFor(labels) } },
        }),
      ),
    ignored: () =>
      cluster()
        .operator.readings.budgets!.get("cache")!
        .refused.map(({ kind, name }) => `${kind} ${name}`),
    /** Checks the answer and the status, also after a restart. */
    assertFollowsHealth: async (label: string) => {
      for (const isRestarted of [false, true]) {
        if (isRestarted) await fleet.complete((await fleet.restart("eu")).ready);
        for (const isReady of [false, true]) {
          await settle(setBackendReady(client(), "app", isReady));
          assert.deepEqual(
            [answer(label), (await gslb()).status!.serviceHealth[`${label}.${zone}`]],
            isReady ? [[address], "Healthy"] : [[], "Unhealthy"],
          );
        }
      }
    },
  };
}

test("a served Gslb keeps its host and its metadata, whatever labels and annotations it gets", async () => {
  const { client, settle, patch, gslb, ignored, assertFollowsHealth } = await open();
  await settle(createIngress(client(), "app"));
  await settle(createGslb(client(), "app", { strategy, annotations: exposed }));
  const labels = Object.fromEntries(numbered("label", 4_000).map((name) => [name, "x"]));
  await patch(gslbType, { metadata: { annotations: dense, labels } });
  await assertFollowsHealth("app");
  const { metadata } = await gslb();
  assert.deepEqual(
    [metadata.annotations, metadata.labels, ignored()],
    [{ ...dense, ...exposed }, labels, []],
  );
});

const ownerOf = (name: string) => ({ apiVersion: "example.com/v1", kind: "Owner", name, uid: name });

for (const [part, metadata] of Object.entries({
  finalizers: { finalizers: numbered("example.com/finalizer-", 20_000) },
  owners: { ownerReferences: numbered("owner", 5_000).map(ownerOf) },
  "unknown annotations": { annotations: { ...exposed, "meridian/dense": dense.dense } },
}))
  test(`a served Gslb keeps its host although its ${part} outgrow the caches`, async () => {
    const { client, settle, patch, gslb, ignored, assertFollowsHealth } = await open();
    await settle(createIngress(client(), "app"));
    await settle(createGslb(client(), "app", { strategy, annotations: exposed }));
    await patch(gslbType, { metadata });
    await assertFollowsHealth("app");
    const stored = await gslb();
    assert.deepEqual([stored.metadata, ignored()], [{ ...stored.metadata, ...metadata }, []]);
    const isReported = JSON.stringify(stored.status).includes("annotation meridian/dense is unknown");
    assert.equal(isReported, "annotations" in metadata);
  });

test("a status write includes the annotations that the cache drops, so that they keep their field manager", async (t) => {
  const { client, settle, answer } = await open();
  const writes = t.mock.method(client(), "updateStatus");
  await settle(createIngress(client(), "app"));
  await settle(createGslb(client(), "app", { strategy, annotations: { ...exposed, ...dense } }));
  const sent = writes.mock.calls
    .map(({ arguments: [, object] }) => object as Gslb)
    .filter(({ kind }) => kind === "Gslb");
  assert.deepEqual([answer("app"), sent.at(-1)!.metadata.annotations], [[address], { ...exposed, ...dense }]);
});

test("a large Gslb that has had no hosts is served again, and its plan holds no more than the cache", async () => {
  const { fleet, client, settle, patch, answer } = await open();
  const planned = () => {
    const plans = new Map(fleet.clusters.get("eu")!.operator.readings.plans);
    return (plans.get("demo/app") as unknown as { gslb: Gslb }).gslb.metadata;
  };
  await settle(createIngress(client(), "app"));
  await settle(createGslb(client(), "app", { strategy, annotations: { ...exposed, ...dense } }));
  await patch(gslbType, { metadata: { finalizers: numbered("example.com/f", 1_000) } });
  for (const rules of [[{ http: rulesFor(["app"])[0]!.http }], rulesFor(["app"])])
    await patch(ingressType, { spec: { rules } });
  await patch(gslbType, { metadata: { finalizers: null } });
  assert.deepEqual(
    [answer("app"), planned().annotations, planned().finalizers],
    [[address], exposed, undefined],
  );
});

test("a served Gslb whose spec.ingress outgrows the caches keeps its hosts, and its Ingress follows every edit", async () => {
  const { fleet, createEmbedding, patch, answer, ingress, ignored, assertFollowsHealth } = await open();
  await createEmbedding(["a", "b"]);
  for (const labels of [["a", "b"], ["a", "c"], ["a"]]) {
    const rules = rulesFor(labels, 3_000 / labels.length);
    await patch(gslbType, { spec: { ingress: { rules } } });
    const answered = ["a", "b", "c"].filter((label) => answer(label).length > 0);
    assert.deepEqual([answered, (await ingress()).spec!.rules, ignored()], [labels, rules, []]);
  }
  const { resourceVersion } = (await ingress()).metadata;
  await assertFollowsHealth("a");
  await fleet.pass(120_000);
  assert.equal((await ingress()).metadata.resourceVersion, resourceVersion);
});

test("the Ingress of such a Gslb is restored in full after an edit or a deletion, and a failover does not read the Gslb", async (t) => {
  const { client, settle, createEmbedding, patch, answer, ingress } = await open();
  await createEmbedding(["a"]);
  const rules = rulesFor(["a"], 3_000);
  await patch(gslbType, { spec: { ingress: { rules } } });
  await patch(ingressType, { spec: { rules: rulesFor(["b"]) } });
  assert.deepEqual([(await ingress()).spec!.rules, answer("a")], [rules, [address]]);
  await settle(client().delete(ingressType, ref));
  assert.deepEqual([(await ingress()).spec!.rules, answer("a")], [rules, [address]]);
  const reads = t.mock.method(client(), "get");
  await settle(setBackendReady(client(), "app", false));
  const gslbReads = reads.mock.calls.filter(({ arguments: [type] }) => type.kind === "Gslb");
  assert.deepEqual([answer("a"), gslbReads], [[], []]);
});

test("such a Gslb withdraws a removed host although its Ingress has another owner", async () => {
  const { client, settle, createEmbedding, patch, answer, gslb, ingress } = await open();
  await settle(createIngress(client(), "app"));
  const own = rulesFor(["a", "b"]);
  await patch(ingressType, { spec: { rules: own } });
  await createEmbedding(["a", "b"]);
  await patch(gslbType, { spec: { ingress: { rules: rulesFor(["a"], 3_000) } } });
  assert.deepEqual([answer("a"), answer("b"), (await ingress()).spec!.rules], [[address], [], own]);
  assert.equal(findCondition((await gslb()).status!.conditions, "ResolvedRefs")!.reason, "NotOwned");
});

test("a served Gslb is not ignored for the addresses in its status, although its DNSEndpoint can be", async () => {
  const { client, settle, patch, answer, fleet, ignored } = await open();
  await settle(createIngress(client(), "app"));
  await patch(ingressType, { spec: { rules: rulesFor(numbered("h", 150)) } });
  const addresses = numbered("2001:db8:aaaa:bbbb:cccc:dddd:eeee:1", 100);
  const annotations = { "k8gb.io/exposed-ip-addresses": addresses.join() };
  await settle(createGslb(client(), "app", { strategy, annotations }));
  assert.deepEqual([answer("h149").length, ignored()], [100, ["DNSEndpoint app"]]);
  await fleet.complete((await fleet.restart("eu")).ready);
  assert.deepEqual([answer("h149").length, ignored()], [100, ["DNSEndpoint app"]]);
});

test("an Ingress that outgrows the caches displaces neither a selected Ingress nor a new Gslb of its namespace", async () => {
  const { client, settle, patch, answer, fleet, ignored } = await open();
  for (const name of ["app", "selected"]) {
    await settle(createIngress(client(), name, { service: "app", targets: [address] }));
    await settle(createGslb(client(), name, { strategy }));
  }
  const labels = { app: "selected" };
  await patch(ingressType, { metadata: { labels } }, "selected");
  await patch(gslbType, { spec: { resourceRef: { name: null, matchLabels: labels } } }, "selected");
  await patch(ingressType, { metadata: { annotations: dense } });
  await settle(createIngress(client(), "new", { service: "app", targets: [address] }));
  await settle(createGslb(client(), "new", { strategy }));
  for (const isRestarted of [false, true]) {
    if (isRestarted) await fleet.complete((await fleet.restart("eu")).ready);
    await fleet.pass(120_000);
    assert.deepEqual(
      [["app", "selected", "new"].flatMap(answer), ignored()],
      [[address, address, address], ["Ingress app"]],
    );
  }
});

test("a Gslb keeps its hosts while the Ingress that it selects is ignored, until that loses its label", async () => {
  const { client, settle, patch, answer, gslb, assertFollowsHealth } = await open();
  await settle(createIngress(client(), "app", { targets: [address] }));
  await settle(createGslb(client(), "app", { strategy }));
  const labels = { app: "shop", tier: "web" };
  const reason = async () => findCondition((await gslb()).status!.conditions, "ResolvedRefs")!.reason;
  await patch(ingressType, { metadata: { labels } });
  await patch(gslbType, { spec: { resourceRef: { name: null, matchLabels: labels } } });
  await patch(ingressType, { metadata: { annotations: dense } });
  await assertFollowsHealth("app");
  assert.equal(await reason(), "KindUnreadable");
  await patch(ingressType, { metadata: { labels: { tier: "old" } } });
  assert.deepEqual([answer("app"), await reason()], [[], "NotFound"]);
});

test("a host that is removed from spec.ingress is withdrawn although the generated Ingress is ignored", async () => {
  const { createEmbedding, patch, answer, ignored, assertFollowsHealth } = await open();
  await createEmbedding(["a", "b"]);
  await patch(ingressType, { metadata: { annotations: dense } });
  assert.deepEqual([answer("b"), ignored()], [[address], ["Ingress app"]]);
  await patch(gslbType, { spec: { ingress: { rules: rulesFor(["a", "B_typo"]) } } });
  assert.deepEqual(answer("b"), [address]);
  await patch(gslbType, { spec: { ingress: { rules: rulesFor(["a"]) } } });
  assert.deepEqual(answer("b"), []);
  await assertFollowsHealth("a");
  assert.deepEqual(answer("b"), []);
});

for (const reference of ["embedded", "selected"])
  test(`a migration keeps the hosts of a legacy Gslb whose ${reference} Ingress is ignored`, async () => {
    const { fleet, client, settle, patch, answer, gslb, assertFollowsHealth } = await open();
    const definition = customResourceDefinitions.find(({ spec }) => spec.group === legacyGslbType.group)!;
    await settle(client().apply(customResourceDefinitionType, definition, { fieldManager: "test" }));
    const [rules, labels] = [rulesFor(["a"]), { app: "shop" }];
    const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", matchLabels: labels };
    if (reference === "selected") {
      await settle(createIngress(client(), "app"));
      await patch(ingressType, { metadata: { labels }, spec: { rules } });
    }
    await settle(
      client().create<Gslb>(legacyGslbType, {
        apiVersion: "k8gb.absa.oss/v1beta1",
        kind: "Gslb",
        metadata: { ...ref, annotations: exposed },
        spec: { strategy, ...(reference === "selected" ? { resourceRef } : { ingress: { rules } }) },
      }),
    );
    await patch(ingressType, { metadata: { annotations: dense } });
    const body = { metadata: { labels: { "k8gb.io/migration-requested": "true" } } };
    await fleet.complete(client().patch(legacyGslbType, ref, { type: "merge", body }));
    for (let step = 0; step < 300; step++) {
      await fleet.pass(20);
      assert.deepEqual(answer("a"), [address]);
    }
    assert.equal(findCondition((await gslb()).status!.conditions, "ResolvedRefs")!.reason, "KindUnreadable");
    await settle(client().delete(legacyGslbType, ref));
    await assertFollowsHealth("a");
  });

test("a migration keeps the finalizers that the cache drops", async () => {
  const { fleet, client, settle, patch } = await open();
  const definition = customResourceDefinitions.find(({ spec }) => spec.group === legacyGslbType.group)!;
  await settle(client().apply(customResourceDefinitionType, definition, { fieldManager: "test" }));
  const finalizers = async () =>
    (await fleet.complete(client().get(legacyGslbType, ref))).metadata.finalizers;
  await settle(
    client().create<Gslb>(legacyGslbType, {
      apiVersion: "k8gb.absa.oss/v1beta1",
      kind: "Gslb",
      metadata: { ...ref, finalizers: ["example.com/cleanup"], annotations: { ...exposed, ...dense } },
      spec: { strategy, ingress: { rules: rulesFor(["a"]) } },
    }),
  );
  await patch(legacyGslbType, { metadata: { labels: { "k8gb.io/migration-requested": "true" } } });
  assert.deepEqual(await finalizers(), ["example.com/cleanup", "k8gb.io/legacy-migration-protection"]);
  await settle(client().delete(legacyGslbType, ref));
  assert.deepEqual(await finalizers(), ["example.com/cleanup"]);
});
