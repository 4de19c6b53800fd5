import assert from "node:assert/strict";
import { test } from "node:test";
import { composeMessage } from "@meridian/dns";
import { drainConfigMap, fleetStateName } from "@meridian/gslb";
import { configMapType, type ConfigMap } from "@meridian/kube";
import { ReusedClient } from "@meridian/runtime";
import { statusText } from "../diagnosis/status-text.ts";
import type { DrainTestFleet } from "../testdata/drain-fleet.ts";
import { app, main, openReaderFleet, reasons, type ReaderFleet } from "../testdata/reader-fleet.ts";

/** Steps of 20 s. */
const move = { cluster: "eu", overMs: 180_000 };
const queryCount = 10_000;

/** Counts the answers for the failover host that lead to eu, at every running replica. */
function expectShare(fleet: DrainTestFleet, percent: number): void {
  const query = composeMessage({ id: 1, questions: [{ name: main, type: "A", class: 1 }] });
  const client = new ReusedClient("tcp", { address: "203.0.113.9", port: 40_000 });
  const output = Buffer.alloc(512);
  const eu = Buffer.of(192, 0, 2, 1);
  for (const [name, { authority }] of fleet.clusters) {
    let count = 0;
    for (let sent = 0; sent < queryCount; sent += 1)
      if (output.subarray(0, authority.answer(query, 0, query.length, client, output)).includes(eu))
        count += 1;
    // Five standard deviations: at most 2.5 points, and exact at 0% and 100%.
    const tolerance = 5 * Math.sqrt((percent * (100 - percent)) / queryCount);
    const counted = (100 * count) / queryCount;
    assert.ok(Math.abs(counted - percent) <= tolerance, `${counted}% at ${name}, not ${percent}%`);
  }
}

/** @returns a function that advances to so many seconds from now */
function stopwatch({ fleet, runtime }: ReaderFleet): (seconds: number) => Promise<void> {
  const { clock } = runtime;
  const start = clock.monotonicMs();
  return (seconds) => fleet.pass(start + seconds * 1000 - clock.monotonicMs());
}

for (const kind of ["keyed", "keyless"] as const)
  test(`${kind}: a peer with a wrong clock follows each step, and a move is recorded only at its ends`, async () => {
    const opened = await openReaderFleet({ eu: kind, us: kind });
    const { fleet, read } = opened;
    fleet.skewClock("us", 240_000);
    const since = fleet.now;
    const at = stopwatch(opened);
    await fleet.drain("eu", move);
    await at(2);
    expectShare(fleet, 90);
    await at(125);
    expectShare(fleet, 30);

    const view = await read();
    assert.match(view.fleet().summary, /; eu is being drained; /);
    assert.match(
      statusText(view.fleet(), undefined).join("\n"),
      /^move\/eu +all hosts +draining +30% +\d{4}-/m,
    );
    assert.ok(!reasons(view).join().includes("DrainedClusterServing"));
    const preview = view.preview({ action: "undrain", ...move });
    assert.equal(preview.summary, "Undraining eu gradually over 3 min would move 2 of 2 hosts.");
    assert.deepEqual(preview.shares[0], { cluster: "eu", before: 0.225, after: 0.75 });
    assert.equal(view.preview({ action: "drain", cluster: "eu" }).shares[0]?.after, 0);

    await at(182);
    expectShare(fleet, 0);
    await fleet.drain("eu", move);
    assert.deepEqual(await fleet.answersDuring("main", () => at(190)), ["us"]);
    await fleet.undrain("eu", move);
    await at(192);
    expectShare(fleet, 10);
    await at(355);
    expectShare(fleet, 90);
    await at(373);
    expectShare(fleet, 100);

    const after = await read(opened.all.slice(0, 1));
    assert.deepEqual(after.fleet().drains, []);
    assert.deepEqual(
      after
        .history({ since })
        .entries.map(({ cause, moves }) => `${cause} ${moves.flatMap(({ hosts }) => hosts).length}`),
      ["Draining 2", "Drained 2", "Undraining 2", "Undrained 2"],
    );
    assert.deepEqual(
      (await fleet.events("eu")).map((event) => event.replace(/ for all hosts.*/, "")),
      [
        "DrainEnded: the drain has ended, and the cluster has its full share again",
        "DrainStarted: eu is being drained gradually",
        "DrainStarted: eu is being undrained gradually",
        "DrainStarted: eu is drained",
      ],
    );
  });

test("replicas and restarts agree on the step, a move turns around where it is, and failures apply at once", async () => {
  const opened = await openReaderFleet({ eu: "keyed", us: "keyed", eu2: "replica" });
  const { fleet } = opened;
  const at = stopwatch(opened);
  await fleet.drain("eu", move);
  await at(45);
  expectShare(fleet, 70);
  fleet.kill("eu2");
  await at(85);
  await fleet.start("eu2");
  expectShare(fleet, 50);
  for (const [tag, percent] of [
    ["us", 100],
    ["eu", 0],
  ] as const) {
    await fleet.setReady(tag, "main", false);
    await fleet.pass(1_000);
    expectShare(fleet, percent);
    await fleet.setReady(tag, "main", true);
  }
  await at(145);
  await fleet.undrain("eu", move);
  await at(147);
  expectShare(fleet, 28);
  await fleet.drain("eu", move);
  await at(149);
  expectShare(fleet, 25);
  await fleet.drain("eu", { cluster: "eu" });
  await at(151);
  expectShare(fleet, 0);
});

test("a lost author's last step stays in force, also without the key and after a restart, until its undrain is due to end", async () => {
  const opened = await openReaderFleet({ eu: "keyed", us: "keyed", za: "keyless" });
  const { fleet } = opened;
  await fleet.drain("us", { cluster: "eu" });
  await fleet.pass(5_000);
  const at = stopwatch(opened);
  await fleet.undrain("us", move);
  await at(45);
  expectShare(fleet, 30);
  fleet.kill("us");
  await at(90);
  await fleet.restart("eu");
  await at(170);
  expectShare(fleet, 30);
  await at(183);
  expectShare(fleet, 100);
});

test("a move from Git, its invalid annotations, and what the commands refuse or warn of", async () => {
  const { fleet } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  const { client } = fleet.clusters.get("eu")!;
  const object = drainConfigMap({ cluster: "eu", hosts: [app, main] }, "k8gb");
  const patch = (name: string, body: Partial<ConfigMap>) =>
    fleet.complete(client.patch(configMapType, { namespace: "k8gb", name }, { type: "merge", body }));
  const metadata = { ...object.metadata, annotations: { "meridian/drain-over": "10m" } };
  await fleet.complete(client.create(configMapType, { ...object, metadata }));
  await fleet.pass(70_000);
  expectShare(fleet, 80);
  await assert.rejects(
    fleet.undrain("eu", { ...move, hosts: [app] }),
    /also drains main.*add them with --host/,
  );

  await patch(object.metadata.name!, { metadata: { annotations: { "meridian/drain-over": "ten" } } });
  await fleet.pass(2_000);
  expectShare(fleet, 0);
  assert.match(
    (await fleet.events("eu")).join("\n"),
    /DrainIncomplete: the drain applies in full, not gradually: .*drain-over is "ten"/,
  );

  await patch(fleetStateName, { data: { peersWithoutFailbacks: "us" } });
  await fleet.undrain("eu", move);
  assert.match(fleet.output.at(-1)!, /the DNS servers of us keep eu fully drained until the move ends/);
});
