import assert from "node:assert/strict";
import { test } from "node:test";
import { dnsEndpointType, gslbType, type Diagnosis, type Gslb } from "@meridian/gslb";
import type { Problem } from "@meridian/gslb/diagnosis";
import { findCondition, seriesEventType } from "@meridian/kube";
import { statusText } from "../diagnosis/status-text.ts";
import { checkFleet, withKnownCauses } from "../doctor/check-fleet.ts";
import { buildReport } from "../doctor/report.ts";
import { error } from "../doctor/results.ts";
import { zone, type DrainTestFleet } from "../testdata/drain-fleet.ts";
import { app, main, openReaderFleet, reasons, rowOf } from "../testdata/reader-fleet.ts";

const ref = (name: string) => ({ namespace: "demo", name });

async function condition(fleet: DrainTestFleet, tag: string, name: string): Promise<string | undefined> {
  const gslb = await fleet.complete(fleet.clusters.get(tag)!.client.get<Gslb>(gslbType, ref(name)));
  const found = findCondition(gslb.status?.conditions, "AnswersAgree");
  return found && `${found.status} ${found.reason}`;
}

async function series(fleet: DrainTestFleet, tag: string): Promise<readonly string[]> {
  const text = await fleet.registries.get(tag)!.getSingleMetricAsString("meridian_peer_differing_hosts");
  return text.split("\n").filter((line) => line.startsWith("meridian"));
}

async function eventCount(fleet: DrainTestFleet, tag: string, reason: string): Promise<number> {
  const { client } = fleet.clusters.get(tag)!;
  const { items } = await fleet.complete(client.list(seriesEventType, { namespace: "demo" }));
  return items.filter((event) => event.reason === reason).length;
}

const differences = (view: Diagnosis): readonly Problem[] =>
  view.fleet().problems.filter(({ reason }) => reason === "AnswersDiffer");
const brief = (view: Diagnosis): readonly string[] =>
  differences(view).map(({ severity, message }) => `${severity}: ${message}`);

test("without the peer key, a Gslb that is deleted in one cluster", async (t) => {
  const { fleet, all, read, watch } = await openReaderFleet({ eu: "keyless", us: "keyless" });
  const [eu, us] = [all[0]!, all[1]!];
  const live = await watch();
  const message = `eu answers NXDOMAIN for ${app}: it serves no Gslb for the name`;
  assert.equal(await condition(fleet, "us", "app"), undefined);
  await fleet.complete(eu.client.delete(gslbType, ref("app")));

  await t.test("is only a warning at first", async () => {
    await fleet.pass(5000);
    for (const view of [live, await read()]) assert.deepEqual(brief(view), [`warning: ${message}`]);
    assert.deepEqual([await condition(fleet, "us", "app"), await series(fleet, "us")], [undefined, []]);
  });

  await t.test("is an error within 25 s, with any of the contexts", async () => {
    await fleet.pass(20_000);
    for (const view of [live, await read(), await read([us])]) {
      assert.deepEqual(brief(view), [`error: ${message}`]);
      assert.deepEqual(differences(view)[0]!.difference, {
        cause: "NXDomain",
        clusters: ["eu", "us"],
        geoTag: "eu",
      });
      assert.deepEqual([rowOf(view, app).state, rowOf(view, main).state], ["split", "ok"]);
      const { problems } = await fleet.complete(view.host(app));
      assert.deepEqual(
        problems.map((each) => [each.severity, each.message.endsWith(message)]),
        [["error", true]],
      );
    }
    const [alone] = differences(await read([eu]));
    assert.equal(alone!.message, "eu answers NXDOMAIN for 1 host: it serves no Gslb for the name");
    assert.match(alone!.remedy, /add the --context of us/);
    const { answer } = await fleet.complete(live.host(app));
    assert.equal(answer, `${app} is answered from us: 192.0.2.2, but is NXDOMAIN in eu`);
  });

  await t.test("is one error in doctor, with the remedy for its cause", () => {
    const symptom = error("answers", {
      object: app,
      message: "answers still differ",
      remedy: "Check the network.",
    });
    const dns = withKnownCauses([symptom], live.fleet(), live.rows());
    const findings = (results: typeof dns): unknown =>
      [...results, ...checkFleet(live.fleet(), results)].flatMap((each) =>
        "remedy" in each ? [[each.message, each.remedy]] : [],
      );
    const { remedy } = differences(live)[0]!;
    assert.deepEqual(findings(dns), [[`${app}: answers still differ; ${message}`, remedy]]);
    assert.deepEqual(findings([]), [[message, remedy]]);
  });

  await t.test("gives a condition and an Event, and a metric on both sides", async () => {
    assert.equal(await condition(fleet, "us", "app"), "False NXDomain");
    assert.equal(await condition(fleet, "us", "main"), undefined);
    assert.equal(await eventCount(fleet, "us", "NXDomain"), 1);
    for (const [tag, peer] of [
      ["eu", "us"],
      ["us", "eu"],
    ] as const)
      assert.deepEqual(await series(fleet, tag), [
        `meridian_peer_differing_hosts{zone="${zone}",geotag="${peer}",cause="NXDomain"} 1`,
      ]);
  });

  await t.test("stays reported through a restart", async () => {
    fleet.kill("us");
    await fleet.start("us");
    for (let second = 0; second < 30; second += 1) {
      assert.equal(await condition(fleet, "us", "app"), "False NXDomain");
      await fleet.pass(1000);
    }
    assert.equal(await eventCount(fleet, "us", "AnswersAgree"), 0);
  });

  await t.test("clears when the other Gslb is deleted too", async () => {
    await fleet.complete(us.client.delete(gslbType, ref("app")));
    await fleet.pass(10_000);
    assert.deepEqual([brief(live), await series(fleet, "eu"), await series(fleet, "us")], [[], [], []]);
  });
});

test("a host that one cluster serves from a plain DNSEndpoint is not NXDOMAIN there", async () => {
  const { fleet, all, read, watch } = await openReaderFleet({ eu: "keyless", us: "keyless" });
  const [eu, us] = [all[0]!, all[1]!];
  const live = await watch();
  await fleet.complete(eu.client.delete(gslbType, ref("app")));
  const endpoints = [app, `other.${zone}`].map((dnsName) => ({
    dnsName,
    recordType: "A",
    targets: ["192.0.2.1"],
  }));
  const plain = {
    apiVersion: "externaldns.k8s.io/v1alpha1",
    kind: "DNSEndpoint",
    metadata: { ...ref("plain"), labels: { "k8gb.io/dnstype": "local" } },
    spec: { endpoints },
  };
  await fleet.pass(5000);
  await fleet.complete(eu.client.create(dnsEndpointType, plain));
  await fleet.pass(25_000);
  assert.equal(fleet.answer("eu", "app"), "eu");
  assert.equal(await condition(fleet, "us", "app"), "False GslbMissing");
  for (const view of [live, await read(), await read([eu]), await read([us])])
    assert.deepEqual(brief(view), [
      `error: eu and us give different answers for ${app}: eu serves no Gslb for the name`,
    ]);

  await fleet.complete(eu.client.delete(dnsEndpointType, ref("plain")));
  await fleet.pass(25_000);
  assert.deepEqual(brief(live), [`error: eu answers NXDOMAIN for ${app}: it serves no Gslb for the name`]);
});

test("a keyed fleet with two replicas, and a cluster without the key", async (t) => {
  const { fleet, source, read } = await openReaderFleet({
    eu: "keyed",
    us: "keyed",
    za: "keyless",
    eu2: "replica",
  });
  const [eu, us, za] = [source("eu", 1), source("us", 2), source("za", 3)];
  const setPrimary = ({ client }: typeof eu, primaryGeoTag: string): Promise<unknown> =>
    fleet.complete(
      client.patch(gslbType, ref("main"), { type: "merge", body: { spec: { strategy: { primaryGeoTag } } } }),
    );

  await t.test("failovers, a rollout and a restart with a peer-only host are not reported", async () => {
    for (const tag of ["us", "za"]) await fleet.addHost(tag, "extra");
    await fleet.pass(5000);
    fleet.kill("eu2");
    await fleet.start("eu2");
    for (let round = 0; round < 12; round += 1) {
      await fleet.setReady("eu", "main", round % 2 === 1);
      await fleet.pass(2900);
    }
    for (const context of [eu, us, za]) {
      await setPrimary(context, "us");
      await fleet.pass(3000);
    }
    await fleet.pass(20_000);
    for (const tag of ["eu", "us", "za"]) assert.equal(await condition(fleet, tag, "main"), undefined);
    for (const tag of fleet.clusters.keys()) assert.deepEqual(await series(fleet, tag), []);
  });

  await t.test("different policies", async () => {
    await setPrimary(za, "za");
    await fleet.pass(25_000);
    for (const contexts of [[za], [eu, us, za]])
      assert.deepEqual(brief(await read(contexts)), [
        `error: eu, us and za give different answers for ${main}: their policies differ`,
      ]);
    assert.equal((await series(fleet, "eu2")).length, 1);
    await setPrimary(za, "us");
    await fleet.pass(10_000);
    assert.equal(await condition(fleet, "eu", "main"), "True AnswersAgree");
  });

  await t.test("a drain that is stored where its subject cannot read it", async () => {
    await fleet.drain("eu", { cluster: "za", hosts: [app] });
    await fleet.pass(25_000);
    assert.deepEqual(brief(await read([us])), [
      `error: us and za give different answers for ${app}: za does not honour the drain of za`,
    ]);
  });
});

test("a cluster that is started with its peer's geo tag", async () => {
  const { fleet, all, read } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  fleet.kill("us");
  await fleet.start("us", { CLUSTER_GEO_TAG: "eu", MERIDIAN_PEERS: "us=10.0.0.2:53" });
  await fleet.pass(25_000);
  const alone = await read([all[0]!]);
  assert.equal(reasons(alone)[0], "DuplicateGeoTag us");
  assert.equal(
    alone.fleet().problems[0]!.message,
    "two clusters have the geo tag eu: the DNS server of us at 10.0.0.2:53 also has it",
  );
  assert.equal(await condition(fleet, "eu", "main"), "False DuplicateGeoTag");
  assert.equal(reasons(await read([all[1]!]))[0], "WrongGeoTag us");

  const both = (await read()).fleet();
  assert.deepEqual(
    both.problems.flatMap(({ reason }) => (reason.endsWith("GeoTag") ? [reason] : [])),
    ["DuplicateGeoTag"],
  );
  const text = statusText(both, undefined).join("\n");
  assert.doesNotMatch(text, /cannot be read/);
  assert.match(text, /^cluster\/eu \(prod-us\) +duplicate +- /m);
  const symptom = error("glue", { object: zone, message: "is stale", remedy: "Correct it." });
  const checked = { zones: 1, nameServers: 2, hosts: 2, clusters: 2 };
  const [first] = buildReport([symptom, ...checkFleet(both, [])], checked).findings;
  assert.match(first!.message, /different clusters with the geo tag eu/);
  assert.ok(first!.related?.includes(`${zone}: is stale`));

  fleet.kill("us");
  await fleet.start("us");
  await fleet.pass(25_000);
  assert.equal(await condition(fleet, "eu", "main"), "True AnswersAgree");
  assert.deepEqual(reasons(await read()), []);
});
