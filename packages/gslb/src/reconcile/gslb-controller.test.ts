import assert from "node:assert/strict";
import { test } from "node:test";
import type { InformerHandler } from "@meridian/controller";
import { type KubeObject } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { BudgetLedger } from "../budget/budget-ledger.ts";
import { GslbAdmission } from "../budget/gslb-admission.ts";
import { PeerOnlyAdmission } from "../budget/peer-only-admission.ts";
import type { Gslb } from "../resources/gslb.ts";
import { recordDecisions } from "../decide/record-decisions.ts";
import { withDecisions } from "../status/decision-annotation.ts";
import { desiredEndpoint } from "../status/desired-dns-endpoint.ts";
import { sliceStepsMax } from "../tasks/sliced-work.ts";
import type { GslbController } from "./gslb-controller.ts";
import { watchCluster } from "./triggers.ts";
import { controllerFixture, echo, gslbWith } from "../testdata/controller-fixture.ts";

/** How often a Gslb with this many hosts is planned while 1,000 peer answers arrive in one second. */
async function plansInASecond(hostCount: number): Promise<number> {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const rules = Array.from({ length: hostCount }, (_, index) => ({
    host: `app-${index}.cloud.example.com`,
    http: { paths: [] },
  }));
  const gslb: Gslb = {
    apiVersion: "k8gb.io/v1beta1",
    kind: "Gslb",
    metadata: { namespace: "demo", name: "app", uid: "1" },
    spec: { strategy: { type: "roundRobin" }, ingress: { rules } },
  };
  let plans = 0;
  const gslbs = controllerFixture(runtime, {
    cached: () => gslb,
    updateStatus: echo,
    onPlan: () => (plans += 1),
  });
  const stop = new AbortController();
  const running = gslbs.run(stop.signal);
  gslbs.controller.enqueue("demo/app");
  for (let ms = 0; ms < 1000; ms += 1) {
    await simulation.complete(runtime.clock.sleep(1));
    gslbs.enqueueHost("app-0.cloud.example.com");
  }
  stop.abort();
  await simulation.complete(running);
  return plans;
}

test("a Gslb with few hosts is reconciled after every change", async () => {
  assert.ok((await plansInASecond(1)) >= 1000);
});

test("a Gslb with thousands of hosts is throttled", async () => {
  assert.equal(await plansInASecond(1120), 2);
  assert.equal(await plansInASecond(2520), 1);
});

/** Returns a function that makes time pass during synchronous work. */
function busyClock({ clock }: Runtime): (ms: number) => void {
  const monotonicMs = clock.monotonicMs.bind(clock);
  let busyMs = 0;
  clock.monotonicMs = () => monotonicMs() + busyMs;
  return (ms) => void (busyMs += ms);
}

test("a slow plan of dozens of hosts lets another namespace pass", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const spend = busyClock(runtime);
  const gslbs = controllerFixture(runtime, {
    cached: (key) => gslbWith(key, key === "tenant/large" ? 90 : 1),
    updateStatus: echo,
    onPlan() {},
    onDecide: () => spend(1),
  });
  const stop = new AbortController();
  const running = [gslbs.run(stop.signal), gslbs.slices.run(stop.signal)];
  await simulation.complete(runtime.clock.sleep(1));
  for (const key of ["tenant/large", "demo/small"]) gslbs.controller.enqueue(key);
  await simulation.complete(runtime.clock.sleep(1_000));
  assert.deepEqual(
    [...gslbs.plans].map(([key, { plan }]) => `${key} ${plan.hosts.length}`),
    ["demo/small 1", "tenant/large 90"],
  );
  stop.abort();
  await simulation.complete(Promise.all(running));
});

test("a namespace whose references are slow is planned after the start, and the others before it", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const { clock } = runtime;
  const spend = busyClock(runtime);
  const gslbs = controllerFixture(runtime, {
    cached: (key) => gslbWith(key, 1),
    updateStatus: echo,
    onPlan() {},
    onRead: (key) => spend(key.startsWith("slow/") ? 3_000 : 1),
  });
  const keys = ["fast/a", "fast/b", "fast/c", "slow/d", "slow/e", "slow/f"];
  const stop = new AbortController();
  const running = [gslbs.run(stop.signal)];
  for (const key of keys) gslbs.controller.enqueue(key);
  await simulation.complete(gslbs.controller.idle());
  assert.deepEqual([...gslbs.plans.keys()].sort(), keys.slice(0, -1));
  running.push(gslbs.slices.run(stop.signal));
  await simulation.complete(clock.sleep(100));
  assert.deepEqual([...gslbs.plans.keys()].sort(), keys);
  stop.abort();
  await simulation.complete(Promise.all(running));
});

/** `run` plans the 1,000 hosts of `tenant/large` in slices, and makes a change during the first host's. */
function slicingFixture(large: Pick<Gslb, "status"> = {}) {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const stored = new Map<string, Gslb>();
  const decided: string[] = [];
  let onHost = (_label: string): void => {};
  const ledger = new BudgetLedger(runtime, { totalBytes: 20e6, namespaceBytes: 20e6, objectBytes: 20e6 });
  ledger.on("change", (_kind, key) => gslbs.controller.enqueue(key));
  const gslbs = controllerFixture(runtime, {
    cached: (key) => stored.get(key)!,
    updateStatus: echo,
    onPlan() {},
    onDecide(host) {
      decided.push(host.split(".")[0]!);
      onHost(decided.at(-1)!);
    },
    onRemoveHost: () => removals.push(gslbs.read("tenant/large") !== undefined ? "served" : "withdrawn"),
    admission: new GslbAdmission(ledger, new PeerOnlyAdmission(ledger, undefined), { peerCount: () => 0 }),
  });
  /** For each host that is no longer tracked, the state of the large Gslb's records. */
  const removals: string[] = [];
  const put = (key: string, labels: readonly string[] | undefined): void => {
    const [namespace = "", name = ""] = key.split("/");
    const paths = [{ pathType: "Prefix", backend: { service: { name } } }];
    const rules = labels?.map((label) => ({ host: `${label}.cloud.example.com`, http: { paths } }));
    const creationTimestamp = name === "oldest" ? "2020-01-01T00:00:00Z" : "2021-01-01T00:00:00Z";
    const metadata = { namespace, name, uid: key, creationTimestamp };
    const spec = { strategy: { type: "roundRobin" }, ingress: { rules: rules ?? [] } };
    if (rules === undefined) stored.delete(key);
    else
      stored.set(key, {
        apiVersion: "k8gb.io/v1beta1",
        kind: "Gslb",
        metadata,
        spec,
        ...(name === "large" && large),
      });
    gslbs.controller.enqueue(key);
  };
  const labels = Array.from({ length: 1000 }, (_, index) => `h${index}`);
  /** The number of hosts in each new plan that is published. */
  const published: string[] = [];
  const seen = new Set<unknown>([undefined]);
  gslbs.on("records", (key) => {
    const plan = gslbs.plans.get(key)?.plan;
    if (!seen.has(plan)) published.push(`${key} ${plan?.hosts.length}`);
    seen.add(plan);
  });
  const run = async (change: () => void, isDue = (_label: string) => decided.length === 1): Promise<void> => {
    const stop = new AbortController();
    const running = Promise.all([gslbs.slices.run(stop.signal), gslbs.run(stop.signal)]);
    await simulation.complete(runtime.clock.sleep(1));
    onHost = (label) => {
      if (isDue(label)) change();
    };
    put("tenant/large", labels);
    await simulation.complete(runtime.clock.sleep(2000));
    stop.abort();
    await simulation.complete(running);
  };
  return { gslbs, ledger, stored, put, decided, published, removals, simulation, run };
}

/** The Gslbs that serve `h0` after each zone update, without repeats. Like the publisher, it reads in a microtask. */
function servingGslbs(gslbs: GslbController): readonly string[] {
  const serving = new Set<string>();
  const updates: string[] = [];
  const touched = new Set<string>();
  const update = (): void => {
    for (const key of touched) {
      const names = gslbs.read(key)?.source.records.map(({ dnsName }) => dnsName) ?? [];
      if (names.includes("h0.cloud.example.com")) serving.add(key);
      else serving.delete(key);
    }
    touched.clear();
    if ([...serving].join() !== (updates.at(-1) ?? "")) updates.push([...serving].join());
  };
  gslbs.on("records", (key) => {
    touched.add(key);
    queueMicrotask(update);
  });
  return updates;
}

test("a Gslb with few hosts but many addresses is planned in slices", async () => {
  const { stored, put, published, run } = slicingFixture();
  const addresses = Array.from({ length: 200 }, (_, index) => `192.0.2.${index}`).join();
  await run(() => {
    put("tenant/large", undefined);
    put("a/wide", others.slice(0, 90));
    const wide = stored.get("a/wide")!;
    const annotations = { "k8gb.io/exposed-ip-addresses": addresses };
    stored.set("a/wide", { ...wide, metadata: { ...wide.metadata, annotations } });
    put("demo/small", ["app"]);
  });
  assert.deepEqual(published, ["demo/small 1", "a/wide 90"]);
});

type Put = ReturnType<typeof slicingFixture>["put"];
const others = Array.from({ length: 150 }, (_, index) => `other${index}`);

for (const [name, change, expected] of [
  ["an older Gslb takes it", (put) => put("demo/oldest", ["h0"]), ["demo/oldest"]],
  ["an older large Gslb takes it", (put) => put("demo/oldest", ["h0", ...others]), ["demo/oldest"]],
  [
    "its Gslb is deleted",
    (put) => (put("tenant/next", ["h0", ...others]), put("tenant/large", undefined)),
    ["tenant/next"],
  ],
  ["its Gslb drops it", (put) => (put("z/next", ["h0"]), put("tenant/large", others)), ["z/next"]],
] as const satisfies [string, (put: Put) => void, string[]][])
  test(`a host of a large Gslb changes owner in one update when ${name}`, async () => {
    const { gslbs, put, run } = slicingFixture();
    const updates = servingGslbs(gslbs);
    gslbs.once("records", () => queueMicrotask(() => queueMicrotask(() => change(put))));
    await run(() => {});
    assert.deepEqual(updates, ["tenant/large", ...expected]);
  });

test("a host that is added to a large Gslb and then removed from a small one is never withdrawn", async () => {
  const { gslbs, put, run } = slicingFixture();
  const updates = servingGslbs(gslbs);
  put("tenant/oldest", ["h0"]);
  gslbs.once("records", () =>
    queueMicrotask(() => {
      put("tenant/next", ["h0", ...others]);
      put("tenant/oldest", ["app"]);
    }),
  );
  await run(
    () => put("tenant/large", undefined),
    (label) => label === "other0",
  );
  assert.deepEqual(
    [updates[0], updates.includes(""), updates.at(-1)],
    ["tenant/oldest", false, "tenant/next"],
  );
});

test("a host is withdrawn if its next owner is deleted before it is planned", async () => {
  const { gslbs, put, run } = slicingFixture();
  const updates = servingGslbs(gslbs);
  gslbs.on("records", (key) => {
    if (key === "tenant/large" && gslbs.plans.size === 1 && gslbs.plans.has(key))
      put("z/next", ["h0", ...others]);
    if (key === "z/next" && gslbs.plans.has("tenant/large")) put("tenant/large", undefined);
  });
  await run(
    () => put("z/next", undefined),
    (label) => label === "other1" && gslbs.claims.holder("h0.cloud.example.com") === "z/next",
  );
  assert.deepEqual(updates, ["tenant/large", ""]);
});

test("another Gslb waits for at most one slice while a host moves to a large one", async () => {
  const { gslbs, put, decided, run } = slicingFixture();
  put("z/first", ["h0"]);
  gslbs.on("records", (key) => key === "tenant/large" && put("z/first", undefined));
  await run(
    () => put("demo/app", ["app"]),
    (label) => label === "h0" && gslbs.plans.has("tenant/large") && !decided.includes("app"),
  );
  assert.ok(decided.includes("app"));
  assert.ok(decided.indexOf("app") - decided.lastIndexOf("h0") <= sliceStepsMax);
});

test("another Gslb waits for at most one slice of a large one", async () => {
  const { put, decided, published, run } = slicingFixture();
  await run(() => put("demo/app", ["app"]));
  assert.ok(decided.indexOf("app") <= sliceStepsMax);
  assert.deepEqual(published, ["demo/app 1", "tenant/large 1000"]);
});

test("a Gslb that changes between two slices is planned again, after the older plan is published", async () => {
  const { put, published, run } = slicingFixture();
  await run(() => put("tenant/large", ["h0"]));
  assert.deepEqual(published, ["tenant/large 1000", "tenant/large 1"]);
});

for (const [name, isAnnotated, expected] of [
  ["is not planned again if its DNSEndpoint is up to date", true, ["tenant/large 1000"]],
  [
    "is planned again if its DNSEndpoint lacks the decisions",
    false,
    ["tenant/large 1000", "tenant/large 1000"],
  ],
] as const)
  test(`a large Gslb ${name}`, async () => {
    const { gslbs, stored, published, run } = slicingFixture();
    let isStored = false;
    gslbs.on("records", (key) => {
      const latest = gslbs.plans.get(key);
      if (latest === undefined || isStored) return;
      isStored = true;
      const endpoint = desiredEndpoint(stored.get(key)!, latest.plan.records!);
      gslbs.stored.checkEndpoint(
        stored.get(key)!,
        withDecisions(endpoint, isAnnotated ? recordDecisions(latest) : []),
      );
    });
    await run(() => {});
    assert.deepEqual(published, expected);
  });

for (const [name, versions, plans] of [
  ["is not planned again after its own status write", ["other", "planned"], 1],
  ["is not planned again after an update that keeps its status", ["other", "other"], 1],
  ["is planned again after someone else's status write", ["planned", "other"], 2],
  ["is planned again if an update follows someone else's status write", ["planned", "other", "other"], 2],
] as const)
  test(`a large Gslb ${name}`, async () => {
    const { gslbs, stored, published, run } = slicingFixture();
    gslbs.once("records", (key) => {
      const planned = gslbs.plans.get(key)!.plan.status;
      const statuses = { planned, other: { ...planned, serviceHealth: {} } };
      const objects = versions.map((version) => ({ ...stored.get(key)!, status: statuses[version] }));
      for (let at = 1; at < objects.length; at++) gslbs.stored.checkStatus(objects[at - 1]!, objects[at]!);
    });
    await run(() => {});
    assert.equal(published.length, plans);
  });

for (const [name, labels] of [
  ["is deleted", undefined],
  ["keeps only one host", ["app"]],
] as const)
  test(`a large Gslb that ${name} releases its hosts in slices, and serves them until then`, async () => {
    const { gslbs, put, removals, simulation, run } = slicingFixture();
    gslbs.once("records", () => put("tenant/large", labels));
    const counts = new Set<number>();
    simulation.onStep(() => counts.add(removals.length));
    await run(() => {});
    assert.deepEqual([removals.length, [...new Set(removals)]], [1000, ["served"]]);
    assert.ok(counts.size > 1000 / sliceStepsMax, [...counts].join());
    assert.equal(gslbs.plans.get("tenant/large")?.plan.hosts.length, labels?.length);
  });

test("a Gslb that is deleted between two slices gets no plan", async () => {
  const { gslbs, put, published, run } = slicingFixture();
  await run(() => put("tenant/large", undefined));
  assert.deepEqual([published, gslbs.plans.size], [[], 0]);
});

test("a Gslb that loses a host between two slices never publishes it", async () => {
  const { put, published, run } = slicingFixture();
  await run(() => put("demo/app", ["h0"]));
  assert.deepEqual(published, ["demo/app 1", "tenant/large 999"]);
});

test("a host that keeps changing owner does not keep a large claimant from being planned", async () => {
  const { gslbs, put, run } = slicingFixture();
  for (const name of ["a", "b", "c", "d"]) put(`demo/${name}`, ["h0"]);
  let attempts = 0;
  await run(
    () => put("demo/oldest", ++attempts % 2 === 1 ? ["h0"] : []),
    (label) => label === "h1" && !gslbs.plans.has("tenant/large") && attempts < 20,
  );
  assert.equal(attempts, 2);
});

test("a Gslb that gets room in the budget between two slices gets its new hosts", async () => {
  const servers = Array.from({ length: 200 }, (_, index) => ({ host: `h${index}.cloud.example.com` }));
  const { ledger, published, run } = slicingFixture({
    status: { geoTag: "eu", healthyRecords: {}, serviceHealth: {}, servers },
  });
  ledger.record({ kind: "DNSEndpoint", namespace: "demo", name: "x", since: "", bytes: 15e6, heldBytes: 0 });
  await run(() => ledger.release("DNSEndpoint", "demo/x"));
  assert.deepEqual(published, ["tenant/large 200", "tenant/large 1000"]);
});

test("a Gslb whose share of ready endpoints changes during its first plan is planned again", async () => {
  const { gslbs, published, run } = slicingFixture();
  let handler: InformerHandler = {};
  const ignored = { addHandler() {}, onChange() {}, onState() {} };
  const slices = { addHandler: (added: InformerHandler) => (handler = added) };
  const kinds = ["gslbs", "endpoints", "ingresses", "services", "zones", "optional"];
  const cache = { ...Object.fromEntries(kinds.map((name) => [name, ignored])), slices };
  watchCluster({ cache, gslbs } as never, async () => {});
  const slice = (...ready: readonly boolean[]) => ({
    apiVersion: "discovery.k8s.io/v1",
    kind: "EndpointSlice",
    metadata: { namespace: "tenant", name: "large-1", labels: { "kubernetes.io/service-name": "large" } },
    endpoints: ready.map((each, index) => ({ addresses: [`10.1.0.${index}`], conditions: { ready: each } })),
  });
  await run(() => void handler.onUpdate?.(slice(true), slice(true, false), { resync: false }));
  assert.deepEqual(published, ["tenant/large 1000", "tenant/large 1000"]);
});

for (const order of ["the watch event precedes the response", "the response precedes the watch event"]) {
  test(`an annotation set after a status write takes effect immediately when ${order}`, async () => {
    const simulation = new Simulation({ seed: 1 });
    const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
    const ingress = { rules: [{ host: "app.cloud.example.com", http: { paths: [] } }] };
    let cached: Gslb = {
      apiVersion: "k8gb.io/v1beta1",
      kind: "Gslb",
      metadata: { namespace: "demo", name: "app", uid: "1", generation: 1, resourceVersion: "1" },
      spec: { strategy: { type: "roundRobin" }, ingress },
    };
    let version = 1;
    const gslbs = controllerFixture(runtime, {
      cached: () => cached,
      async updateStatus(_type, object) {
        version += 1;
        const written = { ...object, metadata: { ...object.metadata, resourceVersion: String(version) } };
        if (order.startsWith("the watch event")) cached = written;
        return written;
      },
      onPlan() {},
    });
    const stop = new AbortController();
    const running = gslbs.run(stop.signal);
    gslbs.controller.enqueue("demo/app");
    await simulation.complete(runtime.clock.sleep(10));

    const annotations = { "k8gb.io/exposed-ip-addresses": "192.0.2.9" };
    version += 1;
    cached = { ...cached, metadata: { ...cached.metadata, annotations, resourceVersion: String(version) } };
    gslbs.controller.enqueue("demo/app");
    await simulation.complete(runtime.clock.sleep(10));
    assert.deepEqual(gslbs.plans.get("demo/app")?.exposed.targets?.A, ["192.0.2.9"]);
    stop.abort();
    await simulation.complete(running);
  });
}

test("when k8gb's CRD prunes conditions, the status is written once and each event is recorded once", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  let gslb: Gslb = {
    apiVersion: "k8gb.io/v1beta1",
    kind: "Gslb",
    metadata: { namespace: "demo", name: "app", uid: "1" },
    spec: {
      strategy: { type: "roundRobin" },
      ingress: { rules: [{ host: "elsewhere.org", http: { paths: [] } }] },
    },
  };
  let [plans, writes] = [0, 0];
  const reasons: string[] = [];
  const gslbs = controllerFixture(runtime, {
    cached: () => gslb,
    updateStatus: async <T extends KubeObject>(_type: unknown, object: T): Promise<T> => {
      writes += 1;
      const { conditions: _pruned, observedGeneration: _too, ...status } = (object as Gslb).status!;
      gslb = { ...gslb, status };
      return gslb as unknown as T;
    },
    onPlan: () => (plans += 1),
    onEvent: (reason) => reasons.push(reason),
  });
  const stop = new AbortController();
  const running = gslbs.run(stop.signal);
  for (let round = 0; round < 5; round += 1) {
    gslbs.controller.enqueue("demo/app");
    await simulation.complete(runtime.clock.sleep(1000));
  }
  assert.equal(plans, 5);
  assert.equal(writes, 1);
  assert.ok(reasons.includes("HostOutsideZones"));
  assert.equal(new Set(reasons).size, reasons.length);
  stop.abort();
  await simulation.complete(running);
});
