import assert from "node:assert/strict";
import { test } from "node:test";
import { DnsClient } from "@meridian/dns";
import {
  customResourceDefinitions,
  gslbType,
  zoneDelegationType,
  type Diagnosis,
  type OperatorReplica,
} from "@meridian/gslb";
import { moveText, percent } from "@meridian/gslb/diagnosis";
import { configMapType, customResourceDefinitionType, seriesEventType } from "@meridian/kube";
import { zone } from "../testdata/drain-fleet.ts";
import { app, main, openReaderFleet, reasons, states, type ReaderFleet } from "../testdata/reader-fleet.ts";
import { hostsInNamespace } from "./hosts-command.ts";
import { statusText } from "./status-text.ts";

/** The entries since a time, as `cause cluster: from>to hosts`. */
function changes(view: Diagnosis, since: number, host?: string): readonly string[] {
  return view.history({ since, host }).entries.map(({ cause, cluster = "", moves }) => {
    const texts = moves.map(
      ({ from, to, hosts }) => `${from.join("+")}>${to.join("+")} ${hosts.join().replaceAll(`.${zone}`, "")}`,
    );
    return `${`${cause} ${cluster}`.trim()}: ${texts.sort().join(", ")}`;
  });
}

async function deleteGslb({ fleet, all }: ReaderFleet, name: string): Promise<void> {
  await fleet.complete(
    Promise.all(all.map(({ client }) => client.delete(gslbType, { namespace: "demo", name }))),
  );
}

async function annotate(
  { fleet }: ReaderFleet,
  [tag, name]: readonly [string, string],
  annotations: Record<string, string | null>,
): Promise<void> {
  const patch = { type: "merge", body: { metadata: { annotations } } } as const;
  await fleet.complete(fleet.clusters.get(tag)!.client.patch(gslbType, { namespace: "demo", name }, patch));
}

for (const kind of ["keyed", "keyless"] as const)
  test(`each cause is one entry, which both clusters report and a restart keeps (${kind})`, async () => {
    const { fleet, read } = await openReaderFleet({ eu: kind, us: kind });
    const since = fleet.now;
    const steps = [
      () => fleet.setReady("eu", "main", false),
      () => fleet.setReady("eu", "main", true),
      () => fleet.drain("eu", { cluster: "eu", reason: "kernel" }),
      () => fleet.undrain("eu", { cluster: "eu" }),
    ];
    for (const step of steps) {
      await step();
      await fleet.pass(3_000);
    }
    const expected = [
      "Unhealthy eu: eu>us main",
      "Healthy eu: us>eu main",
      "Drained eu: eu+us>us app, eu>us main",
      "Undrained eu: us>eu main, us>eu+us app",
    ];
    const view = await read();
    assert.deepEqual(changes(view, since), expected);
    assert.deepEqual(changes(view, since, app), ["Drained eu: eu+us>us app", "Undrained eu: us>eu+us app"]);
    const { entries } = view.history({ since });
    assert.deepEqual(
      entries.map(({ reports }) => reports.length),
      [2, 2, 2, 2],
    );
    assert.deepEqual(
      entries.map(({ shares }) => shares["eu"] ?? 0),
      [0.25, 0.75, 0, 0.75],
    );
    assert.deepEqual([entries[2]!.text, entries[2]!.note], ["eu was drained by admin", "kernel"]);

    await fleet.stop("eu");
    await fleet.start("eu");
    await fleet.pass(20_000);
    assert.deepEqual(changes(await read(), since), expected);
  });

test("an outage that moves many hosts is one entry and few writes, and names every host", async () => {
  const { fleet, read, all } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  for (let index = 0; index < 60; index += 1)
    for (const tag of ["eu", "us"]) await fleet.addHost(tag, `h${index}`);
  await fleet.pass(150_000);
  const since = fleet.now;
  const versions = new Set<string | undefined>();
  fleet.kill("eu");
  for (let step = 0; step < 100; step += 1) {
    await fleet.pass(200);
    const object = await fleet.complete(
      all[1]!.client.get(configMapType, { namespace: "k8gb", name: "meridian-history" }),
    );
    versions.add(object.metadata.resourceVersion);
  }
  assert.ok(versions.size <= 3, `${versions.size - 1} writes`);
  const view = await read();
  const [entry, ...others] = view.history({ since, listsAllHosts: true }).entries;
  assert.deepEqual(
    [entry!.text, entry!.moves.map(({ hosts }) => hosts.length), others],
    ["eu became unreachable", [61, 1], []],
  );
  assert.deepEqual(changes(view, since, `h59.${zone}`), ["Unreachable eu: eu+us>us h59"]);
  const lost = view.fleet().problems.find(({ reason }) => reason === "PeerUnreachable")!;
  assert.ok(Math.abs(Date.parse(lost.since!) - since) < 10_000, lost.since);
  assert.match(view.fleet().summary, /hosts; eu is unreachable; 1 problem\.$/);
});

test("answers change before the record does, and as fast while it cannot be stored", async () => {
  const { fleet, read, all } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  const ref = { namespace: "k8gb", name: "meridian-history" };
  const versions = (): Promise<unknown> =>
    fleet.complete(
      Promise.all(
        all.map(async ({ client }) => (await client.get(configMapType, ref)).metadata.resourceVersion),
      ),
    );
  const moveTo = async (tag: string): Promise<void> => {
    const before = await versions();
    await fleet.setReady("eu", "main", tag === "eu");
    await fleet.pass(100);
    assert.deepEqual([fleet.answers("main"), await versions()], [[tag], before]);
    await fleet.pass(20_000);
  };
  const since = fleet.now;
  await moveTo("us");
  const patch = { type: "merge", body: { immutable: true } } as const;
  for (const { client } of all) await fleet.complete(client.patch(configMapType, ref, patch));
  await moveTo("eu");
  await moveTo("us");
  assert.deepEqual(changes(await read(), since), ["Unhealthy eu: eu>us main"]);

  for (const { client } of all) await fleet.complete(client.delete(configMapType, ref));
  await fleet.pass(40_000);
  assert.deepEqual(changes(await read(), since), [
    "Unhealthy eu: eu>us main",
    "Healthy eu: us>eu main",
    "Unhealthy eu: eu>us main",
  ]);
});

test("a new leader keeps the record, and adds what the old one never wrote", async () => {
  const { fleet, read, all } = await openReaderFleet({ eu: "keyed", us: "keyed", eu2: "replica" });
  const since = fleet.now;
  await fleet.setReady("us", "app", false);
  await fleet.pass(5_000);
  const eu = all.slice(0, 1);
  await fleet.setReady("us", "app", true);
  await fleet.pass(5_000);
  await fleet.complete((fleet.clusters.get("eu")!.operator as OperatorReplica).resign());
  await fleet.setReady("us", "app", false);
  await fleet.pass(40_000);
  assert.deepEqual(changes(await read(eu), since), [
    "Unhealthy us: eu+us>eu app",
    "Healthy us: eu>eu+us app",
    "Unhealthy us: eu+us>eu app",
  ]);
});

test("a removed host is an event, a metric and a problem, until it returns or an hour has passed", async () => {
  const readerFleet = await openReaderFleet({ eu: "keyed", us: "keyed" });
  const { fleet, read, all } = readerFleet;
  await deleteGslb(readerFleet, "app");
  await fleet.pass(5_000);
  const view = await read();
  assert.deepEqual(
    view.fleet().removed?.map(({ hosts }) => hosts),
    [[app]],
  );
  assert.match(view.fleet().summary, /1 host was recently removed; 1 problem/);
  assert.match((await fleet.complete(view.host(app))).reason, /it was removed at /);
  const { items } = await fleet.complete(
    all[0]!.client.list(seriesEventType, { fieldSelector: "reason=HostRemoved" }),
  );
  assert.deepEqual(
    items.map(({ note }) => note),
    [`eu has stopped serving 1 host: ${app}`],
  );
  const metric = () =>
    fleet.registries.get("eu")!.getSingleMetricAsString("meridian_host_removed_timestamp_seconds");
  await fleet.stop("eu");
  await fleet.start("eu");
  await fleet.pass(5_000);
  assert.match(await metric(), /host="app\./);

  for (const tag of ["eu", "us"]) fleet.skewClock(tag, 3_700_000);
  assert.doesNotMatch(await metric(), /host="app\./);
});

test("a host that is deleted while no operator runs is reported as removed", async () => {
  const { fleet, read, all } = await openReaderFleet({ eu: "keyed", us: "static" });
  await fleet.complete(fleet.clusters.get("eu")!.operator.stop());
  await fleet.complete(all[0]!.client.delete(gslbType, { namespace: "demo", name: "main" }));
  await fleet.pass(2_000);
  await fleet.restart("eu");
  await fleet.pass(10_000);
  assert.deepEqual(
    (await read(all.slice(0, 1))).fleet().removed?.map(({ hosts }) => hosts),
    [[main]],
  );
});

test("a Gslb that is deleted in one cluster removes no host", async () => {
  const { fleet, read, all } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  const since = fleet.now;
  await fleet.complete(all[0]!.client.delete(gslbType, { namespace: "demo", name: "main" }));
  await fleet.pass(40_000);
  assert.deepEqual(changes(await read(), since), ["GslbDeleted eu: eu>us main"]);
});

test("clients' queries are counted by the cluster that they lead to, and peers' are not", async () => {
  const { fleet, read, runtime } = await openReaderFleet({ eu: "keyless", us: "keyless" });
  const client = new DnsClient(runtime);
  const servers = [{ address: "10.0.0.2", port: 53 }];
  for (const [name, count] of [
    [main, 30],
    [app, 100],
    [`localtargets-${app}`, 9],
    [`none.${zone}`, 5],
  ] as const)
    for (let index = 0; index < count; index += 1) {
      await fleet.complete(client.query({ name, type: "A", servers, deadlineMs: 1_000 }));
      await fleet.pass(100);
    }
  await fleet.pass(130_000);
  const { traffic } = (await read()).history();
  const sum = (valueOf: (minute: (typeof traffic)[number]) => number = ({ queries }) => queries) =>
    traffic.reduce((total, each) => total + valueOf(each), 0);
  const [eu = 0, us = 0] = ["eu", "us"].map((tag) => sum(({ answers }) => answers[tag] ?? 0));
  assert.deepEqual([sum(), eu + us], [135, 130]);
  assert.ok(us > 35 && us < 65, `${us} of 100 round robin answers led to us`);
});

test("a drained cluster that gets traffic is a problem, and the preview foresees it", async () => {
  const { fleet, read } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  assert.equal((await read()).preview({ action: "drain", cluster: "eu" }).stranded, undefined);
  await fleet.drain("eu", { cluster: "eu" });
  await fleet.pass(3_000);
  const view = await read();
  assert.deepEqual(
    [reasons(view), view.preview({ action: "drain", cluster: "us" }).stranded],
    [[], [app, main]],
  );
  assert.equal(view.fleet().drains[0]!.by, "admin");
  await fleet.drain("us", { cluster: "us" });
  await fleet.pass(3_000);
  assert.deepEqual(reasons(await read()), ["DrainedClusterServing eu", "DrainedClusterServing us"]);
});

for (const name of ["dnsendpoints.externaldns.k8s.io", "zonedelegations.k8gb.io"])
  test(`the missing CRD ${name} is named, and the operator recovers when it returns`, async () => {
    const { fleet, read, watch, all } = await openReaderFleet({ eu: "keyed", us: "keyed" });
    const { client } = all[0]!;
    const live = await watch();
    await fleet.complete(client.delete(customResourceDefinitionType, { name }));
    await fleet.pass(20_000);
    await fleet.setReady("eu", "main", false);
    await fleet.pass(90_000);
    assert.deepEqual(fleet.answers("main"), ["us"]);
    for (const view of [await read(), live]) {
      assert.deepEqual(states(view), ["eu stale", "us reachable"]);
      const [problem, ...others] = view.fleet().problems;
      assert.deepEqual([problem!.message, others], [`eu has stale data: the CRD ${name} is missing`, []]);
      assert.ok(problem!.since);
    }
    assert.ok(
      (await fleet.registries.get("eu")!.metrics()).includes(
        `meridian_operator_missing_crd{crd="${name}"} 1`,
      ),
    );

    await fleet.complete(
      client.create(
        customResourceDefinitionType,
        customResourceDefinitions.find(({ metadata }) => metadata.name === name)!,
      ),
    );
    await fleet.setReady("eu", "main", true);
    await fleet.pass(60_000);
    for (const view of [await read(), live])
      assert.equal(view.fleet().summary, "2 clusters serve 2 hosts; no problems.");
    assert.equal((await fleet.complete(client.list(zoneDelegationType))).items.length, 1);
  });

test("draining the last cluster is the cause of the others' return", async () => {
  const { fleet, read } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  await fleet.drain("eu", { cluster: "eu" });
  await fleet.pass(3_000);
  const since = fleet.now;
  await fleet.drain("us", { cluster: "us" });
  await fleet.pass(3_000);
  await fleet.undrain("eu", { cluster: "eu" });
  await fleet.pass(3_000);
  assert.deepEqual(changes(await read(), since, app), [
    "Drained us: us>eu+us app",
    "Undrained eu: eu+us>eu app",
  ]);
});

test("a grace period is not recorded as a change of health", async () => {
  const { fleet, read, all } = await openReaderFleet(
    { eu: "keyed", us: "keyed" },
    { "meridian/deletion-grace": "5m" },
  );
  const since = fleet.now;
  for (const { client } of all) {
    await fleet.complete(client.delete(gslbType, { namespace: "demo", name: "main" }));
    await fleet.pass(60_000);
  }
  await fleet.pass(200_000);
  assert.deepEqual(changes(await read(), since), [
    "DeletionGrace eu: eu>us main",
    "DeletionGrace us: us>us main",
    "GraceServing eu: us>eu main",
    "GraceEnded eu: eu>us main",
  ]);
});

test("a host that has returned is not listed as removed while the data is stale", async () => {
  const world = await openReaderFleet({ eu: "keyed", us: "keyed" });
  const { fleet, read, all } = world;
  for (const step of [() => fleet.addHost("eu", "solo"), () => fleet.addHost("us", "solo")]) await step();
  await fleet.pass(3_000);
  const stored = await fleet.complete(all[0]!.client.get(gslbType, { namespace: "demo", name: "solo" }));
  await deleteGslb(world, "solo");
  await fleet.pass(5_000);
  assert.equal((await read()).fleet().removed?.length, 1);
  const metadata = { namespace: "demo", name: "solo", annotations: stored.metadata.annotations ?? {} };
  await fleet.complete(all[0]!.client.create(gslbType, { ...stored, metadata }));
  await fleet.pass(5_000);
  for (const { client } of all)
    await fleet.complete(
      client.delete(customResourceDefinitionType, { name: "dnsendpoints.externaldns.k8s.io" }),
    );
  await fleet.pass(5_000);
  assert.equal((await read()).fleet().removed, undefined);
});

test("a host that is split three ways counts once, and the history has each cluster's move and the mean shares", async () => {
  const { fleet, read } = await openReaderFleet({ eu: "keyed", us: "keyed", za: "keyed" });
  await fleet.pass(20_000);
  const since = fleet.now;
  for (const primaryGeoTag of ["us", "za"]) {
    const patch = { type: "merge", body: { spec: { strategy: { primaryGeoTag } } } } as const;
    await fleet.complete(
      fleet.clusters.get(primaryGeoTag)!.client.patch(gslbType, { namespace: "demo", name: "main" }, patch),
    );
  }
  await fleet.pass(40_000);
  const view = await read();
  const { problems, clusters } = view.fleet();
  const { hosts, hostCount } = problems.find(({ reason }) => reason === "AnswersDiffer")!;
  assert.deepEqual([hosts, hostCount], [[main], 1]);
  const [entry, ...others] = view.history({ since }).entries;
  assert.deepEqual(
    [entry!.note?.split("; ").sort(), entry!.moves.map((move) => moveText(move, entry!)).sort(), others],
    [
      ["primaryGeoTag: eu → us", "primaryGeoTag: eu → za"],
      ["eu → us (DNS in us)", "eu → za (DNS in za)"],
      [],
    ],
  );
  assert.deepEqual(
    clusters.map(({ name }) => percent(entry!.shares[name]!)),
    ["33%", "33%", "33%"],
  );

  // The last record of a lost cluster no longer counts.
  fleet.kill("za");
  await fleet.pass(15_000);
  assert.deepEqual((await read()).history({ since }).entries.at(-1)!.shares, { eu: 0.5, us: 0.5 });
});

test("a cluster that was down does not repeat the drains that the others have recorded", async () => {
  const { fleet, read } = await openReaderFleet({ eu: "keyed", us: "keyed", za: "keyed" });
  const since = fleet.now;
  for (const step of [
    () => fleet.drain("us", { cluster: "us" }),
    () => fleet.undrain("us", { cluster: "us" }),
  ]) {
    fleet.kill("za");
    await fleet.pass(10_000);
    await step();
    await fleet.pass(60_000);
    await fleet.start("za");
    await fleet.pass(40_000);
  }
  const drains = (await read()).history({ since }).entries.filter(({ cause }) => /drained/i.test(cause));
  assert.deepEqual(
    drains.map(({ cause, reports }) => `${cause} ${reports.length}`),
    ["Drained 3", "Undrained 3"],
  );
});

test("a host's history has only its own settings, in whichever order the clusters get them", async () => {
  const world = await openReaderFleet({ eu: "keyed", us: "keyed" });
  const { fleet, read } = world;
  const since = fleet.now;
  for (const target of [
    ["eu", "app"],
    ["eu", "main"],
    ["us", "main"],
    ["us", "app"],
  ] as const) {
    await annotate(world, target, { "meridian/slow-start": target[1] === "app" ? "5s" : "7s" });
    await fleet.pass(2_000);
  }
  await fleet.pass(20_000);
  const view = await read();
  const notes = (host?: string) => view.history({ since, host }).entries.map(({ note }) => note);
  const [ofApp, ofMain] = ["5s", "7s"].map((value) => `meridian/slow-start: unset → ${value}`);
  assert.deepEqual([notes(app), notes(main), notes()], [[ofApp], [ofMain], [ofApp, ofMain]]);
});

test("a keyed peer that excludes itself first is a policy change, not a change of health", async () => {
  const world = await openReaderFleet({ eu: "keyed", us: "keyed" });
  const { fleet, read } = world;
  const since = fleet.now;
  for (const value of ["eu", null]) {
    await annotate(world, ["us", "app"], { "meridian/only-clusters": value });
    await fleet.pass(60_000);
  }
  assert.deepEqual(changes(await read(), since), [
    "PolicyChanged: eu+us>eu app",
    "PolicyChanged: eu>eu+us app",
  ]);
});

test("an excluded cluster is no fault in a host's chain", async () => {
  const world = await openReaderFleet({ eu: "keyed", us: "keyed", za: "keyed" });
  const stepsWith = async (only: string): Promise<readonly string[]> => {
    for (const tag of ["eu", "us", "za"])
      await annotate(world, [tag, "app"], { "meridian/only-clusters": only });
    await world.fleet.pass(20_000);
    const { clusters } = await world.fleet.complete((await world.read()).host(app));
    return clusters.flatMap(({ cluster, chain }) =>
      chain
        .filter(({ stage, state }) => stage === "peers" || state !== "ok")
        .map(({ state, text }) => `${cluster} ${state}: ${text}`),
    );
  };
  assert.deepEqual(await stepsWith("us,za"), [
    "eu idle: 192.0.2.1 (excluded)",
    "eu ok: 2 of 2 peers with healthy targets",
    "us ok: 1 of 1 peer with healthy targets",
    "za ok: 1 of 1 peer with healthy targets",
  ]);
  assert.equal((await stepsWith("eu"))[0], "eu idle: no eligible peers");
});

test("status prints a cluster's outage as the one problem that it counts", async () => {
  const { fleet, read } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  fleet.kill("us");
  await fleet.pass(90_000);
  const text = statusText((await read()).fleet(), undefined).join("\n");
  assert.match(text, /; 1 problem\.$/m);
  assert.equal(text.match(/^(error|warning): /gm)?.length, 1, text);
  assert.match(text, /^error: .*\(PeerUnreachable\)\n(  .*\n)*  also: .*\(ClusterUnreadable\)\n    fix: /m);
});

test("the hosts of a namespace include one in its grace period", async () => {
  const world = await openReaderFleet({ eu: "keyed", us: "keyed" }, { "meridian/deletion-grace": "5m" });
  await deleteGslb(world, "main");
  await world.fleet.pass(10_000);
  const view = await world.read();
  assert.deepEqual(
    ["demo", "other"].map((namespace) => [...hostsInNamespace(view, namespace)!].sort()),
    [[app, main], []],
  );
});

test("during a partition, the shares in the history include both sides", async () => {
  const { fleet, read } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  await fleet.pass(20_000);
  const since = fleet.now;
  fleet.simulation.partition("eu", "us");
  await fleet.pass(30_000);
  assert.deepEqual((await read()).history({ since }).entries.at(-1)!.shares, { eu: 0.5, us: 0.5 });
});
