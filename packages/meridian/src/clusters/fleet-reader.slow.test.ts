import assert from "node:assert/strict";
import { test } from "node:test";
import { createApiServer, openMemoryStorage, requestBodyBytesMax } from "@meridian/apiserver";
import { KubeClient } from "@meridian/controller";
import {
  customResourceDefinitions,
  dnsEndpointType,
  FleetReader,
  gslbType,
  fleetStateName,
  legacyGslbType,
  readFleet,
  type ClusterSource,
  type FleetView,
  type Gslb,
} from "@meridian/gslb";
import type { DrainChange, FleetChange, HostRow } from "@meridian/gslb/diagnosis";
import {
  configMapType,
  formatMicroTime,
  leaseType,
  namespaceType,
  roleBindingType,
  roleType,
  seriesEventType,
} from "@meridian/kube";
import { checkedPreview } from "../drain/dry-run.ts";
import { installCrds } from "../playground/cluster/install-crds.ts";
import { DrainTestFleet, zone, type ClusterKind } from "../testdata/drain-fleet.ts";

const app = `app.${zone}`;
const main = `main.${zone}`;

/** A simulated fleet, and a user's machine. The Nth cluster has the address 10.0.0.N. */
async function open(kinds: Readonly<Record<string, ClusterKind>>, annotations: Record<string, string> = {}) {
  const fleet = await DrainTestFleet.open(kinds, annotations);
  const { runtime } = fleet.simulation.node({ name: "user", addresses: ["10.0.1.1"] });
  const source = (name: string, at: number, user?: string): ClusterSource & { client: KubeClient } => {
    const identity = user === undefined ? {} : { namespace: "demo", impersonate: { user } };
    return {
      name,
      client: new KubeClient(runtime, { origin: `http://10.0.0.${at}:6443`, token: "token", ...identity }),
    };
  };
  const all = Object.keys(kinds).map((tag, index) => source(`prod-${tag}`, index + 1));
  const read = (sources: readonly ClusterSource[] = all): Promise<FleetView> =>
    fleet.complete(readFleet(runtime, sources));
  const watch = async (sources: readonly ClusterSource[] = all): Promise<FleetReader> => {
    const reader = new FleetReader(runtime, sources);
    void reader.run(new AbortController().signal);
    await fleet.complete(reader.settled);
    return reader;
  };
  return { fleet, runtime, source, all, read, watch };
}

const rowOf = (view: FleetView, host: string): HostRow => view.rows().find((row) => row.host === host)!;
const reasons = (view: FleetView): string[] =>
  view.fleet().problems.map(({ reason, cluster }) => `${reason} ${cluster ?? ""}`.trim());
const states = (view: FleetView): string[] =>
  view.fleet().clusters.map(({ name, state }) => `${name} ${state}`);

test("the live reader follows a failover, a drain and a cluster's outage, and agrees with a fresh read", async () => {
  const { fleet, read, watch } = await open({ eu: "keyed", us: "keyed", za: "keyed" });
  await fleet.addHost("us", "solo");
  for (const tag of fleet.clusters.keys())
    await fleet.addHost(tag, "weighted", {
      strategy: { type: "roundRobin", weight: { eu: 6, us: 4, za: 0 } },
    });
  await fleet.pass(15_000);
  const reader = await watch();
  const rows = new Map(reader.rows().map((row) => [row.host, row]));
  const changes: FleetChange[] = [];
  reader.subscribe((change) => {
    changes.push(change);
    for (const row of change.rows) rows.set(row.host, row);
    for (const host of change.removed) rows.delete(host);
  });
  const settle = async (ms: number): Promise<void> => {
    await fleet.pass(ms);
    assert.deepEqual(rows, new Map((await read()).rows().map((row) => [row.host, row])));
  };

  assert.deepEqual(rowOf(reader, main), {
    host: main,
    state: "ok",
    strategy: "failover",
    roles: { eu: "serving", us: "standby", za: "standby" },
    shares: { eu: 1 },
  });
  assert.deepEqual(rowOf(reader, `weighted.${zone}`).shares, { eu: 0.6, us: 0.4 });
  assert.deepEqual(rowOf(reader, `solo.${zone}`).roles, { eu: "absent", us: "serving", za: "absent" });
  assert.deepEqual(
    reader.fleet().clusters.map(({ share }) => share),
    [0.4833, 0.4333, 0.0833],
  );
  assert.deepEqual(reader.fleet().clusters[0]?.zones, [{ zone, servers: ["10.0.0.1:53"] }]);
  assert.deepEqual(
    reader.fleet().links.map(({ state }) => state),
    Array(6).fill("up"),
  );
  await fleet.pass(60_000);
  assert.deepEqual(
    changes.flatMap((change) => [...change.rows, ...(change.fleet ? [change.fleet] : [])]),
    [],
  );

  await fleet.setReady("eu", "main", false);
  await settle(5000);
  assert.deepEqual(
    new Set(changes.flatMap((change) => change.rows.map(({ host }) => host))),
    new Set([main]),
  );
  assert.deepEqual([reader.rows()[0]?.host, reader.rows()[0]?.note], [main, "eu is unhealthy"]);
  const detail = await fleet.complete(reader.host("MAIN.cloud.example.com."));
  assert.equal(detail.answer, `${main} is answered from us and za: 192.0.2.2, 192.0.2.3`);
  assert.equal(detail.reason, "the primary eu has no healthy backend");
  assert.deepEqual(
    detail.groups.map(({ clusters }) => clusters),
    [["eu", "us", "za"]],
  );
  assert.deepEqual(
    detail.clusters[0]?.chain.map(({ state, text }) => `${state}: ${text}`),
    [
      "error: 0 ready endpoints in 1 Service",
      "error: unhealthy",
      "warning: 192.0.2.1 (withdrawn)",
      "ok: 2 of 2 peers with healthy targets",
      "ok: failover picks us and za",
      "ok: 192.0.2.2, 192.0.2.3",
    ],
  );
  const { entries } = await fleet.complete(reader.timeline(main));
  assert.match(
    entries.find(({ reason }) => reason === "ClustersChanged")!.message,
    /from us, za instead of eu/,
  );
  assert.deepEqual((await fleet.complete(reader.host("typo.example.com"))).knownHosts?.length, 4);

  await fleet.setReady("us", "solo", false);
  await fleet.setReady("eu", "main", true);
  await fleet.drain("us", { cluster: "eu", reason: "x".repeat(300) });
  await settle(5000);
  assert.match(
    reader.fleet().summary,
    /^2 of 3 clusters serve 3 hosts; 1 host is down; eu is drained; \d problems\.$/,
  );
  assert.deepEqual(reader.fleet().drains, [
    { cluster: "eu", reason: "x".repeat(200), source: "ConfigMap k8gb/meridian-drain-eu in cluster us" },
  ]);
  assert.equal(reasons(reader)[0], "NoHealthyCluster");
  assert.equal(rowOf(reader, app).state, "diverted");
  await fleet.undrain("us", { cluster: "eu" });
  await fleet.complete(
    fleet.clusters.get("us")!.client.delete(gslbType, { namespace: "demo", name: "solo" }),
  );
  await settle(60_000);
  assert.equal(reader.fleet().summary, "3 clusters serve 3 hosts; no problems.");

  fleet.kill("eu");
  await fleet.pass(20_000);
  assert.deepEqual(states(reader), ["eu stale", "us reachable", "za reachable"]);
  assert.deepEqual(reasons(reader), ["ClusterStale eu", "PeerUnreachable eu"]);
  assert.deepEqual(rowOf(reader, main).roles, { eu: "unreachable", us: "serving", za: "serving" });
  await fleet.start("eu");
  await settle(60_000);
  assert.equal(reader.fleet().summary, "3 clusters serve 3 hosts; no problems.");
});

test("a preview equals what the operators answer after the drain or undrain", async () => {
  const kinds = { eu: "keyed", us: "keyed", za: "keyed" } as const;
  const { fleet, watch } = await open(kinds, {
    "meridian/failover-order": "eu,za,us",
    "meridian/failback-delay": "1h",
  });
  await fleet.addHost("eu", "solo");
  const exposed = (addresses: string) => ({ annotations: { "k8gb.io/exposed-ip-addresses": addresses } });
  await fleet.addHost("eu", "dual", exposed("192.0.2.1,2001:db8::1"));
  await fleet.addHost("eu", "ipv4");
  for (const name of ["dual", "ipv4"]) await fleet.addHost("us", name, exposed("2001:db8::2"));
  await fleet.pass(15_000);
  const reader = await watch();
  const answered = (tag: string, host: string): string[] => {
    const sets = fleet.clusters.get(tag)!.authority.zone(zone)!.recordSetsOf(host);
    return sets.flatMap(({ data }) => data).sort();
  };
  const clustersOf = (addresses: readonly string[]): string[] =>
    [...new Set(addresses.map((address) => Object.keys(kinds)[Number(address.at(-1)) - 1]!))].sort();
  const seen = new Set<string>();
  const check = async (change: DrainChange): Promise<void> => {
    const { moves, stays, shares } = reader.preview(change);
    const hosts = reader.rows().map(({ host }) => host);
    const before = new Map(hosts.map((host) => [host, answered("eu", host)]));
    await (change.action === "drain"
      ? fleet.drain(change.cluster, change)
      : fleet.undrain(change.cluster, change));
    await fleet.pass(5000);
    for (const host of hosts)
      for (const tag of fleet.clusters.keys()) {
        const [from, to] = [before.get(host)!, answered(tag, host)];
        const move = moves.find((each) => each.hosts.includes(host));
        const actual = from.join() === to.join() ? undefined : [clustersOf(from), clustersOf(to)];
        assert.deepEqual(
          move && [move.from, move.to],
          actual,
          `${JSON.stringify(change)}: ${host} in ${tag}`,
        );
      }
    assert.deepEqual(
      shares.map(({ after }) => after),
      reader.fleet().clusters.map(({ share }) => share),
    );
    for (const { reason } of stays) seen.add(reason);
  };

  assert.deepEqual(reader.preview({ action: "drain", cluster: "EU" }).stays, [
    {
      reason: "LastResort",
      text: "eu keeps its A records, because the others have none",
      hosts: [`ipv4.${zone}`],
    },
    {
      reason: "LastResort",
      text: "eu keeps the traffic, because no other cluster is healthy and undrained",
      hosts: [`solo.${zone}`],
    },
  ]);
  await check({ action: "drain", cluster: "eu" });
  await check({ action: "drain", cluster: "za", hosts: [main] });
  await check({ action: "drain", cluster: "us" });
  await check({ action: "undrain", cluster: "us", hosts: [app] });
  await check({ action: "undrain", cluster: "za" });
  await check({ action: "undrain", cluster: "us" });
  // The failback delay is hidden behind the drain, and keeps the host where it is after the undrain.
  for (const ready of [false, true]) {
    await fleet.setReady("eu", "main", ready);
    await fleet.pass(5000);
  }
  await check({ action: "undrain", cluster: "eu" });
  assert.deepEqual([...seen].sort(), [
    "LastResort",
    "NotDrained",
    "NotInAnswer",
    "NotPreferred",
    "StillDrained",
  ]);
});

test("copes with k8gb, missing CRDs, partial RBAC, duplicate contexts, unreachable clusters and a dead operator", async () => {
  const { fleet, runtime, source, all, read, watch } = await open({ eu: "keyless", us: "keyless" });
  const bareServer = async (at: number): Promise<ReturnType<typeof source>> => {
    const address = `10.0.0.${at}`;
    const node = fleet.simulation.node({ name: address, addresses: [address] }).runtime;
    const storage = await openMemoryStorage(node, { persistent: false });
    const { handler, ready } = createApiServer(node, {
      storage,
      tokens: [{ token: "token", username: "admin", groups: ["system:masters"] }],
    });
    await node.network.serveHttp({ address, port: 6443, handler, bodyBytesMax: requestBodyBytesMax });
    await ready;
    return source(`bare-${at}`, at);
  };
  const k8gb = await fleet.complete(bareServer(7));
  const empty = await read([k8gb]);
  assert.deepEqual(reasons(empty), ["NotInstalled bare-7"]);

  async function installK8gb({ client }: typeof k8gb): Promise<void> {
    const crds = customResourceDefinitions.filter(({ spec }) => spec.group !== gslbType.group);
    await installCrds(runtime, client, crds);
    await client.create(namespaceType, { apiVersion: "v1", kind: "Namespace", metadata: { name: "demo" } });
    const metadata = { namespace: "demo", name: "app", labels: { "k8gb.absa.oss/dnstype": "local" } };
    const gslb = {
      apiVersion: "k8gb.absa.oss/v1beta1",
      kind: "Gslb",
      metadata,
      spec: { strategy: { type: "roundRobin" } },
    };
    const status = { geoTag: "za", healthyRecords: {}, serviceHealth: { [app]: "Healthy" } };
    const created: Gslb = await client.create(legacyGslbType, gslb);
    assert.deepEqual(reasons(await readFleet(runtime, [k8gb])), ["NoOperator bare-7"]);
    await client.updateStatus<Gslb>(legacyGslbType, { ...created, status });
    const endpoints = [
      { dnsName: `localtargets-${app}`, recordType: "A", targets: ["192.0.2.3"] },
      {
        dnsName: app,
        recordType: "A",
        targets: ["192.0.2.3", "192.0.2.1"],
        labels: { strategy: "roundRobin" },
      },
    ];
    const endpoint = {
      apiVersion: "externaldns.k8s.io/v1alpha1",
      kind: "DNSEndpoint",
      metadata,
      spec: { endpoints },
    };
    await client.create(dnsEndpointType, endpoint);
  }
  await fleet.complete(installK8gb(k8gb));
  const sources = [
    all[0]!,
    source("again", 1),
    k8gb,
    source("gone", 9),
    { name: "typo", client: new Error("no such context") },
  ];
  const startedMs = fleet.simulation.nowMs;
  const mixed = await read(sources);
  assert.ok(fleet.simulation.nowMs - startedMs < 6000);
  assert.deepEqual(states(mixed), [
    "eu reachable",
    "gone failed",
    "typo failed",
    "us unread",
    "za reachable",
  ]);
  assert.deepEqual(mixed.fleet().clusters[0]?.contexts, ["prod-eu", "again"]);
  assert.deepEqual(reasons(mixed), ["ClusterUnreadable gone", "ClusterUnreadable typo", "AnswersDiffer"]);
  const { groups } = await fleet.complete(mixed.host(app));
  assert.deepEqual(
    groups.map(({ clusters, picked }) => [clusters, picked]),
    [
      [["eu"], ["eu", "us"]],
      [["za"], ["eu", "za"]],
    ],
  );
  assert.equal((await read([k8gb])).preview({ action: "drain", cluster: "za" }).stays[0]?.reason, "Unknown");

  const refused = (view: FleetView, cluster: string) => () =>
    checkedPreview(view, { action: "drain", cluster }, fleet.now);
  assert.throws(refused(await read([all[0]!]), "us"), /would have no effect: .* without the key/);
  assert.throws(refused(mixed, "mars"), { code: "Usage" });
  assert.throws(refused(await read([source("gone", 9)]), "eu"), /gone cannot be read/);

  const tenant = [source("eu", 1, "tenant")];
  assert.deepEqual(states(await read(tenant)), ["eu failed"]);
  const rbac = {
    apiVersion: "rbac.authorization.k8s.io/v1",
    metadata: { namespace: "demo", name: "tenant" },
  };
  const apiGroup = "rbac.authorization.k8s.io";
  const rules = [{ apiGroups: ["k8gb.io", "externaldns.k8s.io"], resources: ["*"], verbs: ["list"] }];
  const binding = {
    roleRef: { apiGroup, kind: "Role", name: "tenant" },
    subjects: [{ apiGroup, kind: "User", name: "tenant" }],
  };
  await fleet.complete(all[0]!.client.create(roleType, { ...rbac, kind: "Role", rules }));
  await fleet.complete(all[0]!.client.create(roleBindingType, { ...rbac, kind: "RoleBinding", ...binding }));
  await fleet.pass(1000);
  const partial = await read(tenant);
  assert.deepEqual(reasons(partial), ["PartialAccess eu"]);
  assert.match(partial.fleet().problems[0]!.message, /list configmaps, get leases/);
  const detail = await fleet.complete(partial.host(main));
  assert.deepEqual(
    [detail.reason, detail.clusters[0]?.chain[0]?.text],
    ["eu is healthy and is the primary", "1 Service"],
  );
  assert.match((await fleet.complete(partial.timeline(main))).missing[0]!.reason, /Forbidden/);
  const unwatched = await watch(tenant);
  await fleet.pass(1000);
  assert.deepEqual([states(unwatched)[0], rowOf(unwatched, main).stale], ["eu stale", true]);

  // An operator whose clock is an hour behind renews its Lease for a while, and then dies.
  const { client } = all[1]!;
  const metadata = { namespace: "k8gb", name: "meridian-operator" };
  const renew = async (): Promise<void> => {
    const spec = {
      holderIdentity: "us",
      leaseDurationSeconds: 15,
      renewTime: formatMicroTime(fleet.now - 3_600_000),
    };
    const lease = { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata, spec };
    await fleet.complete(client.apply(leaseType, lease, { fieldManager: "test", force: true }));
    await fleet.pass(5000);
  };
  await renew();
  assert.deepEqual(reasons(await read()), [], "a Lease that the operator does not use");
  const state = await fleet.complete(client.get(configMapType, { ...metadata, name: fleetStateName }));
  const data = {
    ...state.data,
    "state.json": state.data!["state.json"]!.replace('"renewsLease":false', '"renewsLease":true'),
  };
  await fleet.complete(client.update(configMapType, { ...state, data }));
  const reader = await watch();
  for (let renewal = 0; renewal < 5; renewal += 1) await renew();
  assert.deepEqual(states(reader), ["eu reachable", "us reachable"]);
  await fleet.pass(25_000);
  for (const view of [reader, await read()])
    assert.deepEqual([states(view)[1], reasons(view)], ["us stale", ["OperatorDown us"]]);
});

test("reports a wrong key, an invalid Gslb and missing permissions, and knows who would miss a drain", async () => {
  const { fleet, source, all, read } = await open({ eu: "keyed", us: "miskeyed", za: "keyless" });
  await fleet.addHost("eu", "invalid", { strategy: { type: "failover", weight: { eu: 1 } } });
  const metadata = { namespace: "k8gb", name: "permissions" };
  await fleet.complete(
    all[2]!.client.create(seriesEventType, {
      apiVersion: "events.k8s.io/v1",
      kind: "Event",
      metadata,
      regarding: { kind: "ConfigMap", namespace: "k8gb", name: fleetStateName },
      eventTime: formatMicroTime(fleet.now),
      type: "Warning",
      action: "Start",
      reason: "MissingPermissions",
      note: "missing RBAC permissions: list services, update configmaps",
      reportingController: "meridian",
      reportingInstance: "za",
    }),
  );
  await fleet.pass(5000);
  const before = await read();
  for (const expected of ["NoRecords", "InvalidSpec eu", "PeerKeyMismatch us", "PeerKeyMismatch eu"])
    assert.ok(reasons(before).includes(expected), `${expected} in ${reasons(before).join()}`);
  assert.ok(!reasons(before).some((reason) => /NoHealthyCluster|MissingPermissions/.test(reason)));

  const withoutUs = await read([all[0]!, { ...source("us", 9), geoTag: "us" }, all[2]!]);
  const { warnings } = withoutUs.preview({ action: "drain", cluster: "us" });
  assert.equal(warnings[0], "za would not follow without the peer key, because us cannot pass the drain on");

  await fleet.complete(all[2]!.client.delete(configMapType, { ...metadata, name: fleetStateName }));
  const [za] = (await read([all[2]!])).clusters();
  assert.deepEqual(za?.missingPermissions, ["list services", "update configmaps"]);
});
