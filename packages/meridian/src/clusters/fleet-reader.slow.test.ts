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
  type KubeObject,
  type ResourceType,
} from "@meridian/kube";
import { explanationText } from "../diagnosis/explanation-text.ts";
import { readHostReport } from "../diagnosis/host-report.ts";
import { statusText } from "../diagnosis/status-text.ts";
import { checkedPreview } from "../drain/dry-run.ts";
import { realFleet } from "../drain/open-drain-fleet.ts";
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
  /** An API server without an operator. It responds with 500 to the paths that `isBroken` selects. */
  const bareServer = async (
    at: number,
    isBroken = (_path: string): boolean => false,
  ): Promise<ReturnType<typeof source>> => {
    const address = `10.0.0.${at}`;
    const node = fleet.simulation.node({ name: address, addresses: [address] }).runtime;
    const storage = await openMemoryStorage(node, { persistent: false });
    const { handler: serve, ready } = createApiServer(node, {
      storage,
      tokens: [{ token: "token", username: "admin", groups: ["system:masters"] }],
    });
    const handler: typeof serve = async (request) =>
      isBroken(request.target) ? { status: 500, headers: {}, body: new Uint8Array() } : serve(request);
    await node.network.serveHttp({ address, port: 6443, handler, bodyBytesMax: requestBodyBytesMax });
    await ready;
    return source(`bare-${at}`, at);
  };
  return { fleet, runtime, source, all, read, watch, bareServer };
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

test("copes with k8gb, missing CRDs, partial RBAC, duplicate contexts and unreachable clusters", async () => {
  const { fleet, runtime, source, all, read, watch, bareServer } = await open({
    eu: "keyless",
    us: "keyless",
  });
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
    const unreconciled = await readFleet(runtime, [{ name: "new", client }]);
    assert.deepEqual(
      [reasons(unreconciled), unreconciled.fleet().clusters[0]?.detail],
      [["NoOperator new"], "none"],
    );
    assert.match(
      (await unreconciled.host(app)).clusters[0]!.problem!,
      /: demo\/app \(no operator has reconciled it\)$/,
    );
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
  // The other address belongs to the only cluster that was not read, or else to none that is known.
  assert.deepEqual(rowOf(await read([k8gb]), app).shares, { za: 0.5 });
  assert.deepEqual(rowOf(await read([k8gb, { ...source("gone", 9), geoTag: "eu" }]), app).shares, {
    za: 0.5,
    eu: 0.5,
  });
  const twin = await fleet.complete(bareServer(8));
  await fleet.complete(installK8gb(twin));
  assert.deepEqual(reasons(await read([k8gb, source("again", 7), twin])), ["DuplicateGeoTag za (bare-8)"]);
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
  assert.deepEqual(states(mixed), ["eu reachable", "us unread", "za reachable"]);
  assert.deepEqual(
    mixed
      .fleet()
      .unmatchedContexts?.map(({ name, state }) => `${name} ${state}`)
      .sort(),
    ["gone failed", "typo failed"],
  );
  assert.match(mixed.fleet().summary, /^3 clusters serve /);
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
  assert.equal(partial.fleet().clusters[0]?.detail, "full");
  const leases = { ...rbac, metadata: { namespace: "k8gb", name: "tenant" } };
  const leaseRules = [{ apiGroups: ["coordination.k8s.io"], resources: ["leases"], verbs: ["get"] }];
  await fleet.complete(all[0]!.client.create(roleType, { ...leases, kind: "Role", rules: leaseRules }));
  await fleet.complete(
    all[0]!.client.create(roleBindingType, { ...leases, kind: "RoleBinding", ...binding }),
  );
  await fleet.pass(1000);
  assert.match((await read(tenant)).fleet().problems[0]!.message, /list configmaps$/);
  const unwatched = await watch(tenant);
  await fleet.pass(1000);
  assert.deepEqual([states(unwatched)[0], rowOf(unwatched, main).stale], ["eu stale", true]);

  const metadata = { namespace: "k8gb", name: "meridian-operator" };
  const spec = { holderIdentity: "us", leaseDurationSeconds: 15, renewTime: formatMicroTime(0) };
  await fleet.complete(
    all[1]!.client.create(leaseType, { apiVersion: "coordination.k8s.io/v1", kind: "Lease", metadata, spec }),
  );
  assert.deepEqual(reasons(await read()), [], "a Lease that the operator does not use");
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

test("tells a dead operator from a blocked port, and shows what it can of a cluster with server errors", async (t) => {
  const { fleet, runtime, source, all, read, watch, bareServer } = await open({ eu: "keyed", us: "keyed" });
  const [eu, us] = [all[0]!, all[1]!];
  const embedded = (host: string) => ({
    apiVersion: "k8gb.io/v1beta1",
    kind: "Gslb",
    metadata: {
      namespace: "demo",
      name: "wild",
      annotations: { "k8gb.io/exposed-ip-addresses": "192.0.2.2" },
    },
    spec: {
      strategy: { type: "roundRobin" },
      ingress: {
        rules: [
          {
            host,
            http: {
              paths: [
                {
                  pathType: "Prefix",
                  path: "/",
                  backend: { service: { name: "app", port: { number: 80 } } },
                },
              ],
            },
          },
        ],
      },
    },
  });
  // Only us serves a second zone, which is below the first.
  fleet.kill("us");
  await fleet.start("us", { DNS_ZONES: `example.com:${zone}:30;example.com:sub.${zone}:30` });
  await fleet.complete(us.client.create(gslbType, embedded(`*.${zone}`)));
  await fleet.pass(5000);
  const explained = async (sources: readonly (typeof eu)[], host: string): Promise<string> => {
    const clusters = sources.map((each) => ({ ...each, namespace: undefined }));
    const report = readHostReport(
      runtime,
      { clusters, [Symbol.asyncDispose]: async () => {} },
      {
        host,
        query: async (server) => [{ type: "A", said: `from ${server?.address}`, addresses: [] }],
      },
    );
    return explanationText(await fleet.complete(report), { now: fleet.now, verbose: false }).join("\n");
  };

  await t.test("a context that is down is one row, and its match is marked as a guess", async () => {
    const down = source("arn:aws:eks:eu-west-1:1:cluster/prod-us", 9);
    const view = await read([eu, down]);
    assert.deepEqual(states(view), ["eu reachable", "us failed"]);
    const { contexts, presumedContext } = view.fleet().clusters[1]!;
    assert.deepEqual([contexts, presumedContext], [[], down.name]);
    assert.match(view.fleet().problems[0]!.message, /^context arn:\S+ cannot be read/);
    assert.match(
      await explained([eu, down], app),
      /\ncluster us\n +answer +A from 10\.0\.0\.2\n +failed +context arn:\S+ \(presumably this cluster\): /,
    );
    const two = await read([eu, source("a", 9), source("b", 10)]);
    assert.match(
      statusText(two.fleet(), undefined).join("\n"),
      /^2 clusters serve [^]*\ncluster\/us +unread .*\ncontext\/a +failed .*\ncontext\/b +failed /,
    );
    const expired = {
      name: "old",
      client: new KubeClient(runtime, { origin: eu.client.origin, token: "expired" }),
    };
    assert.deepEqual(states(await read([eu, expired])), ["eu reachable", "us unread"]);
  });

  await t.test("a wildcard covers the names that it covers in DNS", async () => {
    const view = await read();
    assert.deepEqual(
      view
        .fleet()
        .clusters[1]?.zones.map((each) => each.zone)
        .sort(),
      [zone, `sub.${zone}`],
    );
    const hostOf = async (name: string): Promise<string> => (await fleet.complete(view.host(name))).host;
    assert.deepEqual(
      [
        await hostOf(`A.b.${zone}.`),
        await hostOf(`x.${app}`),
        await hostOf(zone),
        await hostOf(`x.sub.${zone}`),
      ],
      [`*.${zone}`, `x.${app}`, zone, `x.sub.${zone}`],
    );
    assert.match(await explained(all, `x.${zone}`), /^x\.\S+ \(wildcard \*\.\S+\) is answered from us/);
    assert.match(
      await explained(all, "app.example.org"),
      /not in a zone that the cluster serves \(cloud\.example\.com\)/,
    );
  });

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
    await fleet.complete(copyAll(configMapType, "k8gb").then(() => copyAll(dnsEndpointType)));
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

  await t.test(
    "drain skips a context that does not respond, and refuses two clusters with one geo tag",
    async () => {
      const stores = (...sources: (typeof eu)[]) =>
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

  await t.test("those of an operator that renews its Lease do", async () => {
    await renew();
    const reading = readFleet(runtime, [copy, us]);
    await fleet.pass(2000);
    await renew();
    const once = await fleet.complete(reading);
    await fleet.pass(5000);
    for (const view of [once, live])
      assert.deepEqual(reasons(view).slice(0, 2), ["PeerUnreachable eu", "AnswersDiffer"]);
  });
});
