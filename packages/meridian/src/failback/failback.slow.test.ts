import assert from "node:assert/strict";
import { test } from "node:test";
import { failbackConfigMap, failbackLabel, fleetStateName } from "@meridian/gslb";
import { configMapType, namespaceType, type ConfigMap } from "@meridian/kube";
import { statusText } from "../diagnosis/status-text.ts";
import { realFleet } from "../drain/open-drain-fleet.ts";
import { zone, type ClusterKind } from "../testdata/drain-fleet.ts";
import { app, main, openReaderFleet, type Context, type ReaderFleet } from "../testdata/reader-fleet.ts";
import { failback, printDryRun } from "./failback-actions.ts";

const keyed = { eu: "keyed", us: "keyed", za: "keyed" } as const;

/** A fleet whose primary `eu` has just recovered. */
async function waitingFleet(
  kinds: Readonly<Record<string, ClusterKind>>,
  delay = "1h",
): Promise<ReaderFleet> {
  const opened = await openReaderFleet(kinds, { "meridian/failback-delay": delay });
  await failAndRecover(opened);
  return opened;
}

async function failAndRecover({ fleet }: ReaderFleet): Promise<void> {
  for (const isReady of [false, true]) {
    await fleet.setReady("eu", "main", isReady);
    await fleet.pass(35_000);
  }
  assert.ok(!fleet.answers("main").includes("eu"));
}

/** Does what `meridian failback` does, and returns its output. */
async function run(
  { fleet, runtime, read }: ReaderFleet,
  contexts: readonly Context[],
  { hosts, isDryRun = false }: { readonly hosts?: readonly string[]; readonly isDryRun?: boolean } = {},
): Promise<string> {
  const lines: string[] = [];
  const print = (line: string): void => void lines.push(line);
  const output = { terminal: { print, printError: print }, now: runtime.clock.now() };
  const view = await read(contexts);
  if (isDryRun) printDryRun(hosts, view, output);
  else {
    const clusters = contexts.map(({ name, client }) => ({ name, client, namespace: undefined }));
    const stores = await fleet.complete(realFleet(runtime.clock, clusters));
    await fleet.complete(failback({ hosts }, view, { fleet: stores, ...output }));
  }
  await fleet.pass(2000);
  return lines.join("\n");
}

async function requests({ fleet }: ReaderFleet, tag: string): Promise<readonly ConfigMap[]> {
  const { client } = fleet.clusters.get(tag)!;
  const selection = { namespace: "k8gb", labelSelector: failbackLabel };
  return (await fleet.complete(client.list<ConfigMap>(configMapType, selection))).items;
}

test("a manual delay is shown, previewed, and ended once by a request in the waiting cluster", async () => {
  const opened = await waitingFleet(keyed, "manual");
  const { fleet, all, read } = opened;
  assert.match(statusText((await read()).fleet(), undefined).join("\n"), /^delay\/eu +main\S+ +manual$/m);
  assert.match(
    await run(opened, all, { isDryRun: true }),
    /^Failing back would move 1 of 1 host\. .*\neu is waiting until "meridian failback": main\S+\n\nFrom us, za to eu:\n  main/,
  );
  await assert.rejects(run(opened, all, { hosts: [`typo.${zone}`] }), {
    message: /^no Gslb has the host typo/,
  });
  assert.equal(
    await run(opened, all, { hosts: [app] }),
    `There is nothing to fail back: no failback delay is running for ${app}.`,
  );
  assert.deepEqual([await requests(opened, "eu"), fleet.answers("main")], [[], ["us+za"]]);

  const output = await run(opened, all.toReversed(), { hosts: [app, main, `typo.${zone}`] });
  assert.match(
    output,
    /^Requested a failback of main\S+\nStored as ConfigMap k8gb\/meridian-failback-\w+ in cluster eu\./,
  );
  assert.match(
    output,
    /\nwarning: no Gslb has the host typo\S+\nwarning: no failback delay is running for app\S+$/,
  );
  assert.deepEqual([await requests(opened, "us"), fleet.answers("main")], [[], ["eu"]]);
  assert.match(await run(opened, all), /^There is nothing to fail back: .* for 2 known hosts\.$/);

  await failAndRecover(opened);
  await run(opened, all);
  assert.deepEqual(fleet.answers("main"), ["eu"]);
  assert.deepEqual(await fleet.events("eu"), [
    "FailbackRequested: the request ends the running failback delays of all hosts, once",
    `FailbackRequested: the request ends the running failback delays of ${main}, once`,
  ]);
});

for (const [eu, us, expected, answer] of [
  [
    "keyed",
    "keyed",
    /in cluster us\.\neu was waiting for another 59 min: main\S+\n\nFrom us to eu:\n  main\S+$/,
    "eu",
  ],
  ["keyless", "keyed", /From us to eu:\n  main\S+$/, "eu"],
  ["keyless", "keyless", /warning: eu ignores a request from us if it has a peer key that us lacks/, "eu"],
  ["keyed", "keyless", /warning: eu ignores a request from us if it has a peer key that us lacks/, "us"],
  [
    "keyed",
    "miskeyed",
    /would have no effect: eu ignores a request from us, .*BADSIG.*--context of eu/,
    "us",
  ],
] as const) {
  test(`through a ${us} standby, the command says whether a ${eu} primary accepts the request`, async () => {
    const opened = await waitingFleet({ eu, us });
    assert.match(await run(opened, opened.all.slice(1), { hosts: [main] }).catch(String), expected);
    await opened.fleet.pass(35_000);
    assert.deepEqual(opened.fleet.answers("main"), [answer]);
  });
}

test("the request goes through another cluster while the waiting cluster's API server is down", async () => {
  const opened = await waitingFleet(keyed);
  const output = await run(opened, [opened.source("prod-eu", 9), ...opened.all.slice(1)]);
  assert.match(output, /^The API server of prod-eu is unreachable, so the request goes through us\.\n/);
  assert.deepEqual(opened.fleet.answers("main"), ["eu"]);
});

for (const cutMs of [4000, 20_000])
  test(`a request that is made ${cutMs} ms into a cut ends the delay that the cut hides`, async () => {
    const opened = await waitingFleet({ eu: "keyed", us: "keyed" }, "manual");
    const { fleet, all } = opened;
    fleet.simulation.partition("eu", "us");
    await fleet.pass(cutMs);
    assert.match(await run(opened, all, { hosts: [main] }), /^Requested a failback of main/);
    fleet.simulation.heal();
    await fleet.pass(5000);
    assert.deepEqual(fleet.answers("main"), ["eu"]);
  });

test("the Role for drains is enough, although it hides the delays", async () => {
  const opened = await waitingFleet(keyed);
  const { fleet, source } = opened;
  const { client } = fleet.clusters.get("us")!;
  const group = "rbac.authorization.k8s.io";
  const common = { apiVersion: `${group}/v1`, metadata: { namespace: "k8gb", name: "drain" } };
  const verbs = ["get", "list", "create", "update", "delete"];
  for (const object of [
    { ...common, kind: "Role", rules: [{ apiGroups: [""], resources: ["configmaps"], verbs }] },
    {
      ...common,
      kind: "RoleBinding",
      roleRef: { apiGroup: group, kind: "Role", name: "drain" },
      subjects: [{ apiGroup: group, kind: "User", name: "on-call" }],
    },
  ]) {
    const type = {
      group,
      version: "v1",
      kind: object.kind,
      plural: `${object.kind.toLowerCase()}s`,
      namespaced: true,
    };
    await fleet.complete(client.create(type, object));
  }
  const output = await run(opened, [source("prod-us", 2, "on-call")], { hosts: [main] });
  assert.match(output, /in cluster us\.\nwarning: the preview may be incomplete for us/);
  assert.deepEqual(fleet.answers("main"), ["eu"]);
});

test("the preview knows that a drain outlasts the delay, and that k8gb ignores the request", async () => {
  const opened = await waitingFleet({ eu: "keyed", us: "keyed", za: "static" });
  await opened.fleet.drain("eu", { cluster: "eu" });
  await opened.fleet.pass(5000);
  const output = await run(opened, opened.all.slice(0, 2));
  assert.match(
    output,
    /Not moved \(eu is drained\):\n  main\S+\nwarning: the DNS servers of za ignore the request/,
  );
  assert.deepEqual(opened.fleet.answers("main"), ["us"]);
  await opened.fleet.undrain("eu", { cluster: "eu" });
  await opened.fleet.pass(2000);
  assert.deepEqual(opened.fleet.answers("main"), ["eu"]);
});

test("an invalid request gets a warning with the fix, and the command deletes it after 24 hours", async () => {
  const opened = await waitingFleet({ eu: "keyed", us: "keyed" });
  const { fleet, all, read, runtime } = opened;
  const { client } = fleet.clusters.get("eu")!;
  await fleet.complete(
    client.create(configMapType, { ...failbackConfigMap({}, "k8gb"), data: { host: main } }),
  );
  await fleet.pass(2000);
  assert.deepEqual(await fleet.events("eu"), [
    "FailbackRefused: the request has no effect: data.host is unknown; use only hosts, reason",
  ]);
  assert.deepEqual(fleet.answers("main"), ["us"]);
  const stores = await fleet.complete(realFleet(runtime.clock, [{ name: "eu", client, namespace: "k8gb" }]));
  const terminal = { print() {}, printError() {} };
  for (const [hours, left] of [
    [23, 1],
    [24, 0],
  ] as const) {
    const session = { fleet: stores, terminal, now: fleet.now + hours * 3_600_000 };
    await fleet.complete(failback({ hosts: [app] }, await read(all), session));
    assert.equal((await requests(opened, "eu")).length, left);
  }
});

test("a cluster that runs a version without failback requests does not get one", async () => {
  const opened = await waitingFleet({ eu: "keyed", us: "keyed" });
  const { fleet, all, bareServer } = opened;
  const { client } = fleet.clusters.get("us")!;
  const metadata = { namespace: "k8gb", name: fleetStateName };
  const state = await fleet.complete(client.get<ConfigMap>(configMapType, metadata));
  const { peersWithoutFailbacks, ...data } = state.data!;
  assert.equal(peersWithoutFailbacks, "");
  const older = await fleet.complete(bareServer(9));
  const namespace = { apiVersion: "v1", kind: "Namespace", metadata: { name: "k8gb" } };
  await fleet.complete(older.client.create(namespaceType, namespace));
  await fleet.complete(older.client.create(configMapType, { ...state, metadata, data }));
  await assert.rejects(run(opened, [older]), {
    message: /would have no effect: the DNS servers of us ignore the request/,
  });
  assert.match(
    await run(opened, [older, all[0]!]),
    /in cluster eu\.\n[^]*warning: the DNS servers of us ignore/,
  );
});

for (const [delay, expected] of [
  ["2m", ["Failback eu"]],
  ["manual", ["Failback eu", "FailbackRequested"]],
] as const)
  test(`the end of the failback delay ${delay} is in the history`, async () => {
    const opened = await waitingFleet({ eu: "keyed", us: "keyed" }, delay);
    const { fleet, all, read } = opened;
    const since = fleet.now;
    if (delay === "manual") await run(opened, all);
    await fleet.pass(120_000);
    const { entries } = (await read()).history({ since });
    assert.deepEqual(entries.map(({ cause, cluster = "" }) => `${cause} ${cluster}`.trim()).sort(), expected);
    assert.deepEqual(
      entries.flatMap(({ moves }) => moves),
      [{ from: ["us"], to: ["eu"], hosts: [main], hostCount: 1 }],
    );
  });
