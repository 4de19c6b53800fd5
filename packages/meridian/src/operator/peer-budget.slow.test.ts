import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMessage } from "@meridian/dns";
import { gslbType, readFleet, zoneDelegationType, type Gslb } from "@meridian/gslb";
import { eventType, findCondition, ingressType } from "@meridian/kube";
import {
  createBackend,
  createGslb,
  createIngress,
  createStaticRecords,
  numberedRecords,
} from "../testdata/demo-objects.ts";
import { DrainTestFleet, zone, type ClusterKind } from "../testdata/drain-fleet.ts";

const labels = (name: string, count: number) =>
  Array.from({ length: count }, (_, index) => `${name}${index}`);

/** eu has room for about 145 hosts that only us declares, or 50 of its own. */
async function open(
  kinds: Record<string, ClusterKind> = {},
  budget: Record<string, string> = { MERIDIAN_BUDGET_MIB: "1" },
) {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", ...kinds }, {}, { eu: budget });
  /** Gives the Ingress of `name` more hosts, `<name>0` and so on. */
  const patchHosts = async (tag: string, name: string, count: number) => {
    const rules = [name, ...labels(name, count)].map((label) => ({ host: `${label}.${zone}` }));
    const body = { spec: { defaultBackend: { service: { name, port: { number: 80 } } }, rules } };
    const { client } = fleet.clusters.get(tag)!;
    await fleet.complete(client.patch(ingressType, { namespace: "demo", name }, { type: "merge", body }));
  };
  return {
    fleet,
    patchHosts,
    setHosts: async (tag: string, name: string, count: number) => {
      await patchHosts(tag, name, count);
      await fleet.pass(20_000);
    },
    served: (tag: string, name: string) =>
      labels(name, 200).filter((label) => fleet.answer(tag, label) !== ""),
    refused: (tag: string) =>
      fleet.clusters
        .get(tag)!
        .operator.readings.budgets!.get("records")!
        .refused.map(({ kind, name }) => `${kind} ${name}`),
    restart: async (tag: string) => {
      await fleet.complete((await fleet.restart(tag)).ready);
      await fleet.pass(20_000);
    },
  };
}

test("a peer's new hosts are refused past the budget, and its served hosts stay, on every replica and after a restart", async () => {
  const { fleet, setHosts, served, refused, restart } = await open({ eu2: "replica" });
  await setHosts("us", "app", 50);
  await setHosts("us", "app", 200);
  for (const restarted of [undefined, "eu", "eu2"]) {
    if (restarted !== undefined) await restart(restarted);
    for (const tag of ["eu", "eu2"])
      assert.deepEqual([served(tag, "app"), refused(tag)], [labels("app", 50), [`Zone ${zone}`]]);
  }
  await fleet.setReady("us", "app", false);
  await fleet.pass(5_000);
  assert.deepEqual([fleet.answer("eu", "app"), served("eu", "app")], ["eu", []]);
  await fleet.setReady("us", "app", true);
  await setHosts("us", "app", 100);
  for (const tag of ["eu", "eu2"])
    assert.deepEqual([served(tag, "app"), refused(tag)], [labels("app", 100), []]);
});

test("a namespace whose hosts do not fit blocks no other namespace's, whether they are new or were local", async () => {
  const { fleet, setHosts, served, restart } = await open({ eu2: "replica" });
  const namespace = "small";
  const create = async (tag: string, name: string) => {
    const { client } = fleet.clusters.get(tag)!;
    await fleet.complete(createBackend(client, name, { namespace }));
    await fleet.complete(
      createIngress(client, name, { namespace, targets: [tag === "eu" ? "192.0.2.1" : "192.0.2.2"] }),
    );
    await fleet.complete(createGslb(client, name, { namespace, strategy: { type: "roundRobin" } }));
    await fleet.pass(20_000);
  };
  for (const tag of ["eu", "us"]) await create(tag, "moved");
  await setHosts("us", "app", 200);
  await create("us", "added");
  const { client } = fleet.clusters.get("eu")!;
  await fleet.complete(client.delete(gslbType, { namespace, name: "moved" }));
  await fleet.pass(20_000);
  for (const restarted of [undefined, "eu", "eu2"]) {
    if (restarted !== undefined) await restart(restarted);
    for (const tag of ["eu", "eu2"]) {
      const answers = ["moved", "added"].map((name) => fleet.answer(tag, name));
      assert.deepEqual([answers, served(tag, "app")], [["us", "us"], []]);
    }
  }
  assert.match(
    JSON.stringify(await fleet.complete(fleet.clusters.get("eu")!.client.list(eventType))),
    /2 of 202 hosts that only peers declare are served: [^"]*refused hosts at the peers: demo"/,
  );
});

for (const addedServices of [0, 2])
  test(`hosts that a peer renames keep their room at a full budget that ${addedServices} new Services exceed`, async () => {
    const { fleet, setHosts, served, refused } = await open();
    await setHosts("us", "app", 50);
    const endpoints = numberedRecords("z", 500);
    await fleet.complete(createStaticRecords(fleet.clusters.get("eu")!.client, "z", { endpoints }));
    await fleet.pass(20_000);
    const paths = ["app", ...labels("s", addedServices)].map((name) => ({
      path: `/${name}`,
      pathType: "Prefix",
      backend: { service: { name, port: { number: 80 } } },
    }));
    const body = { spec: { rules: [{ host: `app.${zone}`, http: { paths } }] } };
    await fleet.complete(
      fleet.clusters
        .get("eu")!
        .client.patch(ingressType, { namespace: "demo", name: "app" }, { type: "merge", body }),
    );
    await fleet.pass(20_000);
    const rules = ["app", ...labels("longer", 50)].map((label) => ({ host: `${label}.${zone}` }));
    const patch = { type: "merge", body: { spec: { rules } } } as const;
    await fleet.complete(
      fleet.clusters.get("us")!.client.patch(ingressType, { namespace: "demo", name: "app" }, patch),
    );
    await fleet.pass(20_000);
    assert.deepEqual([served("eu", "longer"), refused("eu")], [labels("longer", 50), ["DNSEndpoint z"]]);
  });

test("refused hosts of a peer are reported in an event, in the status and by explain", async () => {
  const { fleet, setHosts } = await open();
  await setHosts("us", "app", 200);
  const { client, operator } = fleet.clusters.get("eu")!;
  const events = JSON.stringify(await fleet.complete(client.list(eventType)));
  assert.match(
    events,
    /0 of 200 hosts that only peers declare are served: Zone \S+ needs .*MERIDIAN_BUDGET_MIB/,
  );
  const hint =
    /may belong to an object that exceeds the memory budget: Zone cloud.example.com .*raise the limit/;
  assert.match(JSON.stringify(operator.explain(`app7.${zone}`)), hint);
  const view = await fleet.complete(readFleet(fleet.nodes.get("eu")!.runtime, [{ name: "eu", client }]));
  assert.match(JSON.stringify(await fleet.complete(view.host(`app7.${zone}`))), hint);
  const problem = view.fleet().problems.find(({ reason }) => reason === "OverBudget");
  assert.equal(problem?.severity, "error");
  assert.match(problem.message, /^in eu, Zone cloud.example.com needs about 1.\d+ MiB/);
});

test("a new local Gslb never takes the memory of a peer's served hosts, and gets it when they are removed", async () => {
  const { setHosts, served, refused, restart } = await open();
  await setHosts("us", "app", 100);
  await setHosts("eu", "main", 40);
  for (const isRestarted of [false, true]) {
    if (isRestarted) await restart("eu");
    assert.deepEqual(
      [served("eu", "app").length, served("eu", "main"), refused("eu")],
      [100, [], ["Gslb main"]],
    );
  }
  await setHosts("us", "app", 0);
  assert.deepEqual([served("eu", "main").length, refused("eu")], [40, []]);
});

test("a restart keeps a peer's served hosts, although their local Gslb is refused", async () => {
  const { fleet, setHosts, served, refused } = await open();
  await setHosts("us", "app", 100);
  await setHosts("eu", "app", 40);
  const before = [served("eu", "app").length, refused("eu")];
  assert.deepEqual(before, [100, ["Gslb app"]]);
  const { client } = fleet.clusters.get("eu")!;
  const view = await fleet.complete(readFleet(fleet.nodes.get("eu")!.runtime, [{ name: "eu", client }]));
  const { reason } = await fleet.complete(view.host(`app7.${zone}`));
  assert.match(reason, /if app7\S+ should have records of its own in eu, .* memory budget: Gslb demo\/app/);
  // Without the peer, only the stored hosts can be served.
  fleet.kill("us");
  await fleet.complete((await fleet.restart("eu")).ready);
  await fleet.pass(20_000);
  const records = fleet.clusters.get("eu")!.authority.zone(zone)!;
  const existing = labels("app", 100).filter((label) => records.recordSetsOf(`${label}.${zone}`).length > 0);
  assert.deepEqual([existing.length, refused("eu")], before);
});

test("a local Gslb takes a peer's hosts over without a gap, although both do not fit together", async () => {
  const { fleet, setHosts, served, refused } = await open();
  await setHosts("us", "app", 45);
  const answers = await fleet.answersDuring("app44", () => setHosts("eu", "app", 45));
  assert.deepEqual([answers, served("eu", "app").length, refused("eu")], [["eu+us", "us"], 45, []]);
});

test("a local Gslb takes a peer's hosts over even if it arrives before they are stored", async () => {
  const { fleet, patchHosts, setHosts, served, refused } = await open();
  await patchHosts("us", "app", 45);
  await fleet.pass(1_000);
  assert.equal(served("eu", "app").length, 45);
  await setHosts("eu", "app", 45);
  assert.deepEqual([fleet.answer("eu", "app44"), refused("eu")], ["eu+us", []]);
});

test("a restart keeps the served hosts of a peer whose zone has become too large to transfer", async () => {
  const { fleet, setHosts, served, restart } = await open(
    { eu2: "replica" },
    { MERIDIAN_BUDGET_PEER_MIB: "1" },
  );
  await setHosts("us", "app", 3);
  await setHosts("us", "app", 600);
  for (const restarted of ["eu2", "eu"]) {
    await restart(restarted);
    for (const tag of ["eu", "eu2"]) assert.deepEqual(served(tag, "app"), labels("app", 3));
  }
  await fleet.setReady("us", "app", false);
  await fleet.pass(5_000);
  assert.deepEqual([served("eu", "app"), served("eu2", "app")], [[], []]);
  await fleet.setReady("us", "app", true);
  await setHosts("us", "app", 5);
  await fleet.pass(60_000);
  for (const tag of ["eu", "eu2"]) assert.deepEqual(served(tag, "app"), labels("app", 5));
});

/** Both clusters have `both`, and only us has `solo`. Then us grows too large, so that eu has an outdated transfer and eu2 none. */
async function openWithOversizedPeer() {
  const opened = await open({ eu2: "replica" }, { MERIDIAN_BUDGET_PEER_MIB: "1" });
  const { fleet, setHosts, restart } = opened;
  for (const tag of ["eu", "us"]) await fleet.addHost(tag, "both");
  await fleet.addHost("us", "solo");
  await fleet.pass(20_000);
  await setHosts("us", "app", 300);
  await restart("eu2");
  const { operator } = fleet.clusters.get("eu")!;
  assert.match(JSON.stringify(operator.explain(`app7.${zone}`)), /PeerTooLarge/);
  return {
    ...opened,
    deleteGslb: async (tag: string, name: string) => {
      await fleet.complete(fleet.clusters.get(tag)!.client.delete(gslbType, { namespace: "demo", name }));
      await fleet.pass(5_000);
    },
    /** What eu and eu2 answer. */
    answers: (label: string) =>
      ["eu", "eu2"].map((tag) => {
        const sets = fleet.clusters.get(tag)!.authority.zone(zone)!.recordSetsOf(`${label}.${zone}`);
        return fleet.answer(tag, label) || (sets.length > 0 ? "NODATA" : "NXDOMAIN");
      }),
  };
}

test("a host that only an oversized peer still has stays served by every replica, also after restarts", async () => {
  const { deleteGslb, answers, restart } = await openWithOversizedPeer();
  await deleteGslb("eu", "both");
  assert.deepEqual(answers("both"), ["us", "us"]);
  for (const tag of ["eu", "eu2"]) await restart(tag);
  assert.deepEqual(answers("both"), ["us", "us"]);
});

test("every replica withdraws a host that an oversized peer deletes, unless it is recreated within 5 minutes", async () => {
  const { fleet, deleteGslb, answers } = await openWithOversizedPeer();
  await deleteGslb("eu", "both");
  for (const name of ["solo", "both"]) await deleteGslb("us", name);
  await fleet.pass(240_000);
  assert.deepEqual([...answers("solo"), ...answers("both")], Array(4).fill("NODATA"));
  const annotations = { "k8gb.io/exposed-ip-addresses": "192.0.2.2" };
  const { client } = fleet.clusters.get("us")!;
  await fleet.complete(createGslb(client, "both", { strategy: { type: "roundRobin" }, annotations }));
  await fleet.pass(180_000);
  assert.deepEqual([...answers("solo"), ...answers("both")], ["NXDOMAIN", "NXDOMAIN", "us", "us"]);
});

test("every replica follows the policy of a host that only an oversized peer has", async () => {
  const { fleet } = await openWithOversizedPeer();
  const body = { spec: { strategy: { dnsTtlSeconds: 77 } } };
  const { client } = fleet.clusters.get("us")!;
  await fleet.complete(client.patch(gslbType, { namespace: "demo", name: "solo" }, { type: "merge", body }));
  await fleet.pass(5_000);
  for (const tag of ["eu", "eu2"])
    assert.equal(fleet.clusters.get(tag)!.authority.zone(zone)!.recordSetsOf(`solo.${zone}`)[0]?.ttl, 77);
});

test("every replica keeps a host that is unhealthy at an oversized peer when its local Gslb is deleted", async () => {
  const { fleet, deleteGslb, answers, restart } = await openWithOversizedPeer();
  await fleet.setReady("us", "both", false);
  await restart("eu2");
  await deleteGslb("eu", "both");
  await fleet.setReady("us", "both", true);
  await fleet.pass(5_000);
  assert.deepEqual(answers("both"), ["us", "us"]);
});

test("every replica keeps an oversized peer's host whose local Gslb is deleted while a follower starts", async () => {
  for (const afterMs of [0, 20, 50]) {
    const { fleet, deleteGslb, answers } = await openWithOversizedPeer();
    await fleet.restart("eu2");
    await fleet.pass(afterMs);
    await deleteGslb("eu", "both");
    await fleet.pass(30_000);
    assert.deepEqual(answers("both"), ["us", "us"], `deleted after ${afterMs} ms`);
  }
});

test("a host whose Gslb is deleted before an oversized peer was polled for it stays served", async () => {
  const { fleet, setHosts } = await open({}, { MERIDIAN_BUDGET_PEER_MIB: "1" });
  for (const tag of ["eu", "us"]) await fleet.addHost(tag, "both");
  await setHosts("us", "app", 300);
  const { authority } = fleet.clusters.get("us")!;
  await fleet.setReady("us", "both", false);
  const answer = authority.onSignedQuery!;
  async function* noResponse(): AsyncGenerator<Uint8Array> {}
  const isDeclarationQuery = (message: Uint8Array) =>
    parseMessage(message).questions[0]?.name.startsWith("both._localtargets.");
  authority.onSignedQuery = (request) =>
    isDeclarationQuery(request.message) ? noResponse() : answer(request);
  await fleet.complete((await fleet.restart("eu")).ready);
  await fleet.pass(3_000);
  await fleet.complete(
    fleet.clusters.get("eu")!.client.delete(gslbType, { namespace: "demo", name: "both" }),
  );
  await fleet.pass(1_000);
  authority.onSignedQuery = answer;
  await fleet.setReady("us", "both", true);
  await fleet.pass(5_000);
  assert.equal(fleet.answer("eu", "both"), "us");
});

test("a starting replica withdraws a deleted host at once if the oversized peer does not have it", async () => {
  const { fleet, deleteGslb, answers } = await openWithOversizedPeer();
  await fleet.addHost("eu", "local");
  await fleet.pass(20_000);
  await fleet.complete((await fleet.restart("eu2")).ready);
  await deleteGslb("eu", "local");
  assert.deepEqual(answers("local"), ["NXDOMAIN", "NXDOMAIN"]);
});

test("the status names the cause of an oversized peer's missing hosts, and tells a deleted host from an unhealthy one", async () => {
  const { fleet, deleteGslb } = await openWithOversizedPeer();
  const problems = async (tags: readonly string[], wanted: string) => {
    const sources = tags.map((name) => ({ name, client: fleet.clusters.get(name)!.client }));
    const view = await fleet.complete(readFleet(fleet.nodes.get("eu")!.runtime, sources));
    return view.fleet().problems.filter(({ reason }) => reason === wanted);
  };
  const [differs] = await problems(["eu", "us"], "AnswersDiffer");
  assert.equal(differs!.severity, "error");
  assert.match(differs!.remedy, /^Resolve the PeerTooLarge problem of eu/);
  await fleet.setReady("us", "solo", false);
  for (const tag of ["eu", "us"]) await deleteGslb(tag, "both");
  await fleet.pass(10_000);
  const down = async (...tags: string[]) =>
    (await problems(tags, "NoHealthyCluster")).map(({ severity, message }) => `${severity}: ${message}`);
  assert.deepEqual(await down("eu", "us"), [
    `error: no cluster is healthy for solo.${zone}`,
    `warning: no cluster has a Gslb for both.${zone}`,
  ]);
  assert.deepEqual(await down("eu"), ["error: no cluster is healthy for 2 hosts"]);
});

test("an oversized peer's wildcard does not declare the hosts below it", async () => {
  const { fleet, deleteGslb, answers } = await openWithOversizedPeer();
  const setLabels = async (tag: string, ...labels: string[]) => {
    const defaultBackend = { service: { name: "both", port: { number: 80 } } };
    const body = { spec: { defaultBackend, rules: labels.map((label) => ({ host: `${label}.${zone}` })) } };
    const { client } = fleet.clusters.get(tag)!;
    await fleet.complete(
      client.patch(ingressType, { namespace: "demo", name: "both" }, { type: "merge", body }),
    );
  };
  await setLabels("us", "*.apps", "gone.apps", "sick", "*.sick");
  await setLabels("eu", "local.apps", "gone.apps", "sick");
  await fleet.pass(40_000);
  await deleteGslb("eu", "both");
  assert.deepEqual([...answers("local.apps"), ...answers("gone.apps")], ["NXDOMAIN", "NXDOMAIN", "us", "us"]);
  await fleet.setReady("us", "both", false);
  await setLabels("us", "*.apps", "sick", "*.sick");
  await fleet.pass(400_000);
  assert.deepEqual(
    [...answers("gone.apps"), ...answers("sick")],
    ["NXDOMAIN", "NXDOMAIN", "NODATA", "NODATA"],
  );
});

test("a replica withdraws hosts that it admitted by itself while the leader goes on refusing them", async () => {
  const settings = { MERIDIAN_BUDGET_MIB: "1", MERIDIAN_DELETION_GRACE_SECONDS: "1800" };
  // A Meridian peer would report the difference, which also causes a reconcile.
  const { fleet, setHosts, served, restart } = await open({ us: "static", eu2: "replica" }, settings);
  await fleet.addHost("eu", "old");
  await setHosts("eu", "old", 30);
  await restart("eu");
  const { client } = fleet.clusters.get("eu")!;
  const annotations = { "k8gb.io/exposed-ip-addresses": "192.0.2.1" };
  const apply = (name: string) =>
    fleet.complete(createGslb(client, name, { strategy: { type: "roundRobin" }, annotations }));
  await fleet.complete(Promise.all([createBackend(client, "late"), createIngress(client, "late")]));
  await setHosts("eu", "late", 30);
  await apply("late");
  await fleet.pass(5_000);
  await fleet.complete(client.delete(gslbType, { namespace: "demo", name: "old" }));
  await fleet.pass(5_000);
  // The restarted leader does not know that the new object was served, so it gives the room to the older one.
  fleet.kill("eu2");
  await apply("old");
  await fleet.start("eu2");
  await fleet.pass(2_000);
  assert.deepEqual([served("eu", "late"), served("eu2", "late")], [[], labels("late", 30)]);
  await fleet.pass(45_000);
  for (const tag of ["eu", "eu2"])
    assert.deepEqual([served(tag, "old"), served(tag, "late")], [labels("old", 30), []]);
});

test("a peer counts as polled as soon as its zone is too large", async () => {
  const { fleet, patchHosts } = await open({}, { MERIDIAN_BUDGET_PEER_MIB: "1" });
  await patchHosts("us", "app", 300);
  await fleet.pass(2_000);
  assert.equal(fleet.clusters.get("eu")!.operator.readings.peers[0]!.mode, "questions");
});

test("an oversized peer's drain arrives through a relay, and the condition names both problems", async () => {
  const { fleet, setHosts } = await open({ za: "keyed" }, { MERIDIAN_BUDGET_PEER_MIB: "1" });
  await setHosts("us", "app", 300);
  const whileCut = await fleet.answersDuring("app", async () => {
    fleet.simulation.partition("eu", "us");
    await fleet.pass(40_000);
  });
  assert.deepEqual(whileCut, ["eu+us+za"]);
  await fleet.drain("us", { cluster: "us" });
  await fleet.pass(5_000);
  assert.deepEqual(fleet.answers("app"), ["eu+za"]);
  const { items } = await fleet.complete(fleet.clusters.get("eu")!.client.list(zoneDelegationType));
  assert.match(
    JSON.stringify(items),
    /"us is reachable only through za; check the direct .*; the zone of us .* is too large to transfer/,
  );
});

test("explain names a peer whose zone is too large to transfer", async () => {
  const { fleet, setHosts } = await open({}, { MERIDIAN_BUDGET_PEER_MIB: "1" });
  await setHosts("us", "app", 600);
  const { client, operator } = fleet.clusters.get("eu")!;
  const hint = /may belong to a peer whose zone is too large to transfer \(PeerTooLarge\): us/;
  assert.match(JSON.stringify(operator.explain(`app7.${zone}`)), hint);
  const view = await fleet.complete(readFleet(fleet.nodes.get("eu")!.runtime, [{ name: "eu", client }]));
  assert.match((await fleet.complete(view.host(`app7.${zone}`))).clusters[0]!.problem!, hint);
});

for (const kind of ["keyed", "keyless"] as const)
  test(`too many addresses of a ${kind} peer are truncated alike on all replicas, reported and restored`, async () => {
    const { fleet, setHosts, restart } = await open(
      { us: kind, eu2: "replica" },
      { MERIDIAN_BUDGET_CACHE_MIB: "1" },
    );
    const ref = { namespace: "demo", name: "app" };
    const addresses = labels("198.51.100.", 100).join();
    const body = { metadata: { annotations: { "k8gb.io/exposed-ip-addresses": addresses } } };
    await fleet.complete(fleet.clusters.get("us")!.client.patch(gslbType, ref, { type: "merge", body }));
    await fleet.setReady("eu", "app", false);
    for (const tag of ["eu", "us"]) await setHosts(tag, "app", 50);
    const expect = async (count: number, reason: string) => {
      await fleet.pass(70_000);
      const [first, second] = ["eu", "eu2"].map((tag) =>
        fleet.clusters
          .get(tag)!
          .authority.zone(zone)!
          .recordSetsOf(`app0.${zone}`)
          .flatMap(({ data }) => data),
      );
      assert.deepEqual([first!.length, first], [count, second]);
      const { status } = await fleet.complete(fleet.clusters.get("eu")!.client.get<Gslb>(gslbType, ref));
      assert.equal(findCondition(status?.conditions, "Programmed")?.reason, reason);
    };
    await expect(64, "TooManyPeerAddresses");
    const { client } = fleet.clusters.get("eu")!;
    const view = await fleet.complete(readFleet(fleet.nodes.get("eu")!.runtime, [{ name: "eu", client }]));
    const problem = view.fleet().problems.find(({ reason }) => reason === "TooManyPeerAddresses");
    assert.match(problem?.message ?? "", /only 64 of the 100 A records of us/);
    assert.match(problem?.remedy ?? "", /^Expose fewer addresses/);
    assert.match(
      view.fleet().problems.find(({ reason }) => reason === "OverBudget")?.message ?? "",
      /addresses of peers .* at most 64/,
    );
    await restart("eu2");
    await expect(64, "TooManyPeerAddresses");
    await setHosts("eu", "app", 10);
    await setHosts("us", "app", 10);
    await fleet.pass(60_000);
    await expect(100, "Programmed");
  });

for (const kind of ["keyed", "keyless"] as const)
  test(`the addresses in a ${kind} peer's standings are truncated, still answered when all are down, and restored`, async () => {
    const { fleet, setHosts } = await open({ us: kind }, { MERIDIAN_BUDGET_CACHE_MIB: "1" });
    const ref = { namespace: "demo", name: "app" };
    for (const [tag, addresses] of [
      ["eu", "192.0.2.1"],
      ["us", labels("198.51.100.", 100).join()],
    ] as const) {
      const annotations = { "k8gb.io/exposed-ip-addresses": addresses, "meridian/when-all-down": "all" };
      await fleet.complete(
        fleet.clusters
          .get(tag)!
          .client.patch(gslbType, ref, { type: "merge", body: { metadata: { annotations } } }),
      );
      await fleet.setReady(tag, "app", false);
    }
    const { client, authority } = fleet.clusters.get("eu")!;
    for (const [hosts, count, message] of [
      [100, 33, /only some of the private or last known addresses of us/],
      [10, 101, /up to date/],
    ] as const) {
      for (const tag of ["eu", "us"]) await setHosts(tag, "app", hosts);
      await fleet.pass(130_000);
      assert.equal(
        authority
          .zone(zone)!
          .recordSetsOf(`app0.${zone}`)
          .flatMap(({ data }) => data).length,
        count,
      );
      const { status } = await fleet.complete(client.get<Gslb>(gslbType, ref));
      assert.match(findCondition(status?.conditions, "Programmed")!.message, message);
    }
  });

test("discovered peers count in the budget from the start, and served hosts stay", async () => {
  const { fleet, setHosts, served, refused } = await open();
  await setHosts("eu", "app", 30);
  const { client } = fleet.clusters.get("eu")!;
  const [delegation] = (await fleet.complete(client.list(zoneDelegationType))).items;
  const dnsServers = labels("p", 8).map((tag) => ({
    name: `gslb-ns-${tag}-cloud.example.com`,
    address: "10.0.0.9",
  }));
  const discovered = { ...delegation!, status: { dnsServers } };
  await fleet.complete(client.updateStatus(zoneDelegationType, discovered));
  fleet.kill("eu");
  await fleet.start("eu", { MERIDIAN_GEO_TAGS: "dynamic", EDGE_DNS_SERVERS: "10.0.0.53" });
  await setHosts("eu", "app", 45);
  assert.deepEqual([served("eu", "app").length, refused("eu")], [30, ["Gslb app"]]);
});
