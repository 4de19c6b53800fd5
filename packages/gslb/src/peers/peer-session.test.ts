import assert from "node:assert/strict";
import { test } from "node:test";
import type { DnsClient, Verdict } from "@meridian/dns";
import { silentLogger, type Endpoint } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { TaskScope } from "../tasks/task-scope.ts";
import type { PeerViewStore } from "./peer-view-store.ts";
import { PeerSession } from "./peer-session.ts";
import { PeerViews } from "./peer-views.ts";

const server: Endpoint = { address: "10.0.0.2", port: 53 };
const noMemory: PeerViewStore = { get: () => undefined, set() {} };

/** A fake peer DNS server with targets per host and a view serial. It can be made unreachable. */
class FakePeer {
  targets = new Map<string, readonly string[]>();
  serial = 1;
  isUnresponsive = false;
  failingName: string | undefined;
  readonly asked: string[] = [];
  readonly #sleep: (ms: number) => Promise<void>;

  constructor(sleep: (ms: number) => Promise<void>) {
    this.#sleep = sleep;
  }

  readonly client: Pick<DnsClient, "query"> = {
    query: async ({ name, type, deadlineMs }): Promise<Verdict> => {
      this.asked.push(`${name} ${type}`);
      if (this.isUnresponsive || name === this.failingName) {
        await this.#sleep(deadlineMs);
        return { state: "unreachable", reason: `no reply in ${deadlineMs} ms` };
      }
      await this.#sleep(1);
      const common = {
        state: "answered",
        authoritative: false,
        authority: [],
        additional: [],
        server,
      } as const;
      if (type === "SOA") {
        const data = `ns.x. host.x. ${this.serial} 1 1 1 1`;
        return { ...common, outcome: "data", records: [{ name, type, ttl: 1, data }] };
      }
      const targets = type === "A" ? (this.targets.get(name) ?? []) : [];
      const records = targets.map((data) => ({ name, type, ttl: 1, data }));
      return { ...common, outcome: records.length > 0 ? "data" : "nxdomain", records };
    },
  };
}

function openSession(hosts: readonly string[]): {
  readonly simulation: Simulation;
  readonly peer: FakePeer;
  readonly session: PeerSession;
  readonly views: PeerViews;
  readonly changed: string[];
  readonly states: () => string;
  readonly logged: string[];
} {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const peer = new FakePeer((ms) => runtime.clock.sleep(ms));
  const changed: string[] = [];
  const views = new PeerViews(runtime.clock, noMemory);
  views.on("change", (host) => changed.push(host));
  views.setPeers("x", ["us"]);
  for (const host of hosts) views.add(host, { zone: "x", thresholdSeconds: 0 });
  const logged: string[] = [];
  const record = (message: string): void => void logged.push(message);
  const log = { ...silentLogger, info: record, warn: record };
  const session = new PeerSession(
    { ...runtime, log },
    {
      zone: "x",
      geoTag: "us",
      dnsClient: peer.client,
      deadlineMs: 2000,
      periodMs: 30_000,
      views,
      tasks: new TaskScope(silentLogger),
    },
  );
  const states = (): string => hosts.map((host) => views.of(host)[0]?.state).join(" ");
  return { simulation, peer, session, views, changed, states, logged };
}

test("all hosts are queried as soon as the peer's address is known", async () => {
  const { simulation, peer, session, states } = openSession(["a.x", "b.x"]);
  peer.targets.set("localtargets-a.x", ["192.0.2.1"]);
  await simulation.run({ untilMs: 1000 });
  assert.equal(states(), "unknown unknown");
  session.setServers([server]);
  await simulation.run({ untilMs: 1010 });
  assert.equal(states(), "fresh empty");
});

test("a peer without an address is unreachable at once", async () => {
  const { simulation, session, states } = openSession(["a.x"]);
  session.setServers([]);
  await simulation.run({ untilMs: 1 });
  assert.equal(states(), "unreachable");
});

test("a peer is unreachable after the timeout, is retried at every poll, and recovers within one interval", async () => {
  const { simulation, peer, session, states } = openSession(["a.x"]);
  peer.isUnresponsive = true;
  session.setServers([server]);
  await simulation.run({ untilMs: 1999 });
  assert.equal(states(), "unknown");
  await simulation.run({ untilMs: 2001 });
  assert.equal(states(), "unreachable");
  await simulation.run({ untilMs: 200_000 });
  const rounds = peer.asked.filter((question) => question.endsWith(" A")).length;
  assert.ok(rounds >= 6 && rounds <= 10, `${rounds} rounds in 200 s`);
  peer.isUnresponsive = false;
  await simulation.run({ untilMs: 230_010 });
  assert.equal(states(), "empty");
});

test("the loss and the return of a peer are each logged once, but not a peer that is still starting", async () => {
  const { simulation, peer, session, logged } = openSession(["a.x"]);
  session.setServers([server]);
  for (const [step, isUnresponsive] of [true, false, true, false].entries()) {
    peer.isUnresponsive = isUnresponsive;
    await simulation.run({ untilMs: (step + 1) * 100_000 });
  }
  assert.deepEqual(logged, ["peer is unreachable", "peer is reachable again"]);
});

test("a peer that fails queries for only one host is not logged as unreachable", async () => {
  const { simulation, peer, session, states, logged } = openSession(["a.x", "b.x"]);
  peer.failingName = "localtargets-a.x";
  session.setServers([server]);
  await simulation.run({ untilMs: 600_000 });
  assert.equal(states(), "unreachable empty");
  assert.deepEqual(logged, []);
});

test("a round ends early if the peer is unreachable, regardless of the number of hosts", async () => {
  const hosts = Array.from({ length: 500 }, (_, n) => `h${n}.x`);
  const { simulation, peer, session, states } = openSession(hosts);
  peer.isUnresponsive = true;
  session.setServers([server]);
  await simulation.run({ untilMs: 4001 });
  assert.deepEqual(new Set(states().split(" ")), new Set(["unreachable"]));
  assert.ok(peer.asked.length <= 2 * 2 * 64);
});

test("a NOTIFY causes one serial check, and hosts are queried only if the serial changed", async () => {
  const { simulation, peer, session, changed, states } = openSession(["a.x"]);
  session.setServers([server]);
  await simulation.run({ untilMs: 100 });
  session.handleNotify();
  await simulation.run({ untilMs: 200 });
  assert.equal(peer.asked.at(2), "_localtargets.x SOA");
  changed.length = 0;
  peer.asked.length = 0;

  session.handleNotify();
  session.handleNotify();
  await simulation.run({ untilMs: 3000 });
  assert.deepEqual(peer.asked, ["_localtargets.x SOA"]);

  peer.asked.length = 0;
  peer.serial = 2;
  peer.targets.set("localtargets-a.x", ["192.0.2.1"]);
  session.handleNotify();
  await simulation.run({ untilMs: 3003 });
  assert.equal(states(), "fresh");
  assert.deepEqual(changed, ["a.x"]);
});

test("a NOTIFY from an unreachable peer refreshes its hosts even if the serial is unchanged", async () => {
  const { simulation, peer, session, states } = openSession(["a.x"]);
  peer.targets.set("localtargets-a.x", ["192.0.2.1"]);
  session.setServers([server]);
  session.handleNotify();
  await simulation.run({ untilMs: 100 });
  peer.isUnresponsive = true;
  session.fetchHost("a.x");
  await simulation.run({ untilMs: 5000 });
  assert.equal(states(), "unreachable");
  peer.isUnresponsive = false;
  session.handleNotify();
  await simulation.run({ untilMs: 5010 });
  assert.equal(states(), "fresh");
});

test("a closed session sends no queries", async () => {
  const { simulation, peer, session } = openSession(["a.x"]);
  session.setServers([server]);
  await simulation.run({ untilMs: 100 });
  session.close();
  peer.asked.length = 0;
  session.handleNotify();
  session.setServers([server, { address: "10.0.0.3", port: 53 }]);
  await simulation.run({ untilMs: 100_000 });
  assert.deepEqual(peer.asked, []);
});

test("hosts that are added while the peer's address becomes known are not all queried twice", async () => {
  const hosts = Array.from({ length: 1_000 }, (_, index) => `h${index}.x`);
  const { simulation, peer, session, views } = openSession(hosts);
  for (const host of hosts) peer.targets.set(`localtargets-${host}`, ["192.0.2.1"]);
  session.setServers([server]);
  for (const host of hosts) session.fetchHost(host);
  await simulation.run({ untilMs: 100 });
  assert.equal(new Set(peer.asked).size, 2 * hosts.length);
  assert.ok(hosts.every((host) => views.of(host)[0]?.state === "fresh"));
  // Beyond A and AAAA per host: the hosts queried before the second call began, and the periodic round.
  assert.ok(peer.asked.length < 2_100, `${peer.asked.length} queries`);
  session.close();
});

test("a polled dual-stack peer never has only its IPv6 targets because an A query is slow or fails", async () => {
  const { simulation, peer, session, views } = openSession(["a.x"]);
  const { query } = peer.client;
  peer.client.query = async (question) => {
    const { name, type } = question;
    const records = [{ name, type, ttl: 1, data: "2001:db8::1" }];
    if (type !== "AAAA") return query(question);
    return {
      state: "answered",
      outcome: "data",
      authoritative: true,
      records,
      authority: [],
      additional: [],
      server,
    };
  };
  const seen: string[] = [];
  views.on("change", () =>
    seen.push(
      views
        .of("a.x")
        .map(({ state }) => state)
        .join(),
    ),
  );
  peer.targets.set("localtargets-a.x", ["192.0.2.1"]);
  session.setServers([server]);
  await simulation.run({ untilMs: 100 });
  peer.failingName = "localtargets-a.x";
  await simulation.run({ untilMs: 100_000 });
  assert.deepEqual(seen, ["fresh,unknown", "fresh,fresh", "unreachable,unreachable"]);
});

for (const isLost of [false, true])
  test(`a polled peer's families go and return together if an AAAA response is ${isLost ? "lost" : "late"}`, async () => {
    const { simulation, peer, session, views } = openSession(["a.x"]);
    const { query } = peer.client;
    peer.client.query = async (question) => {
      const { name, type } = question;
      const verdict = await query(question);
      if (type !== "AAAA" || verdict.state !== "answered") return verdict;
      const late = await query({ ...question, name: isLost && peer.targets.size === 0 ? "lost" : name });
      if (peer.targets.size === 0) return late;
      return { ...verdict, outcome: "data", records: [{ name, type, ttl: 1, data: "2001:db8::1" }] };
    };
    peer.failingName = "lost";
    peer.targets.set("localtargets-a.x", ["192.0.2.1"]);
    session.setServers([server]);
    await simulation.run({ untilMs: 100 });
    const seen = new Set<string>();
    const states = () => views.of("a.x").map(({ state }) => state);
    // A reconcile runs in the next microtask at the earliest.
    views.on("change", () => queueMicrotask(() => seen.add(states().join())));
    peer.targets.clear();
    session.handleNotify();
    await simulation.run({ untilMs: 4_200 });
    peer.targets.set("localtargets-a.x", ["192.0.2.1"]);
    peer.serial += 1;
    session.handleNotify();
    await simulation.run({ untilMs: 4_300 });
    assert.deepEqual([...seen], ["empty,empty", "fresh,fresh"]);
  });
