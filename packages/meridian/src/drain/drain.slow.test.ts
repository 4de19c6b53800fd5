import assert from "node:assert/strict";
import { test } from "node:test";
import { drainConfigMap, drainLabel, zoneDelegationType } from "@meridian/gslb";
import { configMapType } from "@meridian/kube";
import { DrainTestFleet, zone, type ClusterKind } from "../testdata/drain-fleet.ts";

const keyed = { eu: "keyed", us: "keyed", za: "keyed" } as const;
const keyless = { eu: "keyless", us: "keyless", za: "keyless" } as const;
const partlyKeyed = { eu: "keyed", us: "keyed", za: "keyless" } as const;
const app = `app.${zone}`;

for (const [name, kinds] of Object.entries({ keyed, keyless, "partly keyed": partlyKeyed })) {
  test(`${name}: drains spread within a second, expire, and never empty an answer`, async () => {
    const fleet = await DrainTestFleet.open(kinds);
    const expect = async (answers: readonly string[]): Promise<void> => {
      await fleet.pass(1000);
      assert.deepEqual([...fleet.answers("app"), ...fleet.answers("main")], answers);
      assert.deepEqual(await fleet.answersDuring("app", () => fleet.pass(35_000)), [answers[0]]);
    };
    const seen = await fleet.answersDuring("app", async () => {
      await fleet.drain("eu", { cluster: "EU", forMs: 300_000 });
      await expect(["us+za", "us+za"]);
      assert.equal(fleet.answer("eu", "localtargets-app"), "eu");
      await fleet.drain("us", { cluster: "us" });
      await expect(["za", "za"]);
      await fleet.setReady("za", "app", false);
      await expect(["eu+us", "za"]);
      await fleet.setReady("za", "app", true);
      await fleet.drain("za", { cluster: "za" });
      await fleet.pass(1000);
      await expect(["eu+us+za", "eu"]);
      await fleet.pass(160_000);
      await expect(["eu", "eu"]);
      assert.equal(await fleet.undrain("us", { cluster: "us" }), true);
      await expect(["eu+us", "eu"]);
    });
    assert.ok(!seen.includes(""), seen.join());
    const [ended, started = ""] = await fleet.events("eu");
    assert.equal(ended, "DrainEnded: the drain has expired");
    assert.match(started, /^DrainStarted: eu is drained for all hosts until \d{4}-/);
    assert.equal((await fleet.events("us"))[0], "DrainEnded: the drain was removed");
  });
}

test("a drain from another cluster reaches keyless peers, and survives its cluster's death and restarts", async () => {
  const fleet = await DrainTestFleet.open(partlyKeyed);
  await fleet.drain("us", { cluster: "eu", forMs: 600_000 });
  await fleet.pass(1000);
  assert.deepEqual(fleet.answers("app"), ["us+za"]);
  assert.equal(await fleet.undrain("za", { cluster: "eu" }), false);
  assert.match(
    fleet.output.at(-1)!,
    /eu stays drained for all hosts until .*, because of a ConfigMap in cluster us; /,
  );

  fleet.kill("us");
  await fleet.pass(45_000);
  for (const tag of ["eu", "za"]) {
    fleet.kill(tag);
    await fleet.start(tag);
    assert.equal(fleet.answer(tag, "app"), "za");
    await fleet.pass(70_000);
    assert.deepEqual(fleet.answers("app"), ["za"]);
  }
  await fleet.pass(420_000);
  assert.deepEqual(fleet.answers("app"), ["eu+za"]);
});

test("a cluster whose API server is down is drained through another, for only the given host", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", eu2: "replica", us: "keyed", za: "keyed" });
  fleet.kill("eu");
  await fleet.pass(40_000);
  const others = await fleet.answersDuring("main", async () => {
    await fleet.drain("us", { cluster: "eu", hosts: [app] });
    await fleet.pass(1000);
    assert.deepEqual(await fleet.answersDuring("app", () => fleet.pass(90_000)), ["us+za"]);
    await fleet.undrain("us", { cluster: "eu" });
    await fleet.pass(1000);
    assert.deepEqual(await fleet.answersDuring("app", () => fleet.pass(60_000)), ["eu+us+za"]);
  });
  assert.deepEqual(others, ["eu"]);
});

test("a drain that is removed while the drained cluster is down does not return with it", async () => {
  const fleet = await DrainTestFleet.open(keyed);
  await fleet.drain("us", { cluster: "eu", forMs: 60_000 });
  assert.match(fleet.output.at(-1)!, /^Stored as /);
  await fleet.drain("us", { cluster: "eu" });
  assert.match(fleet.output.at(-1)!, /^warning: this drain cannot be removed while us, .* --for /);
  await fleet.pass(1000);
  fleet.kill("eu");
  await fleet.undrain("us", { cluster: "eu" });
  await fleet.pass(45_000);
  await fleet.start("eu");
  await fleet.pass(5000);
  assert.deepEqual(fleet.answers("app"), ["eu+us+za"]);
});

test("a cluster that restarts with a discovered peer still publishes its drain", async () => {
  const fleet = await DrainTestFleet.open(keyed);
  await fleet.drain("eu", { cluster: "eu" });
  await fleet.pass(1000);
  const { client } = fleet.clusters.get("eu")!;
  const [delegation] = (await fleet.complete(client.list(zoneDelegationType))).items;
  const dnsServers = [{ name: "gslb-ns-ap-cloud.example.com", address: "10.0.0.9" }];
  const discovered = { ...delegation!, status: { dnsServers } };
  await fleet.complete(client.updateStatus(zoneDelegationType, discovered));
  fleet.kill("eu");
  await fleet.start("eu", { MERIDIAN_GEO_TAGS: "dynamic", EDGE_DNS_SERVERS: "10.0.0.53" });
  await fleet.pass(40_000);
  assert.deepEqual(fleet.answers("app"), ["us+za"]);
});

test("a drain of one host reconciles only its Gslb, and applies where the host has no Gslb", async () => {
  const fleet = await DrainTestFleet.open(keyed);
  for (const tag of ["eu", "us"]) await fleet.addHost(tag, "partial");
  await fleet.pass(10_000);
  const metrics = (): Promise<string> => fleet.complete(fleet.registries.get("za")!.metrics());
  const enqueued = async (): Promise<number> =>
    Number(/^workqueue_adds_total\{name="gslb",.* (\d+)$/m.exec(await metrics())![1]);
  const before = await enqueued();
  await fleet.drain("eu", { cluster: "eu", hosts: [app, `partial.${zone}`] });
  await fleet.pass(1000);
  assert.deepEqual(
    ["app", "partial", "main"].flatMap((name) => fleet.answers(name)),
    ["us+za", "us", "eu"],
  );
  await fleet.drain("eu", { cluster: "eu", hosts: [app] });
  await fleet.drain("za", { cluster: "eu", hosts: [`partial.${zone}`] });
  await fleet.pass(120_000);
  assert.match((await fleet.events("za")).join(), /^DrainStarted: [^,]+$/, "a peer's host is not unknown");
  assert.equal(await enqueued(), before + 1);
  assert.match(
    await metrics(),
    /^meridian_drain_expiry_timestamp_seconds\{zone="cloud.example.com",geotag="eu",host="app.cloud.example.com"\} \+Inf$/m,
  );
});

for (const kind of ["keyed", "keyless"] satisfies ClusterKind[]) {
  test(`${kind}: beside k8gb, a drained cluster keeps publishing its targets, and names the peer that ignores it`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind, za: "static" });
    await fleet.drain("eu", { cluster: "eu" });
    assert.match(
      fleet.output.at(-1)!,
      /^warning: the DNS servers of za still answer with the addresses of eu/,
    );
    await fleet.pass(1000);
    assert.deepEqual([fleet.answer("eu", "localtargets-app"), fleet.answers("app")], ["eu", ["us"]]);
    assert.match((await fleet.events("eu"))[0]!, /^DrainIncomplete: the DNS servers of za still answer/);
    const seen = await fleet.answersDuring("app", async () => {
      await fleet.setReady("us", "app", false);
      await fleet.pass(35_000);
    });
    assert.deepEqual(seen, ["eu", "us"]);
  });

  test(`${kind}: every replica follows a drain within a second, and only the leader records events`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, eu2: "replica", us: kind, us2: "replica" });
    await fleet.drain("eu", { cluster: "eu" });
    await fleet.pass(1000);
    assert.deepEqual(fleet.answers("app"), ["us"]);
    await fleet.undrain("eu", { cluster: "eu" });
    await fleet.pass(2000);
    assert.deepEqual(fleet.answers("app"), ["eu+us"]);
    assert.equal((await fleet.events("eu")).length, 2);
  });

  test(`${kind}: a primary that was killed applies its own failback delay`, async () => {
    const fleet = await DrainTestFleet.open({ eu: kind, us: kind }, { "meridian/failback-delay": "2m" });
    fleet.kill("eu");
    await fleet.pass(45_000);
    await fleet.start("eu");
    assert.deepEqual(await fleet.answersDuring("main", () => fleet.pass(110_000)), ["us"]);
    await fleet.pass(20_000);
    assert.deepEqual(await fleet.answersDuring("main", () => fleet.pass(60_000)), ["eu"]);
  });
}

test("a drain that cannot take effect gets a warning with the fix", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyless", us: "keyed" });
  await assert.rejects(fleet.drain("eu", { cluster: "asia" }), {
    code: "Usage",
    message: /must be one of eu, us/,
  });
  await assert.rejects(fleet.drain("eu", { cluster: "us" }), {
    code: "RequestFailed",
    message: /without the key/,
  });
  const objects = { a: { cluster: "asia" }, b: { cluster: "us" }, c: { cluster: "eu", host: app } };
  for (const [name, data] of Object.entries(objects)) {
    const metadata = { namespace: "k8gb", name, labels: { [drainLabel]: "" } };
    await fleet.complete(
      fleet.clusters
        .get("eu")!
        .client.create(configMapType, { apiVersion: "v1", kind: "ConfigMap", metadata, data }),
    );
  }
  await fleet.pass(2000);
  assert.deepEqual(fleet.answers("app"), ["eu+us"]);
  assert.deepEqual(
    (await fleet.events("eu")).map((text) => text.replace("DrainRefused: the drain has no effect: ", "")),
    [
      "data.cluster is asia, which is not a known cluster; use one of eu, us",
      "data.cluster is us, and eu cannot drain another cluster without the key meridian-peers; create the drain in us, or install the key",
      "data.host is unknown; use only cluster, until, hosts, reason",
    ],
  );
  await fleet.drain("us", { cluster: "eu", hosts: [`typo.${zone}`] });
  assert.match(fleet.output.at(-1)!, /^warning: no Gslb has the host typo/);
  await fleet.pass(2000);
  const [withoutKey = "", unknownHost = ""] = await fleet.events("us");
  assert.match(withoutKey, /^DrainIncomplete: data.cluster is eu, which does not share the peer key/);
  assert.match(
    unknownHost,
    /^DrainIncomplete: data.hosts lists typo\S+, for which this cluster knows no Gslb/,
  );
});

test("draining again replaces the expiry, and undrain --host narrows a drain or says why it cannot", async () => {
  const fleet = await DrainTestFleet.open({ eu: "keyed", us: "keyed" });
  await fleet.drain("eu", { cluster: "eu" });
  assert.equal(await fleet.undrain("eu", { cluster: "eu", hosts: [app] }), false);
  assert.match(fleet.output.at(-1)!, /without --host$/);
  await fleet.drain("eu", { cluster: "eu", forMs: 5000 });
  const both = drainConfigMap({ cluster: "eu", hosts: [app, `main.${zone}`] }, "k8gb");
  await fleet.complete(fleet.clusters.get("eu")!.client.create(configMapType, both));
  await fleet.pass(6000);
  assert.equal(await fleet.undrain("eu", { cluster: "eu", hosts: [app] }), true);
  await fleet.pass(1000);
  assert.deepEqual([fleet.answers("app"), fleet.answers("main")], [["eu+us"], ["us"]]);
});

test("one cut link starts no failback delay, and a drain crosses it", async () => {
  const fleet = await DrainTestFleet.open(keyed, { "meridian/failback-delay": "5m" });
  const seen = await fleet.answersDuring("main", async () => {
    fleet.simulation.partition("eu", "us");
    await fleet.pass(40_000);
    await fleet.drain("us", { cluster: "eu", hosts: [app] });
    await fleet.pass(5000);
    assert.deepEqual(fleet.answers("app"), ["us+za"]);
    fleet.simulation.heal();
    await fleet.pass(40_000);
  });
  assert.deepEqual(seen, ["eu"]);
});
