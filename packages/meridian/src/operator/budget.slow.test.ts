import assert from "node:assert/strict";
import { test } from "node:test";
import { dnsEndpointType, gslbType, type DnsEndpointRecord, type Gslb } from "@meridian/gslb";
import {
  findCondition,
  ingressType,
  seriesEventType,
  serviceType,
  type ResourceType,
  type Service,
} from "@meridian/kube";
import { statusText } from "../diagnosis/status-text.ts";
import { openBudgetCluster, ref, times } from "../testdata/budget-cluster.ts";
import {
  createBackend,
  createGslb,
  createStaticRecords,
  numberedRecords,
  setBackendReady,
} from "../testdata/demo-objects.ts";
import { zone } from "../testdata/simulated-cluster.ts";

test("status counts the refused Gslbs, and their missing hosts are an error", async () => {
  const { settle, createApp, setHosts, view } = await openBudgetCluster();
  await setHosts("app", 70);
  for (const name of ["b", "c"]) await settle(createApp(name));
  const fleet = (await view()).fleet();
  assert.equal(
    fleet.summary,
    "1 cluster serves 71 hosts; 2 Gslbs in eu are over the memory budget; 1 problem.",
  );
  assert.deepEqual(
    fleet.problems.map(({ severity, reason }) => [severity, reason]),
    [["error", "OverBudget"]],
  );
  assert.match(statusText(fleet, undefined).join("\n"), /71\/71 .* Gslbs over the memory budget: 2$/m);
});

test("a Gslb that grows past the budget keeps its hosts and follows their health, also after a restart", async () => {
  const { fleet, cluster, settle, answer, accepted, refused, setHosts } = await openBudgetCluster();
  await setHosts("app", 500);
  for (const isRestarted of [false, true]) {
    if (isRestarted) await fleet.complete((await fleet.restart("eu")).ready);
    const { status, reason, message } = await accepted("app");
    assert.deepEqual([status, reason], ["False", "OverBudget"]);
    assert.match(
      message,
      /^1 of 501 hosts are served: Gslb demo\/app needs .* 1 MiB; remove .* raise MERIDIAN_BUDGET_NAMESPACE_MIB to 7 and MERIDIAN_BUDGET_MIB to 7$/,
    );
    assert.deepEqual([answer("app"), answer("app0"), refused()], [["192.0.2.1"], [], ["Gslb app object"]]);
    await settle(setBackendReady(cluster().client, "app", false));
    assert.deepEqual(answer("app"), []);
    await settle(setBackendReady(cluster().client, "app", true));
  }
  await setHosts("app", 10);
  assert.deepEqual([(await accepted("app")).status, answer("app9"), refused()], ["True", ["192.0.2.1"], []]);
});

test("explain names the refused Gslbs for a name that a wildcard answers", async () => {
  const { fleet, cluster, settle, createApp, setHosts, view } = await openBudgetCluster();
  await settle(createApp("wild"));
  const defaultBackend = { service: { name: "wild", port: { number: 80 } } };
  const body = { spec: { defaultBackend, rules: [{ host: `*.${zone}` }] } };
  await settle(cluster().client.patch(ingressType, ref("wild"), { type: "merge", body }));
  const reason = async () => (await fleet.complete((await view()).host(`app7.${zone}`))).reason;
  assert.doesNotMatch(await reason(), /budget/);
  await setHosts("app", 500);
  assert.match(
    await reason(),
    /if app7\S+ should have records of its own in eu, .* memory budget: Gslb demo\/app/,
  );
});

test("a Gslb's status counts its refused hosts until they fit", async () => {
  const { fleet, cluster, setHosts } = await openBudgetCluster();
  for (const [count, refused] of [
    [500, 500],
    [10, undefined],
  ] as const) {
    await setHosts("app", count);
    const { status } = await fleet.complete(cluster().client.get<Gslb>(gslbType, ref("app")));
    assert.equal(status!.overBudgetHosts, refused);
  }
});

test("a refused Gslb is admitted when another one makes room", async () => {
  const { settle, createApp, answer, refused, setHosts } = await openBudgetCluster();
  await setHosts("app", 60);
  await settle(createApp("late"));
  await setHosts("late", 30);
  assert.deepEqual(
    [answer("app59"), answer("late0"), refused()],
    [["192.0.2.1"], [], ["Gslb late namespace"]],
  );
  await setHosts("app", 0);
  assert.deepEqual([answer("late29"), refused()], [["192.0.2.1"], []]);
});

test("a Gslb that is applied again during its grace period keeps its hosts at a full budget", async () => {
  const { cluster, settle, createApp, answer, refused, setHosts } = await openBudgetCluster({
    MERIDIAN_DELETION_GRACE_SECONDS: "1800",
  });
  await setHosts("app", 60);
  await settle(createApp("late"));
  await setHosts("late", 30);
  await settle(cluster().client.delete(gslbType, ref("app")));
  assert.deepEqual(answer("app59"), ["192.0.2.1"]);
  await settle(createGslb(cluster().client, "app", { strategy: { type: "roundRobin" } }));
  assert.deepEqual(
    [answer("app59"), answer("late0"), refused()],
    [["192.0.2.1"], [], ["Gslb late namespace"]],
  );
});

test("more addresses cannot take served hosts past the budget", async () => {
  const { cluster, settle, answer, accepted, setHosts } = await openBudgetCluster();
  await setHosts("app", 60);
  const addresses = [...times(200, (index) => `10.1.0.${index}`), "192.0.2.1"];
  const body = { metadata: { annotations: { "k8gb.io/exposed-ip-addresses": addresses.join() } } };
  await settle(cluster().client.patch(gslbType, ref("app"), { type: "merge", body }));
  assert.match((await accepted("app")).message, /^61 of 61 hosts are served, with 4 of 201 addresses: /);
  assert.equal(answer("app59").length, 4);
  assert.ok(answer("app59").includes("192.0.2.1"));
});

for (const [name, annotations] of [
  ["an address filter", { "meridian/address-filter": "192.0.2.0/24" }],
  ["internal answers", { "meridian/internal-answers": "true" }],
] as const)
  test(`a Gslb over the budget with ${name} keeps an address that all clients can use`, async () => {
    const { cluster, settle, answer, setHosts } = await openBudgetCluster({
      MERIDIAN_INTERNAL_NETWORKS: "10.0.0.0/8",
    });
    const expose = (addresses: string) => {
      const metadata = { annotations: { ...annotations, "k8gb.io/exposed-ip-addresses": addresses } };
      return settle(cluster().client.patch(gslbType, ref("app"), { type: "merge", body: { metadata } }));
    };
    await expose("10.0.0.1,10.0.0.2,10.0.0.3,192.0.2.1");
    await setHosts("app", 500);
    await expose("10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4,192.0.2.2");
    assert.deepEqual(answer("app"), ["192.0.2.2"]);
    await expose("10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4");
    await expose("10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4,192.0.2.3");
    assert.deepEqual(answer("app"), ["192.0.2.3"]);
  });

test("DNSEndpoints are served oldest first up to the budget, and the same ones after a restart", async () => {
  const { fleet, cluster, settle, answer, refused, createRecords } = await openBudgetCluster();
  await createRecords("z", 400);
  await createRecords("a", 400);
  const servedCount = (name: string) => times(400, (index) => answer(`${name}${index}`)).flat().length;
  const state = () => [answer("app"), servedCount("z"), servedCount("a"), refused()];
  const expected = [["192.0.2.1"], 400, 169, ["DNSEndpoint a namespace"]];
  assert.deepEqual(state(), expected);
  await fleet.complete((await fleet.restart("eu")).ready);
  assert.deepEqual(state(), expected);
  await settle(cluster().client.delete(dnsEndpointType, ref("z")));
  assert.deepEqual(state(), [["192.0.2.1"], 0, 400, []]);
});

test("the room of a deleted DNSEndpoint that was served in part goes to the next one", async () => {
  const { cluster, settle, answer, createRecords } = await openBudgetCluster({
    MERIDIAN_BUDGET_NAMESPACE_MIB: "2",
  });
  await createRecords("old", 1_500);
  await settle(cluster().client.delete(dnsEndpointType, ref("old")));
  await createRecords("new", 500);
  assert.deepEqual([answer("old0"), answer("new499")], [[], ["192.0.2.9"]]);
});

test("renamed hosts keep their room at a full budget, and displace no static records", async () => {
  const { cluster, settle, answer, setHosts, createRecords } = await openBudgetCluster({
    MERIDIAN_BUDGET_NAMESPACE_MIB: "3",
  });
  await setHosts("app", 59);
  await createRecords("z", 900);
  const servedCount = (prefix: string, count: number) =>
    times(count, (index) => answer(`${prefix}${index}`)).filter(({ length }) => length > 0).length;
  const recordCount = servedCount("z", 900);
  assert.ok(recordCount > 600 && recordCount < 900, `${recordCount}`);
  const rename = async (prefix: string, count: number) => {
    const body = { spec: { rules: times(count, (index) => ({ host: `${prefix}${index}.${zone}` })) } };
    await settle(cluster().client.patch(ingressType, ref("app"), { type: "merge", body }));
    return servedCount(prefix, count);
  };
  assert.deepEqual(
    [await rename("longer", 60), answer("app0"), servedCount("z", 900)],
    [60, [], recordCount],
  );
  assert.equal(await rename("longer", 61), 60, "a further host is new");
  assert.equal(await rename("a.longer", 60), 0, "and so are names with more labels");
});

test("a served host's ACME challenge is served at a full budget, beside many refused DNSEndpoints", async () => {
  const { fleet, cluster, settle, answer, refused, createRecords } = await openBudgetCluster();
  await createRecords("z", 900);
  const create = (name: string, record: DnsEndpointRecord) =>
    createStaticRecords(cluster().client, name, { endpoints: [record] });
  for (let at = 0; at < 110; at += 1)
    await fleet.complete(
      create(`r${at}`, { dnsName: `r${at}.${zone}`, recordType: "A", targets: ["192.0.2.9"] }),
    );
  await fleet.pass(5_000);
  await settle(
    create("renewal", { dnsName: `_acme-challenge.app.${zone}`, recordType: "TXT", targets: ["token"] }),
  );
  assert.deepEqual([answer("_acme-challenge.app"), refused().length], [['"token"'], 111]);
  const events = JSON.stringify(await fleet.complete(cluster().client.list(seriesEventType)));
  assert.doesNotMatch(events, /demo\/renewal needs/);
});

test("an ACME challenge is served although its namespace overflows the informer caches", async () => {
  const { fleet, cluster, settle, answer } = await openBudgetCluster({ MERIDIAN_BUDGET_CACHE_MIB: "1" });
  for (let at = 0; at < 30; at += 1)
    await fleet.complete(
      createStaticRecords(cluster().client, `r${at}`, { endpoints: numberedRecords(`r${at}-`, 600) }),
    );
  await fleet.pass(5_000);
  assert.notDeepEqual(cluster().operator.readings.budgets!.get("cache")!.refused, []);
  const endpoints = [{ dnsName: `_acme-challenge.app.${zone}`, recordType: "TXT", targets: ["token"] }];
  await settle(createStaticRecords(cluster().client, "renewal", { endpoints }));
  assert.deepEqual(answer("_acme-challenge.app"), ['"token"']);
});

test("a DNSEndpoint is never granted the memory of hosts that were just admitted", async () => {
  const { cluster, setHosts, createRecords } = await openBudgetCluster();
  await setHosts("app", 60);
  const served = cluster().authority.zone(zone)!;
  const prepare = served.prepare.bind(served);
  const names = new Set<string>();
  served.prepare = (changes, ...rest) => {
    for (const name of changes.keys()) names.add(name);
    return prepare(changes, ...rest);
  };
  await createRecords("z", 400);
  assert.deepEqual([names.has(`z0.${zone}`), names.has(`z399.${zone}`)], [true, false]);
});

test("explain names the DNSEndpoint that has a name, and status gives the remedy for a refused one", async () => {
  const { fleet, view, createRecords } = await openBudgetCluster();
  await createRecords("z", 400);
  await createRecords("a", 400);
  const reader = await view();
  const reason = async (label: string) => (await fleet.complete(reader.host(`${label}.${zone}`))).reason;
  assert.equal(await reason("z0"), "this name has static records in DNSEndpoint demo/z");
  assert.equal((await fleet.complete(reader.host(`z0.${zone}`))).answer, `z0.${zone} has no Gslb`);
  assert.match(await reason("a399"), /DNSEndpoint demo\/a \(which exceeds the memory budget/);
  assert.equal(
    reader.fleet().problems.find((problem) => problem.reason === "OverBudget")?.remedy,
    "Remove names from the DNSEndpoint, or raise the limits that the message names.",
  );
});

test("served hosts keep their last Services if new ones would exceed the budget by far", async () => {
  const { fleet, cluster, settle, answer, accepted, setHosts } = await openBudgetCluster();
  await setHosts("app", 50);
  const paths = times(100, (index) => ({
    path: `/${index}`,
    pathType: "Prefix",
    backend: { service: { name: `s${index}`, port: { number: 80 } } },
  }));
  const rules = times(50, (index) => ({ host: `app${index}.${zone}`, http: { paths } }));
  await settle(cluster().client.patch(ingressType, ref("app"), { type: "merge", body: { spec: { rules } } }));
  for (const isRestarted of [false, true]) {
    if (isRestarted) await settle((await fleet.restart("eu")).ready);
    assert.match((await accepted("app")).message, /^50 of 50 hosts are served, with their last Services: /);
    for (const isReady of [false, true]) {
      await settle(setBackendReady(cluster().client, "app", isReady));
      assert.deepEqual([answer("app49"), answer("app")], [isReady ? ["192.0.2.1"] : [], []]);
    }
  }
  await setHosts("app", 50);
  assert.equal((await accepted("app")).status, "True");
});

for (const [name, pathCount, hostCount, reported] of [
  ["new Services exceed the budget", 100, 50, /new Services exceed the memory budget/],
  ["Ingress is too complex", 1_001, 1, /until it is simplified/],
] as const)
  test(`hosts whose ${name} still follow their proxy`, async () => {
    const { fleet, cluster, settle, answer, setHosts } = await openBudgetCluster();
    const { client } = cluster();
    await settle(createBackend(client, "proxy"));
    const exposure = { spec: { externalIPs: ["192.0.2.1"], selector: { app: "proxy" } } };
    await settle(client.patch(serviceType, ref("proxy"), { type: "merge", body: exposure }));
    await setHosts("app", 50);
    const paths = ["app", ...times(pathCount, (index) => `s${index}`)].map((name) => ({
      path: `/${name}`,
      pathType: "Prefix",
      backend: { service: { name, port: { number: 80 } } },
    }));
    const rules = times(hostCount, (index) => ({ host: `app${index}.${zone}`, http: { paths } }));
    await settle(client.patch(ingressType, ref("app"), { type: "merge", body: { spec: { rules } } }));
    for (const isReady of [false, true]) {
      await settle(setBackendReady(client, "proxy", isReady));
      assert.deepEqual(answer("app0"), isReady ? ["192.0.2.1"] : []);
      const { status } = await fleet.complete(client.get<Gslb>(gslbType, ref("app")));
      assert.match(findCondition(status!.conditions, "ResolvedRefs")!.message, reported);
    }
  });

for (const [name, created] of [
  ["app", "before"],
  ["late", "during"],
] as const)
  test(`a host that was created ${created} an outage recovers with its proxy, although its Ingress became too complex`, async () => {
    const { fleet, cluster, settle, answer, createApp } = await openBudgetCluster();
    await settle(createBackend(cluster().client, "proxy"));
    const exposure = { spec: { externalIPs: ["192.0.2.1"], selector: { app: "proxy" } } };
    await settle(cluster().client.patch(serviceType, ref("proxy"), { type: "merge", body: exposure }));
    await settle(setBackendReady(cluster().client, "proxy", false));
    await settle(createApp("late"));
    const paths = times(1_001, (index) => ({
      path: `/${index}`,
      pathType: "Prefix",
      backend: { service: { name: `s${index}`, port: { number: 80 } } },
    }));
    const body = { spec: { rules: [{ host: `${name}.${zone}`, http: { paths } }] } };
    await settle(cluster().client.patch(ingressType, ref(name), { type: "merge", body }));
    await settle((await fleet.restart("eu")).ready);
    assert.deepEqual(answer(name), []);
    await settle(setBackendReady(cluster().client, "proxy", true));
    assert.deepEqual(answer(name), ["192.0.2.1"]);
  });

test("hosts whose Ingress is too complex follow a proxy that has a load balancer name", async () => {
  const { cluster, settle, answer } = await openBudgetCluster();
  const { client } = cluster();
  const patch = (type: ResourceType, name: string, body: object) =>
    settle(client.patch(type, ref(name), { type: "merge", body }));
  await settle(createBackend(client, "proxy"));
  await patch(serviceType, "proxy", { spec: { type: "LoadBalancer", selector: { app: "proxy" } } });
  await patch(gslbType, "app", {
    metadata: { annotations: { "k8gb.io/exposed-ip-addresses": "192.0.2.1" } },
  });
  const status = { loadBalancer: { ingress: [{ hostname: "lb.example.net" }] } };
  for (const [type, name] of [
    [serviceType, "proxy"],
    [ingressType, "app"],
  ] as [ResourceType, string][])
    await settle(
      client
        .get(type, ref(name))
        .then((object) => client.updateStatus(type, { ...object, status } as Service)),
    );
  const paths = times(1_001, (index) => ({
    path: `/${index}`,
    pathType: "Prefix",
    backend: { service: { name: `s${index}`, port: { number: 80 } } },
  }));
  await patch(ingressType, "app", { spec: { rules: [{ host: `app.${zone}`, http: { paths } }] } });
  for (const isReady of [false, true]) {
    await settle(setBackendReady(client, "proxy", isReady));
    assert.deepEqual(answer("app"), isReady ? ["192.0.2.1"] : []);
  }
  await patch(gslbType, "app", {
    metadata: { annotations: { "meridian/ignore-data-plane-status": "true" } },
  });
  await settle(setBackendReady(client, "proxy", false));
  assert.deepEqual(answer("app"), ["192.0.2.1"]);
});

test("a new health check is refused before a running one stops, also after its Ingress was recreated or a restart", async () => {
  const { fleet, cluster, settle, createApp, accepted, refused, setHosts } = await openBudgetCluster({
    MERIDIAN_BUDGET_NAMESPACE_MIB: "2",
    MERIDIAN_HEALTH_CHECK_NETWORKS: "192.0.2.0/24",
  });
  const annotate = (name: string, annotations: object) =>
    settle(
      cluster().client.patch(gslbType, ref(name), { type: "merge", body: { metadata: { annotations } } }),
    );
  const addresses = times(4, (index) => `192.0.2.${index + 1}`).join();
  await settle(createApp("newer"));
  for (const name of ["app", "newer"]) {
    await setHosts(name, 64);
    await annotate(name, { "k8gb.io/exposed-ip-addresses": addresses });
  }
  await annotate("newer", { "meridian/health-check": "http" });
  assert.deepEqual(refused(), []);
  await annotate("app", { "meridian/health-check": "http" });
  const { client } = cluster();
  const { spec } = await fleet.complete(client.get(ingressType, ref("newer")));
  await settle(client.delete(ingressType, ref("newer")));
  await settle(
    client.create(ingressType, {
      apiVersion: "networking.k8s.io/v1",
      kind: "Ingress",
      metadata: ref("newer"),
      spec: spec!,
    }),
  );
  for (const isRestarted of [false, true]) {
    if (isRestarted) await settle((await fleet.restart("eu")).ready);
    assert.match((await accepted("app")).message, /^65 of 65 hosts are served, without health checks: /);
    assert.equal((await accepted("newer")).status, "True");
  }
  await annotate("newer", { "meridian/health-check": null });
  assert.deepEqual(refused(), []);
});

test("served hosts are not checked if their health check would exceed the budget by far", async () => {
  const { fleet, cluster, settle, answer, accepted, setHosts } = await openBudgetCluster({
    MERIDIAN_BUDGET_NAMESPACE_MIB: "2",
    MERIDIAN_HEALTH_CHECK_NETWORKS: "192.0.2.0/24",
  });
  const annotate = (annotations: object) =>
    settle(
      cluster().client.patch(gslbType, ref("app"), { type: "merge", body: { metadata: { annotations } } }),
    );
  await setHosts("app", 29);
  await annotate({ "k8gb.io/exposed-ip-addresses": times(50, (index) => `192.0.2.${index + 1}`).join() });
  await annotate({ "meridian/health-check": "http" });
  for (const isRestarted of [false, true]) {
    if (isRestarted) await settle((await fleet.restart("eu")).ready);
    assert.match((await accepted("app")).message, /^30 of 30 hosts are served, without health checks: /);
    assert.deepEqual([answer("app28").length, cluster().operator.readings.probes!.finished.failed], [50, 0]);
  }
  await annotate({ "meridian/health-check": null });
  assert.equal((await accepted("app")).status, "True");
});
