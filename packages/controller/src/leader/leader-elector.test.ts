import assert from "node:assert/strict";
import { test } from "node:test";
import { leaseType, parseTime } from "@meridian/kube";
import { ElectionHarness } from "../testdata/election-harness.ts";
import { electionTimes } from "./election-options.ts";
import type { LeaderTerm } from "./leader-term.ts";

test("the first candidate leads, and the second takes over promptly when it stops", async () => {
  const harness = await ElectionHarness.start();
  const first = harness.run(harness.machine("a", "10.0.0.2"));
  await harness.pass(1_000);
  const second = harness.run(harness.machine("b", "10.0.0.3"));
  await harness.pass(60_000);
  assert.deepEqual([first.elector.status.leading, second.elector.status.leading], [true, false]);
  assert.equal(second.elector.status.holder, first.elector.identity);
  assert.equal(second.terms.length, 0);

  first.stop();
  await harness.simulation.complete(first.ended);
  assert.equal(first.outcome(), "stopped");
  const { holderIdentity, leaseDurationSeconds } = harness.lease?.spec ?? {};
  assert.deepEqual([holderIdentity, leaseDurationSeconds], ["", 1]);
  // The second candidate retries after 2 s to 4.4 s.
  await harness.pass(4_500);
  assert.equal(second.elector.status.leading, true);
  assert.equal(harness.lease?.spec?.leaseTransitions, 1);
});

test("js#828: the Lease has six-decimal timestamps and whole seconds, as kube-apiserver requires", async () => {
  const harness = await ElectionHarness.start();
  harness.run(harness.machine("a", "10.0.0.2"), { leaseDurationMs: 30_000 });
  await harness.pass(10_000);
  const {
    acquireTime = "",
    renewTime = "",
    leaseDurationSeconds,
    leaseTransitions,
  } = harness.lease?.spec ?? {};
  for (const time of [acquireTime, renewTime]) assert.match(time, /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}Z$/);
  assert.ok((parseTime(acquireTime) ?? 0) < (parseTime(renewTime) ?? 0));
  assert.deepEqual([leaseDurationSeconds, leaseTransitions], [30, 0]);
});

test("a leader renews without reading, and a candidate only reads", async () => {
  const harness = await ElectionHarness.start();
  const leader = harness.run(harness.machine("a", "10.0.0.2"));
  await harness.pass(1_000);
  const before = harness.apiServer.counts;
  await harness.pass(20_000);
  const after = harness.apiServer.counts;
  assert.equal(after.get - before.get, 0);
  assert.ok(after.write - before.write >= 9);
  assert.equal(leader.elector.status.slowPaths, 0);
  harness.run(harness.machine("b", "10.0.0.3"));
  await harness.pass(20_000);
  assert.equal(harness.holder, leader.elector.identity);
});

test("the leader's annotations reach other candidates, and leave other annotations alone", async () => {
  const harness = await ElectionHarness.start();
  let note: string | undefined = "busy";
  harness.run(harness.machine("a", "10.0.0.2"), { annotations: () => ({ note }) });
  await harness.pass(1_000);
  const { elector } = harness.run(harness.machine("b", "10.0.0.3"));
  const lease = harness.lease!;
  harness.apiServer.put({ ...lease, metadata: { ...lease.metadata, annotations: { team: "dns" } } });
  await harness.pass(10_000);
  assert.deepEqual(elector.annotations, { team: "dns", note: "busy" });
  note = undefined;
  await harness.pass(10_000);
  assert.deepEqual(elector.annotations, { team: "dns" });
});

test("an external update of the Lease causes a read, not a loss of leadership", async () => {
  const harness = await ElectionHarness.start();
  const leader = harness.run(harness.machine("a", "10.0.0.2"));
  await harness.pass(1_000);
  const { lease } = harness;
  assert.ok(lease !== undefined);
  harness.apiServer.put({ ...lease, metadata: { ...lease.metadata, labels: { touched: "yes" } } });
  await harness.pass(5_000);
  assert.deepEqual([leader.elector.status.leading, leader.elector.status.slowPaths], [true, 1]);
  assert.deepEqual(harness.lease?.metadata.labels, { touched: "yes" });
});

test("the leader survives an outage shorter than the renew deadline", async () => {
  const harness = await ElectionHarness.start();
  const leader = harness.run(harness.machine("a", "10.0.0.2"));
  await harness.pass(10_000);
  harness.instead = async () => ({ status: 500, headers: {}, body: new Uint8Array() });
  await harness.pass(7_000);
  harness.instead = undefined;
  await harness.pass(20_000);
  assert.deepEqual([leader.elector.status.leading, leader.terms.length], [true, 1]);
});

test("in a longer outage, the leader steps down before another candidate can take over", async () => {
  const harness = await ElectionHarness.start();
  const a = harness.machine("a", "10.0.0.2");
  const leader = harness.run(a);
  await harness.pass(10_500);
  harness.simulation.partition("a", "server");
  await harness.pass(8_000);
  assert.equal(leader.elector.status.leading, true);
  await harness.pass(2_500);
  assert.equal(leader.elector.status.leading, false);
  assert.equal(leader.terms[0]?.signal.aborted, true);
  assert.throws(() => leader.terms[0]?.throwIfLost(), { code: "LeadershipLost" });
  await harness.simulation.complete(leader.ended);
  const outcome = leader.outcome();
  assert.ok(outcome instanceof Error);
  assert.equal(outcome.message, "lost leader lease n/role: not renewed within 10000 ms");
});

test("the renew deadline counts from sending a renewal, not from its response", async () => {
  const harness = await ElectionHarness.start();
  const { simulation, apiServer } = harness;
  const leader = harness.run(harness.machine("a", "10.0.0.2"));
  await harness.pass(1_000);
  let arrivedAtMs = 0;
  harness.instead = async (request) => {
    arrivedAtMs = simulation.nowMs;
    const answer = await apiServer.handler(request);
    await new Promise<void>((resolve) => simulation.schedule(simulation.nowMs + 4_500, resolve));
    return answer;
  };
  await simulation.run({ until: () => arrivedAtMs > 0 });
  await harness.pass(4_600);
  simulation.partition("a", "server");
  const renewedAtMs = arrivedAtMs;
  await simulation.run({ until: () => !leader.elector.status.leading });
  const lastedMs = simulation.nowMs - renewedAtMs;
  assert.ok(lastedMs <= 10_000 && lastedMs > 9_900, `it lasted ${lastedMs} ms`);
});

test("a process paused past the deadline sees the loss before it acts", async () => {
  const harness = await ElectionHarness.start();
  const a = harness.machine("a", "10.0.0.2");
  const acted: boolean[] = [];
  const act = async (term: LeaderTerm): Promise<void> => {
    while (!term.signal.aborted) {
      await a.runtime.clock.sleep(100);
      acted.push(term.leading);
    }
  };
  const leader = harness.run(a, { work: act });
  const other = harness.run(harness.machine("b", "10.0.0.3"));
  await harness.simulation.run({ until: () => harness.holder === leader.elector.identity });
  await harness.pass(3_000);
  a.pause();
  await harness.pass(30_000);
  assert.equal(other.elector.status.leading, true);
  acted.length = 0;
  a.resume();
  await harness.pass(2_000);
  assert.deepEqual(acted, [false]);
});

test("a suspend is detected through the wall clock", async () => {
  const harness = await ElectionHarness.start();
  const a = harness.machine("a", "10.0.0.2");
  const leader = harness.run(a);
  await harness.pass(3_000);
  a.pause("machine");
  await harness.pass(30_000);
  a.resume();
  assert.equal(leader.terms[0]?.leading, false);
  await harness.pass(100);
  assert.equal(leader.terms[0]?.signal.aborted, true);
});

test("after a suspend, the term's signal aborts within a second without being polled", async () => {
  const harness = await ElectionHarness.start();
  const a = harness.machine("a", "10.0.0.2");
  const leader = harness.run(a);
  await harness.pass(3_000);
  a.pause("machine");
  harness.simulation.partition("a", "server");
  await harness.pass(30_000);
  a.resume();
  await harness.pass(1_000);
  assert.equal(leader.terms[0]?.signal.aborted, true);
});

test("wall clock jumps do not affect candidates, and end a term only if they look like a suspend", async () => {
  const harness = await ElectionHarness.start();
  const [a, b] = [harness.machine("a", "10.0.0.2"), harness.machine("b", "10.0.0.3")];
  const leader = harness.run(a);
  await harness.pass(1_000);
  const other = harness.run(b);
  await harness.pass(5_000);
  b.skewMs = 3_600_000;
  await harness.pass(30_000);
  b.skewMs = -3_600_000;
  await harness.pass(30_000);
  a.skewMs = -3_600_000;
  await harness.pass(30_000);
  assert.deepEqual([leader.elector.status.leading, other.elector.status.leading], [true, false]);
  a.skewMs = 3_600_000;
  assert.equal(leader.elector.status.leading, false);
  await harness.pass(5_000);
  assert.equal(other.elector.status.leading, true, "the lease was released, since the work had ended");
});

test("the Lease is renewed until the work ends, then released", async () => {
  const harness = await ElectionHarness.start();
  const a = harness.machine("a", "10.0.0.2");
  const slow = async (term: LeaderTerm): Promise<void> => {
    await new Promise<void>((resolve) => term.signal.addEventListener("abort", () => resolve()));
    await a.runtime.clock.sleep(40_000);
  };
  const leader = harness.run(a, { work: slow });
  await harness.pass(1_000);
  const other = harness.run(harness.machine("b", "10.0.0.3"));
  leader.stop();
  await harness.pass(39_000);
  assert.deepEqual([leader.elector.status.leading, other.elector.status.leading], [false, false]);
  assert.equal(leader.outcome(), "runs");
  await harness.pass(6_000);
  assert.deepEqual([leader.outcome(), other.elector.status.leading], ["stopped", true]);
});

test("a release is logged only if the Lease was held and the release succeeded", async () => {
  const harness = await ElectionHarness.start();
  const givenBack = (): readonly string[] =>
    harness.logged.filter(({ message }) => message === "released lease").map(({ node }) => node);
  const leader = harness.run(harness.machine("a", "10.0.0.2"));
  await harness.pass(1_000);
  const other = harness.run(harness.machine("b", "10.0.0.3"));
  await harness.pass(1_000);
  other.stop();
  await harness.simulation.complete(other.ended);
  assert.deepEqual(givenBack(), []);
  leader.stop();
  await harness.simulation.complete(leader.ended);
  assert.deepEqual(givenBack(), ["a"]);
  const cutOff = harness.run(harness.machine("c", "10.0.0.4"));
  await harness.pass(5_000);
  assert.equal(cutOff.elector.status.leading, true);
  harness.simulation.partition("c", "server");
  cutOff.stop();
  await harness.simulation.complete(cutOff.ended);
  assert.deepEqual(givenBack(), ["a"]);
  assert.equal(harness.logged.at(-1)?.message, "failed to release lease");
});

test("work that continues after leadership is lost is overdue", async () => {
  const harness = await ElectionHarness.start();
  const a = harness.machine("a", "10.0.0.2");
  const leader = harness.run(a, { work: () => new Promise(() => {}) });
  await harness.pass(1_000);
  assert.equal(leader.elector.status.overdueMs, 0);
  harness.simulation.partition("a", "server");
  await harness.pass(40_000);
  assert.ok(leader.elector.status.overdueMs > 25_000);
  assert.equal(harness.logged.filter(({ message }) => message === "leadership lost").length, 1);
});

test("work is also overdue if the Lease is lost during shutdown", async () => {
  const harness = await ElectionHarness.start();
  const a = harness.machine("a", "10.0.0.2");
  const leader = harness.run(a, { work: () => a.runtime.clock.sleep(60_000) });
  await harness.pass(1_000);
  leader.stop();
  harness.simulation.partition("a", "server");
  await harness.pass(30_000);
  assert.ok(leader.elector.status.overdueMs > 15_000);
  await harness.simulation.complete(leader.ended);
  assert.match(String(leader.outcome()), /LeadershipLost|not renewed within/);
});

test("a candidate can run again after losing leadership", async () => {
  const harness = await ElectionHarness.start();
  const leader = harness.run(harness.machine("a", "10.0.0.2"));
  await harness.pass(1_000);
  harness.simulation.partition("a", "server");
  await harness.simulation.complete(leader.ended);
  harness.simulation.heal();
  const terms: LeaderTerm[] = [];
  const stopping = new AbortController();
  const again = leader.elector.run(stopping.signal, async (term) => {
    terms.push(term);
  });
  await harness.simulation.complete(again);
  assert.equal(terms.length, 1);
  assert.deepEqual([leader.elector.status.overdueMs, harness.holder], [0, ""]);
});

test("the Lease is released when the work returns or fails, and run rethrows its error", async () => {
  const harness = await ElectionHarness.start();
  const a = harness.machine("a", "10.0.0.2");
  const done = harness.run(a, { work: async () => {} });
  await harness.simulation.complete(done.ended);
  assert.deepEqual([done.outcome(), harness.holder], ["stopped", ""]);
  const failing = harness.run(a, { work: async () => Promise.reject(new Error("no")) });
  await harness.simulation.complete(failing.ended);
  assert.deepEqual([String(failing.outcome()), harness.holder], ["Error: no", ""]);
  assert.deepEqual(
    failing.observed.map(({ reason, message }) => [reason, message.replace(failing.elector.identity, "x")]),
    [
      ["LeaderElection", "x became leader"],
      ["LeaderElection", "x stopped leading"],
    ],
  );
});

test("stopping during the first write leaves the Lease unheld", async () => {
  const harness = await ElectionHarness.start();
  const { apiServer, simulation } = harness;
  let stop = (): void => {};
  harness.instead = async (request) => {
    const answer = await apiServer.handler(request);
    // The server has applied the write, but the client never sees the response.
    if (request.method === "POST") stop();
    return answer;
  };
  const runner = harness.run(harness.machine("a", "10.0.0.2"));
  stop = runner.stop;
  await simulation.complete(runner.ended);
  assert.deepEqual([runner.outcome(), runner.terms.length, harness.holder], ["stopped", 0, ""]);
});

test("the term ends immediately when the Lease has another holder", async () => {
  const harness = await ElectionHarness.start();
  const leader = harness.run(harness.machine("a", "10.0.0.2"));
  await harness.pass(1_000);
  const { lease } = harness;
  assert.ok(lease !== undefined);
  harness.apiServer.put({ ...lease, spec: { ...lease.spec, holderIdentity: "usurper" } });
  await harness.pass(2_500);
  assert.match(String(leader.outcome()), /the current holder is usurper/);
  assert.equal(harness.holder, "usurper");
});

test("a deleted Lease is recreated by its leader, not by candidates that had observed it", async () => {
  const harness = await ElectionHarness.start();
  const leader = harness.run(harness.machine("a", "10.0.0.2"));
  await harness.pass(1_000);
  const other = harness.run(harness.machine("b", "10.0.0.3"));
  await harness.pass(10_000);
  for (let time = 0; time < 5; time++) {
    harness.apiServer.remove(leaseType, { namespace: "n", name: "role" });
    await harness.pass(6_000);
  }
  assert.deepEqual([leader.elector.status.leading, other.elector.status.leading], [true, false]);
  assert.equal(harness.holder, leader.elector.identity);
});

test("identities are unique for equal names, and run cannot be called concurrently", async () => {
  const harness = await ElectionHarness.start();
  const a = harness.machine("a", "10.0.0.2");
  const [one, two] = [harness.run(a), harness.run(a)];
  assert.notEqual(one.elector.identity, two.elector.identity);
  await assert.rejects(
    one.elector.run(new AbortController().signal, async () => {}),
    { code: "AlreadyRunning" },
  );
});

test("stopping leaves no timer, request or listener", async () => {
  const harness = await ElectionHarness.start();
  const leader = harness.run(harness.machine("a", "10.0.0.2"));
  const waiting = harness.run(harness.machine("b", "10.0.0.3"));
  await harness.pass(10_000);
  for (const { stop, ended, client } of [leader, waiting]) {
    stop();
    await harness.simulation.complete(ended);
    await harness.simulation.complete(client[Symbol.asyncDispose]());
  }
  await harness.pass(200_000);
  assert.equal(harness.simulation.pendingTimers, 0);
});

const badTimes: readonly { readonly times: Parameters<typeof electionTimes>[0]; readonly problem: RegExp }[] =
  [
    { times: { leaseDurationMs: 10_000 }, problem: /must be greater than renewDeadlineMs/ },
    { times: { renewDeadlineMs: 2_400 }, problem: /greater than 1\.2 times retryPeriodMs/ },
    { times: { leaseDurationMs: 15_500 }, problem: /whole seconds/ },
    { times: { retryPeriodMs: 0 }, problem: /must be greater than 0/ },
    { times: { leaseDurationMs: Number.NaN }, problem: /whole seconds/ },
  ];

for (const { times, problem } of badTimes) {
  test(`the timings ${JSON.stringify(times)} are rejected`, () => {
    assert.throws(() => electionTimes(times), { code: "InvalidElection", message: problem });
  });
}

test("losing the race to create the Lease is not a warning", async () => {
  const harness = await ElectionHarness.start();
  const runners = ["a", "b"].map((name, index) => harness.run(harness.machine(name, `10.0.0.${index + 2}`)));
  await harness.pass(10_000);
  assert.equal(runners.filter(({ elector }) => elector.status.leading).length, 1);
  assert.deepEqual(
    harness.logged.filter(({ message }) => message === "failed to acquire lease").map(({ level }) => level),
    ["debug"],
  );
});
