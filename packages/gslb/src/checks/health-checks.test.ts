import assert from "node:assert/strict";
import { test } from "node:test";
import { NetworkError, silentLogger, type Network, type TcpConnection } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { healthHistory } from "../decide/health/health-labels.ts";
import { planCheck } from "../decide/health/health-check-plan.ts";
import { TaskScope } from "../tasks/task-scope.ts";
import { checkOf, type CheckSample } from "../testdata/health-check-samples.ts";
import { HealthChecks } from "./health-checks.ts";

const [address, otherAddress, outside] = ["10.1.0.1", "10.1.0.2", "10.2.0.1"];
const ok = "HTTP/1.1 200 OK\r\n\r\n";
const manyHosts = (count: number, prefix: string): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`);

/** An operator's checks and an ingress controller, which never responds to hosts that start with `hang`. */
async function setUp(
  options: { networks?: string[]; concurrency?: number; connectTcp?: Network["connectTcp"] } = {},
) {
  const { networks = ["10.1.0.0/24"], concurrency = 32, connectTcp } = options;
  const simulation = new Simulation({ seed: 1, link: { delayMs: { min: 1, max: 2 }, loss: 0 } });
  const operator = simulation.node({ name: "operator", addresses: ["10.0.0.1"] });
  const { runtime } = simulation.node({ name: "ingress", addresses: [address, otherAddress, outside] });
  const ingress = {
    respond: (_request: string, _address: string): readonly string[] => [ok],
    connections: [] as { readonly to: string; readonly atMs: number }[],
    requests: [] as string[],
  };
  const serve = async (connection: TcpConnection): Promise<void> => {
    ingress.connections.push({ to: connection.local.address, atMs: simulation.nowMs });
    for await (const chunk of connection.received) {
      const request = Buffer.from(chunk).toString();
      ingress.requests.push(request);
      if (request.includes("Host: hang")) continue;
      for (const part of ingress.respond(request, connection.local.address)) {
        await runtime.clock.sleep(20);
        await connection.write(Buffer.from(part));
      }
      await connection.end();
    }
  };
  const onConnection = (connection: TcpConnection): void => void serve(connection).catch(() => {});
  for (const each of [address, otherAddress, outside])
    await simulation.complete(runtime.network.listenTcp({ address: each, port: 80, onConnection }));

  const tasks = new TaskScope(silentLogger);
  const { clock, random, network: simulated } = operator.runtime;
  const warnings: { message: string; furtherHosts?: number }[] = [];
  const log = {
    ...silentLogger,
    warn: (message: string, fields = {}) => void warnings.push({ message, ...fields }),
  };
  const network = connectTcp === undefined ? simulated : ({ connectTcp } as Network);
  const checks = new HealthChecks(
    { clock, random, log, network },
    { config: { networks, concurrency }, tasks },
  );
  const changes: string[] = [];
  checks.on("change", (key) => changes.push(key));
  const set = (
    key: string,
    given: { sample?: CheckSample; hosts?: string[]; addresses?: string[] } = {},
  ): void => {
    const { sample, hosts = ["app"], addresses = [address] } = given;
    const facts = {
      exposed: { A: addresses, AAAA: [] },
      history: healthHistory({ answers: [], published: [] }),
      probes: undefined,
      verdicts: checks.verdictsOf(key),
    };
    checks.set(
      key,
      hosts.map((host) => ({ host, check: planCheck(checkOf(sample), { host, ...facts }) })),
    );
  };
  const state = (key: string, host = "app", at = address): string =>
    Object.values(checks.verdictsOf(key)(host, at) ?? {}).join(": ");
  const advance = (ms: number): Promise<void> => simulation.run({ untilMs: simulation.nowMs + ms });
  return { simulation, operator, ingress, tasks, checks, changes, warnings, set, state, advance };
}

test("an address goes down and up within the documented times, with one event per change", async () => {
  const { simulation, set, state, advance, changes } = await setUp();
  set("a/app");
  assert.equal(state("a/app"), "unknown");
  for (let round = 0; round < 2; round++) {
    await advance(12_000);
    assert.equal(state("a/app"), "passing");
    simulation.partition("operator", "ingress");
    await advance(10_000);
    assert.equal(state("a/app"), "passing");
    await advance(7_000);
    assert.equal(state("a/app"), "failing: no response");
    await advance(60_000);
    simulation.heal();
  }
  assert.equal(changes.length, 4);
});

const responses: readonly (readonly [parts: readonly string[], state: string])[] = [
  [["HTTP/1.0 204\r\n"], "passing"],
  [["HT", "TP/1.1 2", "00", " OK"], "passing"],
  [["HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n", "HTTP/1.1 100 Continue\n\n", ok], "passing"],
  [["HTTP/1.1 503 Unavailable\r\n\r\n", ok], "failing: unexpected status code"],
  [["HTTP/1.1 2000 OK\r\n\r\n"], "failing: no response"],
  [["SSH-2.0-OpenSSH\r\n", ok], "failing: no response"],
  [["HTTP/1.1 100 Continue\r\n\r\n".repeat(1000), ok], "failing: no response"],
  [[], "failing: no response"],
];
for (const [parts, expected] of responses)
  test(`the response ${JSON.stringify(parts.join("").slice(0, 40))} is ${expected}`, async () => {
    const { ingress, set, state, advance } = await setUp();
    ingress.respond = () => parts;
    set("a/app");
    await advance(17_000);
    assert.equal(state("a/app"), expected);
  });

test("each host has its own verdict on each address", async () => {
  const { ingress, set, state, advance } = await setUp();
  ingress.respond = (request, to) => (request.includes("Host: b\r\n") && to === address ? [] : [ok]);
  set("a/app", { hosts: ["a", "b"], addresses: [address, otherAddress] });
  await advance(17_000);
  assert.deepEqual(
    [state("a/app", "a"), state("a/app", "b"), state("a/app", "b", otherAddress)],
    ["passing", "failing: no response", "passing"],
  );
});

test("identical probes are sent once, judged separately, and stop with their last user", async () => {
  const { ingress, checks, set, state, advance } = await setUp();
  set("a/app");
  set("b/app", { sample: { "status-codes": "204", fall: "1" } });
  await advance(50_000);
  assert.equal(ingress.connections.length, 10);
  assert.deepEqual([state("a/app"), state("b/app")], ["passing", "failing: unexpected status code"]);
  checks.set("a/app", []);
  await advance(50_000);
  assert.equal(ingress.connections.length, 20);
  set("b/app", { addresses: [] });
  await advance(50_000);
  assert.equal(ingress.connections.length, 20);
  assert.equal(state("b/app"), "");
});

test("probes are spread over the interval, and reconciles do not disturb them", async () => {
  const { ingress, set, advance } = await setUp();
  for (let second = 0; second < 10; second++) {
    ingress.connections.length = 0;
    set("a/app", { hosts: manyHosts(200, "app") });
    await advance(1000);
    assert.ok(
      ingress.connections.length > 20 && ingress.connections.length < 60,
      `${ingress.connections.length}`,
    );
  }
});

test("editing a check keeps the verdict until the new probes reach their count", async () => {
  const { ingress, set, state, advance, changes } = await setUp();
  ingress.respond = (request) => (request.startsWith("GET /healthz ") ? [ok] : []);
  set("a/app");
  await advance(17_000);
  set("a/app", { sample: { interval: "1s" } });
  await advance(10_000);
  set("a/app", { sample: { path: "/healthz" } });
  await advance(5_000);
  assert.deepEqual([state("a/app"), changes.length], ["failing: no response", 1]);
  await advance(7_000);
  assert.deepEqual([state("a/app"), changes.length], ["passing", 2]);
});

test("a stored failure lasts until the rise count", async () => {
  const { checks, state, advance } = await setUp();
  const addresses = [{ address, state: "failing", cause: "no response" }] as const;
  checks.set("a/app", [{ host: "app", check: { settings: checkOf({ host: "app" }), addresses } }]);
  await advance(5_000);
  assert.equal(state("a/app"), "failing: no response");
  await advance(7_000);
  assert.equal(state("a/app"), "passing");
});

test("only addresses in the listed networks get a connection", async () => {
  for (const [networks, expected, reached] of [
    [["10.1.0.0/24"], "notAllowed", [address]],
    [[], "disabled", []],
  ] as const) {
    const { ingress, set, state, advance } = await setUp({ networks: [...networks] });
    set("a/app", { addresses: [address, outside, `::ffff:${outside}`] });
    await advance(60_000);
    assert.equal(state("a/app", "app", outside), expected);
    assert.deepEqual(new Set(ingress.connections.map(({ to }) => to)), new Set(reached));
  }
});

test("thousands of hanging checks in other namespaces do not delay a verdict or exceed the limit", async () => {
  const { simulation, ingress, checks, set, state, advance } = await setUp({ concurrency: 8 });
  let runningMax = 0;
  simulation.onStep(() => (runningMax = Math.max(runningMax, checks.counts.running)));
  for (const namespace of ["x", "y"])
    set(`${namespace}/many`, {
      hosts: manyHosts(1500, `hang-${namespace}`),
      sample: { timeout: "10s", interval: "1s" },
    });
  await advance(15_000);
  // a/shared needs a probe that is already waiting at the end of a long queue.
  const sample = { interval: "1s" };
  set("x/shared", { sample, hosts: ["shared"] });
  await advance(2_000);
  set("a/shared", { sample, hosts: ["shared"] });
  set("a/app", { sample });
  await advance(3_000);
  assert.deepEqual([state("a/app"), state("a/shared", "shared")], ["passing", "passing"]);
  ingress.respond = () => [];
  await advance(4_000);
  assert.equal(state("a/app"), "failing: no response");
  assert.ok(runningMax <= 8 && checks.counts.waiting > 2900);
});

test("with more hanging namespaces than slots, each takes turns, and waiting is not a failure", async () => {
  const { set, state, advance } = await setUp({ concurrency: 1 });
  for (const namespace of ["x", "y", "z"])
    set(`${namespace}/many`, { hosts: manyHosts(100, `hang-${namespace}`), sample: { timeout: "10s" } });
  set("a/app", { sample: { fall: "1", timeout: "100ms" } });
  // Each of the two probes waits for the running one, and for one more of each other namespace.
  await advance(2 * 40_000 + 5_000);
  assert.equal(state("a/app"), "passing");
});

test("probes that are due together start two at a time, so that other work runs in between", async () => {
  const startsMs: number[] = [];
  const connectTcp = async (): Promise<never> => {
    startsMs.push(simulation.nowMs);
    throw new NetworkError("Refused", "refused");
  };
  const { simulation, set, advance } = await setUp({ connectTcp });
  set("a/app", { hosts: manyHosts(5_000, "app"), sample: { interval: "1s" } });
  await advance(2_000);
  assert.ok(startsMs.length > 600, `only ${startsMs.length} probes`);
  assert.ok(startsMs.slice(2).every((atMs, index) => atMs > startsMs[index]!));
});

test("the concurrency limit also limits the rate of fast probes", async () => {
  const { ingress, set, advance } = await setUp({ concurrency: 2 });
  set("a/app", { hosts: manyHosts(200, "app"), sample: { interval: "1s" } });
  await advance(10_000);
  assert.ok(ingress.connections.length > 150 && ingress.connections.length <= 201);
});

test("probes that miss an interval are logged with the remedy, once in five minutes", async () => {
  const { set, advance, warnings } = await setUp({ concurrency: 2 });
  set("a/app", { hosts: manyHosts(90, "app") });
  await advance(60_000);
  assert.equal(warnings.length, 0);
  set("a/app", { hosts: manyHosts(400, "app") });
  await advance(400_000);
  assert.equal(warnings.length, 2);
  assert.match(JSON.stringify(warnings[0]), /run late.*"concurrency":2.*raise --health-check-concurrency/);
});

for (const pauseMs of [150, 450, 3_000, 60_000])
  test(`a pause of ${pauseMs} ms during a probe is not a failure`, async () => {
    const { simulation, operator, checks, set, state, advance, changes } = await setUp();
    set("a/app", { sample: { fall: "1", rise: "1", timeout: "100ms" } });
    for (let round = 0; round < 5; round++) {
      await simulation.run({ until: () => checks.counts.running === 1 });
      operator.pause();
      await advance(pauseMs);
      operator.resume();
      await advance(500);
    }
    assert.deepEqual([state("a/app"), changes.length], ["passing", 1]);
  });

test("a connection that breaks while the process is stalled is not a failure", async () => {
  const { simulation, operator, ingress, checks, set, state, advance } = await setUp();
  ingress.respond = () => [];
  set("a/app", { sample: { fall: "1" } });
  await simulation.run({ until: () => ingress.requests.length === 1 });
  operator.pause();
  await advance(1_000);
  operator.resume();
  await advance(100);
  assert.deepEqual([state("a/app"), checks.counts.finished.discarded], ["unknown", 1]);
});

test("running out of file descriptors is not a failure", async () => {
  const cause = Object.assign(new Error("too many open files"), { code: "EMFILE" });
  const { set, state, advance } = await setUp({
    connectTcp: () => Promise.reject(new NetworkError("Unreachable", "", { cause })),
  });
  set("a/app");
  await advance(60_000);
  assert.equal(state("a/app"), "unknown");
});

test("shutdown ends running and waiting probes without a verdict", async () => {
  const { simulation, tasks, checks, set, advance, changes } = await setUp({ concurrency: 2 });
  set("a/app", { hosts: manyHosts(5, "hang"), sample: { timeout: "10s", fall: "1" } });
  await advance(6_000);
  await simulation.complete(tasks.close(), { untilMs: simulation.nowMs + 100 });
  assert.deepEqual([checks.counts.running, checks.counts.waiting, changes], [0, 0, []]);
});

test("a probe has no task until it has a slot", async (t) => {
  const { tasks, checks, set, advance } = await setUp();
  const child = t.mock.method(tasks, "child");
  set("a/app", { hosts: manyHosts(500, "hang") });
  await advance(1_000);
  assert.ok(checks.counts.waiting > 0);
  assert.equal(child.mock.callCount(), 16);
});

test("checks start one per step, and a later call stops those of an unfinished one", async () => {
  const { checks, ingress, state, advance } = await setUp();
  const check = { settings: checkOf({ host: "app" }), addresses: [{ address, state: "unknown" as const }] };
  const steps = checks.setInSteps(
    "a/app",
    ["a", "b"].map((host) => ({ host, check })),
  );
  steps.next();
  steps.next();
  assert.deepEqual([state("a/app", "a"), state("a/app", "b")], ["unknown", ""]);
  checks.set("a/app", []);
  await advance(20_000);
  assert.deepEqual(ingress.connections, []);
});

test("a probe that many hosts share gives one event per Gslb, and a limited number of log lines", async () => {
  const { simulation, set, state, advance, changes, warnings } = await setUp();
  const sample = { protocol: "tcp", port: "80" };
  set("a/large", { sample, hosts: manyHosts(500, "h") });
  set("b/app", { sample });
  simulation.partition("operator", "ingress");
  await advance(20_000);
  assert.deepEqual([state("a/large", "h499"), state("b/app")], Array(2).fill("failing: no response"));
  assert.deepEqual(changes, ["a/large", "b/app"]);
  assert.deepEqual(
    warnings.map(({ furtherHosts }) => furtherHosts),
    [...Array(19), 481],
  );
});

test("checks continue after a listener throws", async () => {
  const { checks, ingress, set, advance, changes } = await setUp();
  checks.once("change", () => assert.fail("a faulty listener"));
  set("a/app");
  await advance(20_000);
  ingress.respond = () => ["HTTP/1.1 503 Service Unavailable\r\n\r\n"];
  await advance(20_000);
  assert.deepEqual(changes, ["a/app", "a/app"]);
});
