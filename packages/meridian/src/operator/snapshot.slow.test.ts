import assert from "node:assert/strict";
import { test } from "node:test";
import { drainConfigMap, gslbType } from "@meridian/gslb";
import { configMapType, endpointSliceType, ingressType, serviceType } from "@meridian/kube";
import type { Disk } from "@meridian/runtime";
import { createIngress } from "../testdata/demo-objects.ts";
import { zone } from "../testdata/simulated-cluster.ts";
import { file, ref, startFleet, targets, unavailable } from "../testdata/snapshot-fleet.ts";

test("a replica that restarts without its API server answers, follows its peer, and catches up later", async () => {
  const { simulation, eu, us, pass, cut, logged } = await startFleet();
  await eu.setReady(false);
  await pass(2_000);
  const { serial } = eu.balancer.authority.zone(`_localtargets.${zone}`)!;
  cut();
  await eu.restart();
  await pass(3_000);
  assert.equal(eu.answer(), targets.us);
  assert.equal(eu.balancer.authority.zone(`_localtargets.${zone}`)?.serial, serial);
  assert.match(await eu.page("/readyz"), /^200 [^]*answering from a \d+ s old snapshot/);
  assert.match(await eu.page("/metrics"), /^meridian_snapshot_in_use 1$/m);
  assert.equal(eu.balancer.operator.readings.isLeading, false);

  await us.setReady(false);
  await eu.setReady(true);
  await pass(2_000);
  assert.equal(eu.answer(), "");

  simulation.heal();
  await pass(70_000);
  assert.deepEqual([eu.answer(), us.answer()], [targets.eu, targets.eu]);
  assert.doesNotMatch(await eu.page("/readyz"), /snapshot/);
  assert.match(await eu.page("/metrics"), /^meridian_snapshot_in_use 0$/m);
  assert.deepEqual(
    logged.flatMap(({ message, level }) =>
      level === "error" || message.includes("snapshot") ? [message] : [],
    ),
    [
      "the API server is unavailable; starting from the snapshot",
      "caught up with the API server; the snapshot is no longer in use",
    ],
  );
});

test("a drain survives, whether this cluster stores it or a peer that is down", async () => {
  for (const holder of ["eu", "us"] as const) {
    const fleet = await startFleet();
    const { simulation, eu, us, pass, cut } = fleet;
    await simulation.complete(
      fleet[holder].client.create(configMapType, drainConfigMap({ cluster: "eu" }, "k8gb")),
    );
    await pass(5_000);
    cut();
    us.node.crash();
    await eu.restart();
    await pass(10_000);
    const drains = [...(eu.balancer.operator.readings.drains ?? [])].flatMap(([, each]) => each);
    assert.deepEqual(
      drains.map(({ geoTag }) => geoTag),
      ["eu"],
      holder,
    );
  }
});

test("a failback delay survives", async () => {
  const { eu, us, pass, cut } = await startFleet({ "meridian/failback-delay": "2m" });
  for (const isReady of [false, true]) {
    await eu.setReady(isReady);
    await pass(5_000);
  }
  cut();
  await eu.restart();
  await pass(30_000);
  assert.deepEqual([eu.answer(), us.answer()], [targets.us, targets.us]);
  await pass(140_000);
  assert.deepEqual([eu.answer(), us.answer()], [targets.eu, targets.eu]);
});

test("a start with a working API server ignores the snapshot, despite slow lists and one failed request", async () => {
  const { simulation, eu, pass, logged } = await startFleet();
  eu.node.crash("process");
  await eu.setReady(false);
  let probes = 0;
  eu.intercept = async (target) => {
    if (target.includes("endpointslices")) await eu.node.runtime.clock.sleep(12_000);
    return target.endsWith("/meridian-fleet-state") && probes++ === 0 ? unavailable : undefined;
  };
  eu.node.restart();
  await eu.start();
  const answers = new Set<string>();
  simulation.onStep(() => void answers.add(eu.answer()));
  await pass(30_000);
  assert.deepEqual([...answers], ["", targets.us]);
  assert.ok(!logged.some(({ message }) => message.includes("snapshot")));
});

test("an API server that fails while the keys are listed delays the start until the snapshot supplies them", async () => {
  const { eu, pass } = await startFleet();
  let isFailing = false;
  eu.intercept = async (target) => {
    isFailing ||= target.includes("dns-keys");
    return isFailing ? unavailable : undefined;
  };
  await eu.restart();
  await pass(5_000);
  assert.equal(eu.answer(), targets.eu);
  assert.match(await eu.page("/metrics"), /^meridian_peer_mode\{.*mode="copy".*\} 1$/m);
});

test("a replica does not start without its keys while only their list fails", async () => {
  const { eu, pass } = await startFleet();
  eu.intercept = async (target) => (target.includes("dns-keys") ? unavailable : undefined);
  await eu.restart();
  await pass(40_000);
  assert.match(await eu.page("/readyz"), /^503 /);
});

test("restarts during an outage do not make the snapshot younger", async () => {
  const { eu, pass, cut, logged } = await startFleet();
  const settings = { MERIDIAN_SNAPSHOT_MAX_AGE_SECONDS: "90" };
  cut();
  await pass(50_000);
  await eu.restart(settings);
  await pass(50_000);
  assert.equal(eu.answer(), targets.eu);
  await eu.restart(settings);
  await pass(10_000);
  assert.match(await eu.page("/readyz"), /^503 not ready: waiting for the API server/);
  const { problem } = logged.find(({ message }) => message.includes("no usable snapshot"))!.fields;
  assert.match(problem as string, /^it is 1\d\d s old, and MERIDIAN_SNAPSHOT_MAX_AGE_SECONDS is 90$/);
});

test("the snapshot of an idle cluster does not expire", async () => {
  const { eu, pass, cut } = await startFleet();
  await pass(150_000);
  cut();
  await eu.restart({ MERIDIAN_SNAPSHOT_MAX_AGE_SECONDS: "90" });
  await pass(3_000);
  assert.equal(eu.answer(), targets.eu);
});

for (const [problem, content, settings] of [
  ["it is damaged", (bytes: Uint8Array) => bytes.subarray(0, -1), {}],
  [
    "it was written with a different DNS_ZONES",
    (bytes: Uint8Array) => bytes,
    { DNS_ZONES: `example.com:${zone}:5` },
  ],
] as const)
  test(`a snapshot is ignored if ${problem}`, async () => {
    const { simulation, eu, pass, cut, logged } = await startFleet();
    cut();
    eu.node.crash("process");
    eu.node.disk.write(file, content(eu.node.disk.read(file)!));
    eu.node.restart();
    await eu.start(settings);
    await pass(20_000);
    assert.match(await eu.page("/readyz"), /^503 not ready: waiting for the API server/);
    assert.equal(
      logged.find(({ message }) => message.includes("no usable snapshot"))?.fields["problem"],
      problem,
    );
    simulation.heal();
    await pass(70_000);
    assert.equal(eu.answer(), targets.eu);
    assert.deepEqual(
      logged.filter(({ level }) => level === "error"),
      [],
    );
  });

test("a failing disk is logged once, affects no answer, and is written to again when it recovers", async () => {
  const { eu, pass, cut, logged } = await startFleet();
  eu.node.disk.fail(new Error("no space left on device"));
  await eu.setReady(false);
  await pass(20_000);
  assert.equal(eu.answer(), targets.us);
  const warnings = logged.filter(({ message }) => message.startsWith("failed to write the snapshot"));
  assert.equal(warnings.length, 1);
  assert.match(JSON.stringify(warnings), /make the volume of MERIDIAN_SNAPSHOT_FILE writable/);
  assert.match(await eu.page("/metrics"), /^meridian_snapshot_write_failing 1$/m);
  eu.node.disk.fail(undefined);
  await pass(2_000);
  assert.match(await eu.page("/metrics"), /^meridian_snapshot_write_failing 0$/m);
  cut();
  await eu.restart();
  await pass(3_000);
  assert.equal(eu.answer(), targets.us);
});

test("a snapshot in a read-only folder is not used, because it could be neither replaced nor removed", async (t) => {
  const { eu, pass, cut, logged } = await startFleet();
  for (const method of ["replace", "remove"] as const)
    t.mock.method(Object.getPrototypeOf(eu.node.runtime.disk) as Disk, method, () =>
      Promise.reject(new Error("EROFS")),
    );
  await eu.setReady(false);
  await pass(5_000);
  cut();
  await eu.restart();
  await pass(10_000);
  assert.match(await eu.page("/readyz"), /^503 not ready: waiting for the API server/);
  assert.match(JSON.stringify(logged), /it may be outdated, because its folder is not writable: EROFS/);
});

const smallCaches = { MERIDIAN_BUDGET_CACHE_MIB: "1" };

test("a snapshot file that exceeds the cache budget is not read", async () => {
  const { eu, pass, cut, complete, logged } = await startFleet();
  cut();
  await complete(eu.node.runtime.disk.replace(file, new Uint8Array(2 ** 21)));
  await eu.restart(smallCaches);
  await pass(10_000);
  assert.match(JSON.stringify(logged), /it cannot be read: it exceeds the cache budget of 1 MiB/);
});

test("a disk without openReader reads the snapshot once", async (t) => {
  const { eu, pass, cut } = await startFleet();
  cut();
  const read = t.mock.method(Object.getPrototypeOf(eu.node.runtime.disk) as Disk, "read");
  await eu.restart();
  await pass(10_000);
  assert.equal(read.mock.calls.filter((call) => call.arguments[0] === file).length, 1);
});

/** Makes the Ingress of `app` too large for eu's caches. */
async function startWithIgnoredIngress(resourceRef: object) {
  const fleet = await startFleet();
  const { eu, pass, complete } = fleet;
  const patchIngress = (metadata: object) =>
    complete(eu.client.patch(ingressType, ref, { type: "merge", body: { metadata } }));
  await eu.restart(smallCaches);
  await patchIngress({ labels: { app: "shop" } });
  await complete(eu.client.patch(gslbType, ref, { type: "merge", body: { spec: { resourceRef } } }));
  await pass(30_000);
  await patchIngress({ annotations: { dense: ",".repeat(100_000) } });
  await pass(30_000);
  assert.match(await eu.page("/metrics"), /^meridian_budget_refused.*kind="Ingress"/m);
  return fleet;
}

for (const [how, resourceRef] of Object.entries({
  names: {},
  selects: { name: null, matchLabels: { app: "shop" } },
}))
  for (const meanwhile of ["stays", "is deleted"])
    test(`a Gslb keeps its addresses after a start from the snapshot if the Ingress that it ${how} is ignored and ${meanwhile}`, async () => {
      const { simulation, eu, us, pass, cut, complete } = await startWithIgnoredIngress(resourceRef);
      cut();
      await eu.restart(smallCaches);
      await pass(10_000);
      assert.deepEqual([eu.answer(), us.answer()], [targets.eu, targets.eu]);

      if (meanwhile === "is deleted") await complete(eu.client.delete(ingressType, ref));
      simulation.heal();
      await pass(70_000);
      const expected = meanwhile === "stays" ? targets.eu : targets.us;
      assert.deepEqual([eu.answer(), us.answer()], [expected, expected]);
    });

test("the snapshot has the last health of a backend whose Service and EndpointSlice are ignored", async () => {
  const { eu, pass, cut, complete, simulation } = await startFleet();
  const cachedCounts = () =>
    [serviceType, endpointSliceType].map(
      ({ kind }) => eu.balancer.operator.copies.find(({ type }) => type.kind === kind)!.status.objects,
    );
  const before = cachedCounts();
  await eu.restart(smallCaches);
  const ports = Array.from({ length: 19_000 }, (_, at) => ({ name: `p${at}`, port: at + 1 }));
  await complete(
    eu.client.patch(serviceType, ref, {
      type: "merge",
      body: { metadata: { annotations: { "meridian/dense": ",".repeat(100_000) } } },
    }),
  );
  await complete(eu.client.patch(endpointSliceType, ref, { type: "merge", body: { ports } }));
  for (const isReady of [false, true]) {
    await pass(70_000);
    await eu.setReady(isReady);
    await pass(3_000);
    cut();
    await eu.restart(smallCaches);
    await pass(10_000);
    assert.equal(eu.answer(), isReady ? targets.eu : targets.us);
    assert.deepEqual(
      cachedCounts(),
      before.map((count) => count - 1),
    );
    simulation.heal();
  }
});

test("the snapshot has an object that was fetched again after it had been ignored", async () => {
  const { eu, pass, cut, complete } = await startFleet();
  const cachedIngresses = () =>
    eu.balancer.operator.copies.find(({ type }) => type.kind === "Ingress")!.status.objects;
  const metadata = { ...ref, name: "other", annotations: { dense: ",".repeat(40_000) } };
  await eu.restart(smallCaches);
  await complete(
    eu.client.create(serviceType, {
      apiVersion: "v1",
      kind: "Service",
      metadata: { ...metadata, annotations: { "meridian/dense": metadata.annotations.dense } },
      spec: { type: "ExternalName", externalName: "example.org" },
    }),
  );
  await complete(createIngress(eu.client, "other"));
  await complete(
    eu.client.patch(ingressType, { ...ref, name: "other" }, { type: "merge", body: { metadata } }),
  );
  await pass(30_000);
  assert.equal(cachedIngresses(), 1);
  await complete(eu.client.delete(serviceType, { ...ref, name: "other" }));
  await pass(30_000);
  cut();
  await eu.restart(smallCaches);
  await pass(10_000);
  assert.equal(cachedIngresses(), 2);
});
