import assert from "node:assert/strict";
import { test } from "node:test";
import {
  dnsEndpointType,
  FleetReader,
  gslbType,
  readFleet,
  type DnsEndpoint,
  type Gslb,
} from "@meridian/gslb";
import {
  configMapType,
  endpointSliceType,
  eventType,
  findCondition,
  ingressType,
  namespaceType,
  serviceType,
} from "@meridian/kube";
import { createBackend, createGslb, createIngress, setBackendReady } from "../testdata/demo-objects.ts";
import { DrainTestFleet } from "../testdata/drain-fleet.ts";
import { openSingleCluster } from "../testdata/single-cluster.ts";

const zone = "cloud.example.com";
const served = ["192.0.2.1"];
/** It is cached at any length, and has no effect without a health check. */
const cachedAnnotation = "meridian/health-check-body";
const padding = { padding: "x".repeat(200_000) };
/** More applications than the caches can hold before they are served. */
const manyNames = Array.from({ length: 80 }, (_, index) => `new${index}`);

/** One cluster that serves `app` from the namespace `demo`, with room in its caches for five padded objects. */
async function open(budget = {}) {
  const { fleet, cluster, client, settle, answer } = await openSingleCluster({
    MERIDIAN_BUDGET_CACHE_MIB: "1",
    ...budget,
  });
  const createApp = async (name: string) => {
    await createBackend(client(), name);
    await createIngress(client(), name, { targets: served });
    await createGslb(client(), name, { strategy: { type: "roundRobin" } });
  };
  await settle(createApp("app"));
  await settle(
    client().create(namespaceType, { apiVersion: "v1", kind: "Namespace", metadata: { name: "other" } }),
  );
  const summary = async () => {
    const reading = readFleet(fleet.nodes.get("eu")!.runtime, [{ name: "eu", client: client() }]);
    return (await fleet.complete(reading)).fleet();
  };
  return {
    fleet,
    client,
    settle,
    createApp,
    answer,
    restart: async () => fleet.complete((await fleet.restart("eu")).ready),
    refused: () =>
      cluster()
        .operator.readings.budgets!.get("cache")!
        .refused.map(({ kind, namespace, name }) => `${kind} ${namespace}/${name}`)
        .sort(),
    problems: async () => (await summary()).problems,
    remedyFor: async (reason: string) =>
      (await summary()).problems.find((each) => each.reason === reason)!.remedy,
    status: async () => {
      const { clusters, problems } = await summary();
      const errors = problems.filter(({ severity }) => severity === "error");
      return [clusters[0]!.overBudgetGslbs, errors.map(({ reason }) => reason)];
    },
    /** What the alert `MeridianBudgetNearlyUsed` compares with 0.8. */
    usedShare: () => {
      const { usedBytes, limitBytes } = cluster().operator.readings.budgets!.get("cache")!;
      return usedBytes / limitBytes;
    },
    cacheMessage: () => cluster().operator.readings.budgets!.get("cache")!.refused[0]?.message,
    refusedGslbs: () =>
      cluster()
        .operator.readings.budgets!.get("records")!
        .refused.map(({ message }) => message),
    /** Gives `app` more hosts, `app0` and so on. */
    setHosts: (count: number) => {
      const hosts = ["app", ...Array.from({ length: count }, (_, index) => `app${index}`)];
      const defaultBackend = { service: { name: "app", port: { number: 80 } } };
      const body = { spec: { defaultBackend, rules: hosts.map((label) => ({ host: `${label}.${zone}` })) } };
      return settle(client().patch(ingressType, { namespace: "demo", name: "app" }, { type: "merge", body }));
    },
    /** The names of the Gslbs in their deletion grace period. */
    keptGslbs: async () =>
      (await fleet.complete(client().list(dnsEndpointType, { namespace: "k8gb" }))).items
        .flatMap(({ metadata }) => metadata.annotations?.["meridian/deleted-gslb"]?.split("/")[1] ?? [])
        .sort(),
    cachedIngresses: () =>
      cluster().operator.copies.find(({ type }) => type.kind === "Ingress")!.status.objects,
    /** Creates padded Ingresses that no Gslb uses, a second apart. */
    flood: async (namespace: string, names: string) => {
      for (const name of names) {
        const spec = { defaultBackend: { service: { name, port: { number: 80 } } } };
        const metadata = { namespace, name, annotations: padding };
        await settle(
          client().create(ingressType, {
            apiVersion: "networking.k8s.io/v1",
            kind: "Ingress",
            metadata,
            spec,
          }),
          1_000,
        );
      }
      await fleet.pass(15_000);
    },
    assertFollowsHealth: async () => {
      for (const isReady of [false, true]) {
        await settle(setBackendReady(client(), "app", isReady));
        assert.deepEqual(answer("app"), isReady ? served : []);
      }
    },
  };
}

test("explain names a namespace that overflows the caches, and not its unrelated Ingress", async () => {
  const { fleet, client, settle, flood } = await open();
  await flood("other", "zyxwvu");
  await settle(createGslb(client(), "typo", { strategy: { type: "roundRobin" } }));
  const host = `typo.${zone}`;
  const view = await fleet.complete(
    readFleet(fleet.nodes.get("eu")!.runtime, [{ name: "eu", client: client() }]),
  );
  const { clusters } = await fleet.complete(view.host(host));
  for (const { problem } of [clusters[0]!, fleet.clusters.get("eu")!.operator.explain(host)])
    assert.match(problem!, /memory budget: an ignored object in namespace other \(.*demo\/typo/);
});

test("explain and status disregard the last status of each ignored Gslb, until it is served again", async () => {
  const { fleet, client, settle, answer, createApp } = await open();
  await settle(createApp("second"));
  const setSize = async (count: number) => {
    const body = { metadata: { annotations: { [cachedAnnotation]: count > 0 ? ",".repeat(count) : null } } };
    for (const name of ["app", "second"])
      await settle(client().patch(gslbType, { namespace: "demo", name }, { type: "merge", body }));
  };
  const view = new FleetReader(fleet.nodes.get("eu")!.runtime, [{ name: "eu", client: client() }]);
  const stop = new AbortController();
  const running = view.run(stop.signal);
  await setSize(30_000);
  assert.deepEqual([answer("app"), answer("second"), view.rows()], [[], [], []]);
  const { reason } = await fleet.complete(view.host(`second.${zone}`));
  assert.match(
    reason,
    /^Gslb demo\/second lists this host, but is ignored because its namespace exceeds the memory/,
  );
  await setSize(0);
  const states = view.rows().map(({ state }) => state);
  assert.deepEqual([answer("app"), answer("second"), states], [served, served, ["ok", "ok"]]);
  stop.abort();
  await fleet.complete(running);
});

for (const kind of ["keyed", "keyless"] as const)
  test(`explain leads with the ignored Gslb of a host that a ${kind} peer still serves`, async () => {
    const settings = { eu: { MERIDIAN_BUDGET_CACHE_MIB: "1" } };
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind }, {}, settings);
    await fleet.annotate("eu", "main", { [cachedAnnotation]: ",".repeat(30_000) });
    await fleet.pass(90_000);
    const sources = [...fleet.clusters].map(([name, { client }]) => ({ name, client }));
    const view = await fleet.complete(readFleet(fleet.nodes.get("eu")!.runtime, sources));
    const { problems } = await fleet.complete(view.host(`main.${zone}`));
    assert.equal(fleet.answer("us", "main"), "us");
    assert.equal(problems[0]!.reason, "GslbIgnored");
    assert.match(problems[0]!.message, /^in eu, Gslb demo\/main lists this host, but is ignored/);
    assert.match(problems[0]!.remedy, /^Delete or shrink objects in that namespace/);
    const differences = [...problems, ...view.fleet().problems].filter(
      ({ reason }) => reason === "AnswersDiffer",
    );
    const remedy = "Resolve the OverBudget problem of eu, which has Gslb demo/main but ignores it.";
    assert.deepEqual(
      differences.map((each) => each.remedy),
      kind === "keyed" ? [] : [remedy, remedy],
    );
  });

test("the newest objects of a namespace that overflows the caches are ignored, and the same ones after a restart", async () => {
  const { fleet, client, settle, createApp, answer, restart, refused, cachedIngresses, flood } = await open();
  await flood("other", "zyxwvutsrq");
  const events = await fleet.complete(client().list(eventType, { namespace: "other" }));
  assert.match(
    JSON.stringify(events),
    /Ingress other\/u is ignored.*or raise MERIDIAN_BUDGET_CACHE_MIB to 2"/,
  );
  assert.deepEqual([refused(), cachedIngresses()], [["Ingress other/u"], 6]);
  await restart();
  assert.deepEqual([refused(), cachedIngresses(), answer("app")], [["Ingress other/u"], 6, served]);
  await settle(createApp("late"));
  assert.deepEqual(answer("late"), served);
});

test("namespaces that overflow get equal parts, whichever came first", async () => {
  const { refused, flood, assertFollowsHealth } = await open();
  await flood("other", "abcdef");
  await flood("demo", "abcdef");
  assert.deepEqual(refused(), ["Ingress demo/c", "Ingress other/c"]);
  await assertFollowsHealth();
});

test("a served Gslb follows new EndpointSlices while its own namespace overflows", async () => {
  const { fleet, client, settle, answer, restart, flood, assertFollowsHealth } = await open();
  await flood("demo", "abcdefg");
  const { items } = await fleet.complete(client().list(endpointSliceType, { namespace: "demo" }));
  const { namespace = "", name = "", labels = {} } = items[0]!.metadata;
  await settle(client().delete(endpointSliceType, { namespace, name }));
  assert.deepEqual(answer("app"), []);
  await settle(client().create(endpointSliceType, { ...items[0]!, metadata: { namespace, name, labels } }));
  assert.deepEqual(answer("app"), served);
  await restart();
  await assertFollowsHealth();
});

test("status shows when each namespace began to overflow", async () => {
  const { fleet, problems, flood } = await open();
  await flood("demo", "abcdef");
  await fleet.pass(60_000);
  await flood("other", "abcdef");
  const overflows = (await problems()).filter(({ reason }) => reason === "OverBudget");
  const sinceMs = (namespace: string) =>
    Date.parse(overflows.find(({ message }) => message.includes(` ${namespace}/`))!.since!);
  assert.ok(sinceMs("other") - sinceMs("demo") >= 60_000);
});

test("ignored objects return when there is room", async () => {
  const { client, settle, cachedIngresses, refused, flood } = await open();
  await flood("demo", "abcdef");
  assert.deepEqual([cachedIngresses(), refused()], [6, ["Ingress demo/f"]]);
  await settle(client().delete(ingressType, { namespace: "demo", name: "a" }));
  assert.deepEqual([cachedIngresses(), refused()], [6, []]);
});

test("new Gslbs are served although older objects that nothing refers to fill their namespace's share", async () => {
  const { fleet, settle, createApp, answer, restart, refused, flood } = await open();
  await flood("demo", "abcdefghijkl");
  for (const name of manyNames) await settle(createApp(name), 0);
  await fleet.pass(60_000);
  for (const isRestarted of [false, true]) {
    if (isRestarted) await restart();
    const unanswered = ["app", ...manyNames].filter((name) => answer(name).length === 0);
    assert.deepEqual([unanswered, refused()], [[], ["Ingress demo/g"]]);
  }
});

test("each new Gslb in a full namespace is served within seconds, although its Ingress was ignored", async () => {
  const { client, settle, answer, flood } = await open();
  await flood("demo", "abcdefghijkl");
  const names = manyNames.slice(0, 10);
  for (const name of names) {
    await settle(createBackend(client(), name), 0);
    await settle(createIngress(client(), name, { targets: served }), 0);
  }
  for (const name of names) {
    await settle(createGslb(client(), name, { strategy: { type: "roundRobin" } }), 20_000);
    assert.deepEqual([name, answer(name)], [name, served]);
  }
});

test("status counts ignored Gslbs and reports an error, unlike for objects that nothing refers to", async () => {
  const { fleet, client, settle, flood, status, refused } = await open();
  await flood("demo", "abcdef");
  assert.deepEqual(await status(), [undefined, []]);
  const annotations = { [cachedAnnotation]: padding.padding };
  await settle(createGslb(client(), "large", { strategy: { type: "roundRobin" }, annotations }));
  assert.deepEqual([refused(), await status()], [["Gslb demo/large"], [1, ["OverBudget"]]]);
  const events = await fleet.complete(client().list(eventType, { namespace: "demo" }));
  assert.match(JSON.stringify(events), /Gslb demo\/large is ignored/);
});

test("status reports an error for a Gslb that has no hosts because its Ingress is ignored", async () => {
  const { client, settle, status, remedyFor } = await open();
  await settle(createIngress(client(), "large"));
  const body = { spec: { tls: Array.from({ length: 40_000 }, () => ({})) } };
  await settle(client().patch(ingressType, { namespace: "demo", name: "large" }, { type: "merge", body }));
  await settle(createGslb(client(), "large", { strategy: { type: "roundRobin" } }));
  assert.deepEqual(await status(), [undefined, ["KindUnreadable"]]);
  assert.match(await remedyFor("KindUnreadable"), /^Delete unused objects in that namespace, or raise/);
});

test("new Gslbs do not displace the Ingress that a served Gslb selects", async () => {
  const { client, settle, answer, flood } = await open();
  await flood("demo", "abcde");
  await settle(createIngress(client(), "chosen", { service: "app", targets: served }));
  const [ref, labels] = [{ namespace: "demo", name: "chosen" }, { app: "chosen" }];
  await settle(client().patch(ingressType, ref, { type: "merge", body: { metadata: { labels } } }));
  const body = { spec: { resourceRef: { name: null, matchLabels: labels } } };
  await settle(client().patch(gslbType, { ...ref, name: "app" }, { type: "merge", body }));
  for (const name of manyNames) {
    await settle(createGslb(client(), name, { strategy: { type: "roundRobin" } }), 500);
    assert.deepEqual(answer("chosen"), served);
  }
});

test("more new Gslbs than the caches can hold are served, even if their Ingresses come last", async () => {
  const { fleet, client, settle, answer, refused } = await open();
  for (const name of manyNames) {
    await settle(createBackend(client(), name), 0);
    await settle(createGslb(client(), name, { strategy: { type: "roundRobin" } }), 0);
  }
  await fleet.pass(15_000);
  assert.equal(refused().length, 1);
  await settle(
    Promise.all(manyNames.map((name) => createIngress(client(), name, { targets: served }))),
    60_000,
  );
  assert.deepEqual([manyNames.filter((name) => answer(name).length === 0), refused()], [[], []]);
});

test("Gslbs that are created faster than their statuses are written keep their answers", async () => {
  const { settle, createApp, answer, refused } = await open();
  for (const [index, name] of manyNames.toReversed().entries()) {
    await settle(createApp(name), 5);
    const unanswered = manyNames.slice(-index - 1).filter((each) => answer(each).length === 0);
    assert.deepEqual(unanswered, []);
  }
  assert.deepEqual(refused(), []);
});

test("a first start answers no query until all new Gslbs that fit are served", async () => {
  const { fleet, client, settle, createApp, answer } = await open();
  await settle(client().delete(gslbType, { namespace: "demo", name: "app" }));
  await fleet.complete(fleet.clusters.get("eu")!.operator.stop());
  for (const name of manyNames) await settle(createApp(name), 0);
  assert.deepEqual((await fleet.complete(client().list(dnsEndpointType, { namespace: "demo" }))).items, []);
  await fleet.complete((await fleet.restart("eu")).ready);
  assert.deepEqual(
    manyNames.filter((name) => answer(name).length === 0),
    [],
  );
});

test("a Gslb whose Ingress is ignored keeps its hosts until that Ingress is deleted", async () => {
  const { fleet, client, settle, answer, restart, assertFollowsHealth } = await open();
  const ref = { namespace: "demo", name: "app" };
  const body = { spec: { tls: Array.from({ length: 40_000 }, () => ({})) } };
  await settle(client().patch(ingressType, ref, { type: "merge", body }));
  for (const isRestarted of [false, true]) {
    if (isRestarted) await restart();
    await assertFollowsHealth();
    const { status } = await fleet.complete(client().get<Gslb>(gslbType, ref));
    assert.match(findCondition(status!.conditions, "ResolvedRefs")!.message, /Ingress demo\/app is ignored/);
  }
  await settle(client().delete(ingressType, ref), 120_000);
  assert.deepEqual(answer("app"), []);
});

test("a Service that is ignored is not reported as missing until it is deleted", async () => {
  const { client, settle, answer, problems } = await open();
  const ref = { namespace: "demo", name: "app" };
  const ports = Array.from({ length: 19_000 }, (_, index) => ({ name: `p${index}`, port: 80 + index }));
  const unhealthy = async () => (await problems()).find(({ reason }) => reason === "Unhealthy")!;
  await settle(client().patch(serviceType, ref, { type: "merge", body: { spec: { ports } } }));
  const { message, remedy } = await unhealthy();
  assert.deepEqual(answer("app"), []);
  assert.match(message, /Service demo\/app is ignored, because its namespace exceeds/);
  assert.match(remedy, /^Delete unused objects in that namespace/);
  await settle(client().delete(serviceType, ref));
  assert.match((await unhealthy()).message, /Service demo\/app not found/);
});

test("status reports an error for ignored static records, whichever object of their namespace it names", async () => {
  const { fleet, client, settle, answer, status, refused } = await open();
  const create = (name: string, count: number, labels: Record<string, string>) => {
    const endpoints = Array.from({ length: count }, (_, index) => ({
      dnsName: `${name}${index}.${zone}`,
      recordType: "A",
      targets: served,
    }));
    const metadata = { namespace: "other", name, labels };
    const type = { apiVersion: "externaldns.k8s.io/v1alpha1", kind: "DNSEndpoint" };
    return settle(client().create<DnsEndpoint>(dnsEndpointType, { ...type, metadata, spec: { endpoints } }));
  };
  await create("foreign", 15_000, {});
  assert.deepEqual([refused(), await status()], [["DNSEndpoint other/foreign"], [undefined, []]]);
  await create("static", 1, { "k8gb.io/dnstype": "local" });
  assert.deepEqual(
    [answer("static0"), refused(), await status()],
    [[], ["DNSEndpoint other/foreign"], [undefined, ["OverBudget"]]],
  );
  const view = await fleet.complete(
    readFleet(fleet.nodes.get("eu")!.runtime, [{ name: "eu", client: client() }]),
  );
  assert.match(
    (await fleet.complete(view.host(`static0.${zone}`))).reason,
    /DNSEndpoint other\/static \(whose namespace exceeds the cache budget/,
  );
});

test("a namespace's static records take precedence over its Ingresses that another namespace refers to", async () => {
  const { client, settle, answer, flood } = await open();
  for (const name of "abcde") {
    await flood("other", name);
    const body = { spec: { rules: [{ host: `${name}.${zone}` }] } };
    await settle(client().patch(ingressType, { namespace: "other", name }, { type: "merge", body }));
    const resourceRef = { apiVersion: "networking.k8s.io/v1", kind: "Ingress", namespace: "other", name };
    const spec = { resourceRef, strategy: { type: "roundRobin" } };
    const gslb = { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata: { namespace: "demo", name }, spec };
    await settle(client().create(gslbType, gslb));
  }
  const labels = { "k8gb.io/dnstype": "local" };
  await settle(
    client().create<DnsEndpoint>(dnsEndpointType, {
      apiVersion: "externaldns.k8s.io/v1alpha1",
      kind: "DNSEndpoint",
      metadata: { namespace: "other", name: "static", labels, annotations: padding },
      spec: { endpoints: [{ dnsName: `static.${zone}`, recordType: "A", targets: served }] },
    }),
  );
  assert.deepEqual(answer("static"), served);
});

test("a Gslb's own DNSEndpoint is written again although it is ignored for its size", async () => {
  const { fleet, client, settle, answer, refused } = await open();
  const ref = { namespace: "demo", name: "app" };
  const body = { spec: { endpoints: Array.from({ length: 40_000 }, () => ({})) } };
  await settle(client().patch(dnsEndpointType, ref, { type: "merge", body }));
  const { spec } = await fleet.complete(client().get<DnsEndpoint>(dnsEndpointType, ref));
  assert.deepEqual([spec!.endpoints!.length, refused(), answer("app")], [2, [], served]);
});

test("the caches get only what served hosts leave of the total, also after a restart", async () => {
  const { answer, restart, refused, cachedIngresses, flood, setHosts, assertFollowsHealth } = await open({
    MERIDIAN_BUDGET_MIB: "2",
  });
  await setHosts(100);
  await flood("other", "zyxwv");
  for (const isRestarted of [false, true]) {
    if (isRestarted) await restart();
    assert.deepEqual([refused(), cachedIngresses(), answer("app99")], [["Ingress other/y"], 2, served]);
    await assertFollowsHealth();
  }
});

for (const namespace of ["demo", "k8gb"])
  test(`unused objects do not displace the static records of the namespace ${namespace}`, async () => {
    const { client, settle, answer, restart, refusedGslbs, flood } = await open({ MERIDIAN_BUDGET_MIB: "2" });
    const endpoints = Array.from({ length: 400 }, (_, index) => ({
      dnsName: `static${index}.${zone}`,
      recordType: "A",
      targets: served,
    }));
    await settle(
      client().create<DnsEndpoint>(dnsEndpointType, {
        apiVersion: "externaldns.k8s.io/v1alpha1",
        kind: "DNSEndpoint",
        metadata: { namespace, name: "static", labels: { "k8gb.io/dnstype": "local" } },
        spec: { endpoints },
      }),
    );
    await flood("other", "zyxwv");
    for (const isRestarted of [false, true]) {
      if (isRestarted) await restart();
      assert.deepEqual([answer("static399"), refusedGslbs()], [served, []]);
    }
  });

test("a served Gslb is not ignored for the size of its own status", async () => {
  const { client, settle, answer, restart, setHosts, assertFollowsHealth } = await open({
    MERIDIAN_BUDGET_MIB: "4",
  });
  await setHosts(50);
  const hosts = ["app", ...Array.from({ length: 50 }, (_, index) => `app${index}`)];
  for (const count of [70, 80, 90]) {
    const paths = Array.from({ length: count }, (_, index) => ({
      path: `/${index}`,
      pathType: "Prefix",
      backend: { service: { name: index === 0 ? "app" : `svc${index}`, port: { number: 80 } } },
    }));
    const body = { spec: { rules: hosts.map((label) => ({ host: `${label}.${zone}`, http: { paths } })) } };
    await settle(client().patch(ingressType, { namespace: "demo", name: "app" }, { type: "merge", body }));
    assert.deepEqual(answer("app49"), served, `${count} paths`);
  }
  await restart();
  await assertFollowsHealth();
});

test("new hosts get only what the caches leave of the total", async () => {
  const { client, settle, answer, restart, refusedGslbs, flood, setHosts } = await open({
    MERIDIAN_BUDGET_MIB: "2",
  });
  await flood("other", "zyxw");
  await setHosts(100);
  for (const isRestarted of [false, true]) {
    if (isRestarted) await restart();
    assert.deepEqual([answer("app"), answer("app0")], [served, []]);
    assert.match(refusedGslbs().join(), /budget of 2 MiB, of which informer caches take 1.3 MiB/);
  }
  for (const name of "zyx") await settle(client().delete(ingressType, { namespace: "other", name }));
  assert.deepEqual([answer("app99"), refusedGslbs()], [served, []]);
});

test("the cache metric passes 80% at least 20 Gslbs before the first one is ignored", async () => {
  const { fleet, settle, createApp, refused, usedShare } = await open({ MERIDIAN_BUDGET_MIB: "3" });
  assert.ok(usedShare() < 0.05);
  const shares: number[] = [];
  while (refused().length === 0 && shares.length < 20) {
    shares.push(usedShare());
    for (let at = 0; at < 10; at++) await settle(createApp(`app${shares.length}-${at}`), 0);
    await fleet.pass(6_000);
  }
  assert.ok(shares.at(-3)! > 0.8, shares.join());
  assert.equal(usedShare(), 1);
});

test("the total that a refusal names is enough, although the caches grow with it", async () => {
  const fill = async (MERIDIAN_BUDGET_MIB: string) => {
    const { flood, setHosts, refusedGslbs, cacheMessage } = await open({ MERIDIAN_BUDGET_MIB });
    await setHosts(100);
    await flood("other", "zyxwv");
    await setHosts(120);
    return [...refusedGslbs(), cacheMessage()].map((message) => message?.split(", or ").at(-1));
  };
  assert.deepEqual(await fill("2"), ["raise MERIDIAN_BUDGET_MIB to 4", "raise MERIDIAN_BUDGET_MIB to 4"]);
  assert.deepEqual(await fill("4"), [undefined]);
});

test("deleted Gslbs in their grace period count against the caches, and the largest gives way", async () => {
  const { client, settle, answer, restart, assertFollowsHealth, keptGslbs, flood } = await open({
    MERIDIAN_DELETION_GRACE_SECONDS: "3600",
  });
  await settle(client().delete(gslbType, { namespace: "demo", name: "app" }));
  for (const name of "abcdef") {
    await settle(createIngress(client(), name, { targets: served }));
    const annotations = { [cachedAnnotation]: "x".repeat(100_000) };
    await settle(createGslb(client(), name, { strategy: { type: "roundRobin" }, annotations }));
    await settle(client().delete(gslbType, { namespace: "demo", name }));
  }
  const kept = await keptGslbs();
  assert.deepEqual(kept, ["a", "app", "b", "c"]);
  await restart();
  await assertFollowsHealth();
  assert.deepEqual([await keptGslbs(), answer("app")], [kept, served]);
  await flood("other", "ab");
  assert.deepEqual([await keptGslbs(), answer("app")], [["a", "app", "b"], served]);
});

test("deleted Gslbs that have lost their host to a successor do not pile up, and displace nothing", async () => {
  const { client, settle, answer, createApp, flood, fleet, cachedIngresses } = await open({
    MERIDIAN_DELETION_GRACE_SECONDS: "3600",
  });
  await flood("demo", "abcde");
  const backend = { service: { name: "app", port: { number: 80 } } };
  const spec = {
    strategy: { type: "roundRobin" },
    ingress: {
      rules: [{ host: `reused.${zone}`, http: { paths: [{ path: "/", pathType: "Prefix", backend }] } }],
    },
  };
  for (let round = 0; round < 12; round++) {
    const metadata = { namespace: "demo", name: `g${round}` };
    await settle(
      client().create<Gslb>(gslbType, {
        apiVersion: `${gslbType.group}/${gslbType.version}`,
        kind: "Gslb",
        metadata,
        spec,
      }),
      2_000,
    );
    await settle(client().delete(gslbType, metadata), 2_000);
  }
  await settle(createApp("new"));
  assert.deepEqual([answer("app"), answer("new")], [served, served]);
  const { items } = await fleet.complete(client().list(configMapType, { namespace: "k8gb" }));
  const grace = items.filter(({ metadata }) => metadata.name!.startsWith("meridian-grace-"));
  const stored = new Set(JSON.stringify(grace).match(/\bg\d+\b/g));
  assert.ok(stored.has("g11") && stored.size <= 6, [...stored].join());
  assert.equal(cachedIngresses(), 7);
  const events = await fleet.complete(client().list(eventType, { namespace: "demo" }));
  assert.match(JSON.stringify(events), /Gslb demo\/g\d+ was deleted, and its grace period ends early/);
});
