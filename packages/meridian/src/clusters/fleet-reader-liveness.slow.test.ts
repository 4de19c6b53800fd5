import assert from "node:assert/strict";
import { test } from "node:test";
import { customResourceDefinitions, dnsEndpointType, gslbType, readFleet, type Gslb } from "@meridian/gslb";
import {
  configMapType,
  formatMicroTime,
  leaseType,
  namespaceType,
  type KubeObject,
  type ResourceType,
} from "@meridian/kube";
import { realFleet } from "../drain/open-drain-fleet.ts";
import { installCrds } from "../playground/cluster/install-crds.ts";
import { main, openReaderFleet, reasons, rowOf, states, type Context } from "../testdata/reader-fleet.ts";

test("tells a dead operator from a blocked port, and shows what it can of a cluster with server errors", async (t) => {
  const { fleet, runtime, source, all, read, watch, bareServer } = await openReaderFleet({
    eu: "keyed",
    us: "keyed",
  });
  const [eu, us] = [all[0]!, all[1]!];
  // A copy of eu's objects, which outlives eu's operator.
  let broken: RegExp | undefined;
  const copy = await fleet.complete(bareServer(7, (path) => broken?.test(path) === true));
  const copyAll = async (type: ResourceType, namespace?: string): Promise<void> => {
    for (const { metadata, ...object } of (await eu.client.list(type, { namespace })).items) {
      const { name = "", labels = {}, annotations = {} } = metadata;
      const text = JSON.stringify({
        ...object,
        metadata: { namespace: metadata.namespace, name, labels, annotations },
      });
      await copy.client.create(
        type,
        JSON.parse(text.replace('renewsLease\\":false', 'renewsLease\\":true')) as KubeObject,
      );
    }
  };
  const renew = async (skewMs = 0): Promise<void> => {
    const spec = {
      holderIdentity: "eu-operator_1",
      leaseDurationSeconds: 15,
      renewTime: formatMicroTime(fleet.now + skewMs),
    };
    const lease = {
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { namespace: "k8gb", name: "meridian-operator" },
      spec,
    };
    await fleet.complete(copy.client.apply(leaseType, lease, { fieldManager: "test", force: true }));
  };
  await fleet.complete(installCrds(runtime, copy.client, customResourceDefinitions));
  for (const name of ["k8gb", "demo"])
    await fleet.complete(
      copy.client.create(namespaceType, { apiVersion: "v1", kind: "Namespace", metadata: { name } }),
    );
  const live = await watch([copy, us]);

  await t.test("a live reader finds an operator that starts after it", async () => {
    await renew();
    await fleet.complete(copyAll(configMapType, "k8gb"));
    for (const type of [gslbType, dnsEndpointType]) await fleet.complete(copyAll(type));
    await fleet.pass(1500);
    assert.deepEqual(
      [states(live), live.fleet().clusters[0]?.namespace],
      [["eu reachable", "us reachable"], "k8gb"],
    );
  });

  await t.test("only a server error on Gslbs or DNSEndpoints fails the cluster", async () => {
    for (broken of [/zonedelegations/, /absa/, /leases/, /configmaps/]) {
      const view = await read([copy]);
      assert.deepEqual([states(view)[0], reasons(view)], ["eu reachable", ["PartialRead eu"]], broken.source);
    }
    broken = /dnsendpoints/;
    assert.deepEqual(states(await read([copy])), ["bare-7 failed"]);
    broken = undefined;
  });

  await t.test("a namespace without the operator's state is an error", async () => {
    const view = await read([{ ...eu, namespace: "k8bg" }]);
    assert.deepEqual([reasons(view), view.fleet().clusters[0]?.detail], [["WrongNamespace eu"], "none"]);
    assert.match(view.fleet().problems[0]!.message, /^the namespace k8bg of eu /);
    assert.deepEqual(reasons(await read([{ ...eu, namespace: "k8gb" }])), []);
  });

  await t.test("a DNSEndpoint that the operator could not write does not count", async () => {
    const key = { namespace: "demo", name: "main" };
    await fleet.setReady("eu", "main", false);
    await fleet.pass(3000);
    const { status } = await fleet.complete(eu.client.get<Gslb>(gslbType, key));
    const conditions = status!.conditions!.map((each) =>
      each.type === "Programmed" ? { ...each, status: "False" as const, reason: "WriteRefused" } : each,
    );
    const copied = await fleet.complete(copy.client.get<Gslb>(gslbType, key));
    const { metadata } = await fleet.complete(
      copy.client.updateStatus<Gslb>(gslbType, { ...copied, status: { ...status!, conditions } }),
    );
    await renew();
    const view = await read([copy, us]);
    const { roles, shares } = rowOf(view, main);
    assert.deepEqual([roles["eu"], shares], ["unhealthy", { us: 1 }]);
    assert.deepEqual(reasons(view).sort(), ["Unhealthy eu", "WriteRefused eu"]);
    assert.match(
      view.fleet().problems.find(({ reason }) => reason === "WriteRefused")!.remedy,
      /^Check .*RBAC/,
    );
    assert.match((await fleet.complete(view.host(main))).clusters[0]!.explanation!.problem!, /outdated/);
    await fleet.complete(copy.client.updateStatus<Gslb>(gslbType, { ...copied, metadata }));
    await fleet.setReady("eu", "main", true);
    await fleet.pass(3000);
  });

  await t.test(
    "drain skips a context that does not respond, and refuses two clusters with one geo tag",
    async () => {
      const stores = (...sources: Context[]) =>
        fleet.complete(
          realFleet(
            runtime.clock,
            sources.map((each) => ({ ...each, namespace: undefined })),
          ),
        );
      assert.equal((await stores(eu, source("again", 1))).stores.length, 1);
      const startedMs = fleet.simulation.nowMs;
      assert.deepEqual((await stores(source("gone", 9), eu)).unreachable, ["gone"]);
      assert.ok(fleet.simulation.nowMs - startedMs < 3500);
      await assert.rejects(stores(eu, copy), /prod-eu and bare-7 are different clusters with the geo tag eu/);
    },
  );

  await t.test("a live reader judges the Lease by its renewals, whatever the operator's clock", async () => {
    for (let renewal = 0; renewal < 5; renewal += 1) {
      await renew(-3_600_000);
      await fleet.pass(5000);
    }
    assert.deepEqual(states(live), ["eu reachable", "us reachable"]);
    await fleet.pass(25_000);
    for (const view of [live, await read([copy, us])])
      assert.deepEqual([states(view)[0], reasons(view)[0]], ["eu stale", "OperatorDown eu"]);
    assert.match(live.fleet().summary, /^2 clusters serve 2 hosts; eu is stale; /);
    assert.match(
      (await read([copy])).fleet().summary,
      /^No cluster has current data: eu is stale\. Last known: /,
    );
    // A server error on the Lease does not revive the operator.
    broken = /leases/;
    await fleet.pass(6000);
    assert.equal(states(live)[0], "eu stale");
    broken = undefined;
    await renew();
    await fleet.pass(5000);
  });

  await t.test("the last decisions of a dead operator do not count while its Lease is valid", async () => {
    const seen = new Set<string>();
    live.subscribe(() => reasons(live).forEach((reason) => seen.add(reason)));
    await renew();
    const killedMs = fleet.simulation.nowMs;
    fleet.kill("eu");
    while (rowOf(live, main).shares["us"] === undefined) await fleet.pass(100);
    assert.deepEqual(rowOf(live, main).shares, { us: 1 });
    const once = await read([copy, us]);
    assert.ok(fleet.simulation.nowMs - killedMs < 9000);
    assert.deepEqual(
      [reasons(once).slice(0, 2), rowOf(once, main).shares],
      [["OperatorDown eu", "PeerUnreachable eu"], { us: 1 }],
    );
    assert.ok(!seen.has("AnswersDiffer"));
  });

  await t.test(
    "the decisions of an operator that renews its Lease count, though no peer reaches it",
    async () => {
      await renew();
      const reading = readFleet(runtime, [copy, us]);
      await fleet.pass(2000);
      await renew();
      const once = await fleet.complete(reading);
      await fleet.pass(5000);
      for (const view of [once, live])
        assert.deepEqual(reasons(view).slice(0, 2), ["PeerUnreachable eu", "AnswersDiffer"]);
    },
  );

  await t.test("an uninstalled cluster is stale, and gets no share of the answers", async () => {
    for (const { metadata } of (await fleet.complete(copy.client.list(configMapType, { namespace: "k8gb" })))
      .items)
      await fleet.complete(copy.client.delete(configMapType, { namespace: "k8gb", name: metadata.name! }));
    const view = await read([{ ...copy, geoTag: "eu" }, us]);
    assert.deepEqual(
      [states(view), reasons(view).slice(0, 2), rowOf(view, main).shares],
      [["eu stale", "us reachable"], ["OperatorDown eu", "PeerUnreachable eu"], { us: 1 }],
    );
  });
});
