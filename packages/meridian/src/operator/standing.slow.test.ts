import assert from "node:assert/strict";
import { test } from "node:test";
import { failbackConfigMap, gslbType } from "@meridian/gslb";
import { configMapType, customResourceDefinitionType, ingressType, namespaceType } from "@meridian/kube";
import { createGslb } from "../testdata/demo-objects.ts";
import { DrainTestFleet, zone } from "../testdata/drain-fleet.ts";

// What the simulator's fleets lack: replicas, API server outages, and clusters that lose a third at different times.

const delay = { "meridian/failback-delay": "5m" };
const main = { namespace: "demo", name: "main" };
const exposed = "k8gb.io/exposed-ip-addresses";

async function startDelay(fleet: DrainTestFleet): Promise<void> {
  for (const ready of [false, true]) {
    await fleet.setReady("eu", "main", ready);
    await fleet.pass(4000);
  }
}

/** Every cluster must give this answer within 5 s, and keep it. */
async function expect(fleet: DrainTestFleet, answer: string, name = "main"): Promise<void> {
  await fleet.pass(5000);
  assert.deepEqual(await fleet.answersDuring(name, () => fleet.pass(10_000)), [answer]);
}

for (const kind of ["keyed", "keyless"] as const) {
  test(`${kind}: replicas share a delay through cuts, restarts and a recreated Gslb, and end it on request`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, eu2: "replica", us: kind, us2: "replica" }, delay);
    await fleet.isolate(["eu", "eu2"], 4000);
    await expect(fleet, "eu");
    await startDelay(fleet);
    await fleet.isolate(["eu", "eu2"], 40_000);
    await expect(fleet, "us");
    fleet.kill("eu2");
    await fleet.start("eu2");
    await expect(fleet, "us");

    const { client } = fleet.clusters.get("eu")!;
    await fleet.complete(client.delete(gslbType, main));
    await fleet.pass(3000);
    const strategy = { type: "failover", primaryGeoTag: "eu" };
    await fleet.complete(
      createGslb(client, "main", { strategy, annotations: { ...delay, [exposed]: "192.0.2.1" } }),
    );
    await expect(fleet, "us");

    await fleet.complete(
      fleet.clusters.get("us")!.client.create(configMapType, failbackConfigMap({}, "k8gb")),
    );
    await expect(fleet, "eu");
    await startDelay(fleet);
    fleet.kill("eu2");
    await fleet.start("eu2");
    await expect(fleet, "us");
  });

  test(`${kind}: a delay survives planned restarts and a namespace that is applied again, and ends on time`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind }, delay);
    await startDelay(fleet);
    const endMs = fleet.simulation.nowMs - 4000 + 300_000;
    for (const tags of [["eu"], ["us"], ["us", "eu"]]) {
      await fleet.stop(...tags);
      for (const tag of tags) await fleet.start(tag);
      await expect(fleet, "us");
    }
    await fleet.pass(endMs - 2000 - fleet.simulation.nowMs);
    assert.deepEqual(fleet.answers("main"), ["us"]);
    await expect(fleet, "eu");

    await startDelay(fleet);
    const { client } = fleet.clusters.get("eu")!;
    await fleet.complete(client.delete(namespaceType, { name: "demo" }));
    await fleet.pass(20_000);
    const strategy = { type: "failover", primaryGeoTag: "eu" };
    await fleet.addHost("eu", "main", { strategy, annotations: delay });
    await expect(fleet, "us");
  });

  test(`${kind}: a short cut just before a planned restart of the primary starts no delay`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind }, delay);
    // The shutdown begins before either side has noticed the end of the cut, in between, or after both have.
    for (const gapMs of [0, 250, 500, 1000]) {
      await fleet.isolate(["eu"], 4000);
      await fleet.pass(gapMs);
      await fleet.stop("eu");
      await fleet.pass(3000);
      await fleet.start("eu");
      await expect(fleet, "eu");
    }
  });

  for (const hasElection of [false, true])
    test(`${kind}: nor does one that only the standby noticed, without NOTIFY${hasElection ? " and with leader election" : ""}`, async () => {
      const fleet = await DrainTestFleet.open({ eu: kind, us: kind }, delay);
      const settings = {
        MERIDIAN_NOTIFY: "false",
        MERIDIAN_HEARTBEAT_MS: "2000",
        MERIDIAN_LEADER_ELECTION: String(hasElection),
      };
      await fleet.stop("eu");
      await fleet.start("eu", settings);
      await fleet.pass(12_000);
      await fleet.isolate(["eu"], 3000);
      await fleet.pass(700);
      await fleet.stop("eu");
      await fleet.pass(3000);
      await fleet.start("eu", settings);
      await expect(fleet, "eu");
    });

  test(`${kind}: three clusters that restart together agree, whichever starts first`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind, za: kind }, delay);
    for (const order of [
      ["eu", "us", "za"],
      ["us", "za", "eu"],
      ["za", "eu", "us"],
    ]) {
      await fleet.stop(...order);
      for (const tag of order) await fleet.start(tag);
      await expect(fleet, "eu");
    }
  });

  test(`${kind}: all answers as if every reachable cluster were healthy`, async () => {
    const fleet = await DrainTestFleet.open(
      { eu: kind, us: kind, za: kind },
      { "meridian/when-all-down": "all" },
    );
    for (const tag of ["eu", "us", "za"]) await fleet.setReady(tag, "main", false);
    await expect(fleet, "eu");
    fleet.kill("eu");
    await expect(fleet, "us+za");
  });

  test(`${kind}: a delay continues once a mistake in the waiting cluster's annotation is corrected`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind }, delay);
    await startDelay(fleet);
    await fleet.annotate("eu", "main", { "meridian/failback-delay": "5 minuets" });
    await fleet.pass(20_000);
    await fleet.annotate("eu", "main", delay);
    await expect(fleet, "us");
  });

  test(`${kind}: a drain expires at the same moment everywhere whatever the clocks, even if its cluster is lost`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind, za: kind });
    fleet.skewClock("us", 120_000);
    fleet.skewClock("za", -120_000);
    await fleet.drain("eu", { cluster: "eu", forMs: 20_000 });
    await expect(fleet, "us+za");
    await fleet.pass(3000);
    await expect(fleet, "eu");
    if (kind === "keyless") return;
    await fleet.drain("eu", { cluster: "us", forMs: 25_000 });
    await fleet.pass(5000);
    fleet.kill("eu");
    await expect(fleet, "za");
    await fleet.pass(3000);
    await expect(fleet, "us+za");
  });

  test(`${kind}: clusters that lost a third at different times stop retaining its targets together`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind, za: kind });
    const strategy = { type: "failover", primaryGeoTag: "eu", splitBrainThresholdSeconds: 30 };
    for (const tag of ["eu", "us", "za"]) await fleet.addHost(tag, "held", { strategy });
    await fleet.pass(5000);
    fleet.simulation.isolate("za");
    await fleet.pass(35_000);
    fleet.kill("eu");
    await fleet.pass(3000);
    assert.equal(fleet.answer("us", "held"), "eu");
    fleet.simulation.heal();
    await expect(fleet, "us+za", "held");
  });

  test(`${kind}: last-healthy follows the last cluster's current addresses, until it can no longer serve`, async () => {
    const fleet = await DrainTestFleet.open(
      { eu: kind, us: kind, za: kind },
      { "meridian/when-all-down": "last-healthy" },
    );
    for (const tag of ["eu", "za", "us"]) {
      await fleet.setReady(tag, "main", false);
      await fleet.pass(3000);
    }
    await expect(fleet, "us");
    // The third address reads as za.
    await fleet.annotate("us", "main", { [exposed]: "192.0.2.2,192.0.2.3" });
    await expect(fleet, "us+za");
    await fleet.complete(fleet.clusters.get("us")!.client.delete(ingressType, main));
    await expect(fleet, "za");
    fleet.kill("za");
    await expect(fleet, "eu");
  });
}

test("a drain that one cluster missed, or missed the removal of, is merged once its cluster is lost", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", za: "keyed" });
  const unseenByZa = async (change: () => Promise<unknown>): Promise<void> => {
    fleet.simulation.isolate("za");
    await fleet.pass(4000);
    await change();
    await fleet.pass(1000);
    fleet.kill("us");
    await fleet.pass(4000);
    fleet.simulation.heal();
  };
  await unseenByZa(() => fleet.drain("us", { cluster: "eu" }));
  await expect(fleet, "za");
  await fleet.start("us");
  await fleet.pass(70_000);
  await unseenByZa(() => fleet.undrain("us", { cluster: "eu" }));
  await expect(fleet, "eu");
});

test("a delay survives the Gslb CRD being deleted and applied again", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" }, delay);
  await startDelay(fleet);
  const { client } = fleet.clusters.get("eu")!;
  const name = "gslbs.k8gb.io";
  const crd = await fleet.complete(client.get(customResourceDefinitionType, { name }));
  await fleet.complete(client.delete(customResourceDefinitionType, { name }));
  await fleet.pass(10_000);
  await fleet.complete(client.create(customResourceDefinitionType, { ...crd, metadata: { name } }));
  await fleet.pass(5000);
  const strategy = { type: "failover", primaryGeoTag: "eu" };
  await fleet.complete(
    createGslb(client, "main", { strategy, annotations: { ...delay, [exposed]: "192.0.2.1" } }),
  );
  await expect(fleet, "us");
  await fleet.complete(client.create(configMapType, failbackConfigMap({}, "k8gb")));
  await expect(fleet, "eu");
});

test("a delay that ends during a cut is over, and a drain's expiry does not move traffic a second time", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" }, delay);
  await startDelay(fleet);
  await fleet.pass(285_000);
  assert.deepEqual(fleet.answers("main"), ["us"]);
  await fleet.isolate(["eu"], 20_000);
  await expect(fleet, "eu");

  await startDelay(fleet);
  await fleet.drain("us", { cluster: "us", forMs: 10_000 });
  await expect(fleet, "eu");
  assert.deepEqual(fleet.answers("app"), ["eu+us"]);
});

test("a cluster whose API server is down still publishes its standing", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", eu2: "replica", us: "keyed" }, delay);
  await startDelay(fleet);
  fleet.kill("eu");
  await fleet.pass(10_000);
  await fleet.isolate(["us"], 4000);
  await expect(fleet, "us");
  await fleet.drain("us", { cluster: "us" });
  await fleet.pass(3000);
  await fleet.undrain("us", { cluster: "us" });
  await expect(fleet, "eu");
});

test("a stored standing that is deleted is restored, and one that is damaged does not end a delay", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" }, delay);
  await startDelay(fleet);
  const { client } = fleet.clusters.get("eu")!;
  const selected = { namespace: "k8gb", labelSelector: "meridian/standing" };
  const stored = async () => (await fleet.complete(client.list(configMapType, selected))).items;
  const before = await stored();
  assert.match(JSON.stringify(before), /waiting/);
  for (const { metadata } of before)
    await fleet.complete(client.delete(configMapType, { ...selected, name: metadata.name! }));
  await fleet.pass(2000);
  assert.deepEqual(
    (await stored()).map(({ data }) => data),
    before.map(({ data }) => data),
  );

  for (const object of await stored())
    await fleet.complete(client.update(configMapType, { ...object, data: { "standing.json": "{" } }));
  fleet.kill("eu");
  await fleet.start("eu");
  await expect(fleet, "us");
});

test("a cluster that keeps crashing is damped even if it never lives to win the leader election", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", us2: "replica" });
  for (let crashes = 0; crashes < 3; crashes += 1) {
    fleet.kill("eu");
    await fleet.pass(4000);
    await fleet.start("eu");
    await fleet.pass(3000);
    assert.deepEqual(fleet.answers("main"), [crashes < 2 ? "eu" : "us"]);
  }
  await fleet.pass(25_000);
  await expect(fleet, "eu");
});

test("the verdict on a peer's report is dropped ten minutes after that peer has left the fleet", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed", za: "keyed" }, delay);
  await fleet.isolate(["eu"], 4000);
  await fleet.pass(5000);
  await fleet.stop("eu", "za");
  await fleet.start("eu", { EXT_GSLB_CLUSTERS_GEO_TAGS: "eu,us", MERIDIAN_PEERS: "us=10.0.0.2:53" });
  const witnesses = async (): Promise<readonly string[]> => {
    const { client } = fleet.clusters.get("eu")!;
    const selected = { namespace: "k8gb", labelSelector: "meridian/standing" };
    const { items } = await fleet.complete(client.list(configMapType, selected));
    return items.flatMap(({ data }) => {
      const { entries } = JSON.parse(data!["standing.json"]!) as {
        entries: Record<string, { verdicts: object }>;
      };
      return Object.keys(entries[`cluster/${zone}`]?.verdicts ?? {}).sort();
    });
  };
  await fleet.pass(590_000);
  assert.deepEqual(await witnesses(), ["us", "za"]);
  await fleet.pass(20_000);
  assert.deepEqual(await witnesses(), ["us"]);
});

test("a replica whose health check passes while the leader's fails publishes once, and starts the delay without a leader", async () => {
  const fleet = await DrainTestFleet.open(
    { eu: "keyed", eu2: "replica", us: "keyed" },
    { "meridian/failback-delay": "40s" },
  );
  const ingress = { address: "192.0.2.1", port: 80 };
  const { network } = fleet.simulation.node({ name: "ingress", addresses: [ingress.address] }).runtime;
  await fleet.complete(network.listenTcp({ ...ingress, onConnection() {} }));
  fleet.kill("eu2");
  await fleet.stop("eu");
  for (const tag of ["eu", "eu2"]) {
    await fleet.start(tag, { MERIDIAN_HEALTH_CHECK_NETWORKS: "192.0.2.0/24" });
    await fleet.pass(20_000);
  }
  await fleet.annotate("eu", "main", {
    "meridian/health-check": "tcp",
    "meridian/health-check-port": "80",
    "meridian/health-check-interval": "1s",
  });
  await expect(fleet, "eu");

  fleet.simulation.partition("eu", "ingress");
  await fleet.pass(20_000);
  const view = `_localtargets.${zone}`;
  const apex = (): string =>
    JSON.stringify(fleet.clusters.get("eu2")!.authority.zone(view)!.recordSetsOf(view));
  const before = apex();
  assert.deepEqual(await fleet.answersDuring("main", () => fleet.pass(60_000)), ["us"]);
  assert.equal(apex(), before, "the serial has changed");

  fleet.kill("eu");
  await fleet.pass(25_000);
  await expect(fleet, "us");
  await fleet.pass(10_000);
  await expect(fleet, "eu");
});
