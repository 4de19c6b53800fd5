import assert from "node:assert/strict";
import { test } from "node:test";
import type { Endpoint, Network } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { composeMessage, parseMessage } from "../message/message.ts";
import { DnsClient } from "./dns-client.ts";

const question = { name: "www.p.test", type: "A" };
const serverAt = (index: number): Endpoint => ({ address: `10.0.1.${index + 1}`, port: 53 });
const server = serverAt(0);
const servfail = 2;
const refused = 5;

/** A client and some servers. `network.respond` returns the response code for a flow, or drops the query. */
async function open(serverCount = 1) {
  const simulation = new Simulation({
    seed: 1,
    link: { delayMs: { min: 1, max: 2 }, loss: 0, duplication: 0 },
  });
  const { runtime } = simulation.node({ name: "client", addresses: ["10.0.0.1"] });
  const sockets = { open: 0, opened: 0 };
  const bindUdp: Network["bindUdp"] = async (options) => {
    const socket = await runtime.network.bindUdp(options);
    sockets.open++;
    sockets.opened++;
    return {
      local: socket.local,
      send: (datagram, to) => socket.send(datagram, to),
      async [Symbol.asyncDispose]() {
        sockets.open--;
        await socket[Symbol.asyncDispose]();
      },
    };
  };
  const client = new DnsClient({ ...runtime, network: { ...runtime.network, bindUdp } });
  const servers = Array.from({ length: serverCount }, (_, index) => serverAt(index));
  /** The source ports that each server has seen. */
  const ports = servers.map(() => new Set<number>());
  const network = { respond: (_server: number, _port: number): number | "drop" => 0 };
  for (const [index, at] of servers.entries()) {
    const node = simulation.node({ name: `server-${index}`, addresses: [at.address] });
    const socket = await node.runtime.network.bindUdp({
      ...at,
      onDatagram(datagram, from) {
        ports[index]!.add(from.port);
        const rcode = network.respond(index, from.port);
        if (rcode === "drop") return;
        const { id, opcode, questions } = parseMessage(datagram);
        const answers = [{ ...question, class: 1, ttl: 5, data: "192.0.2.1" }];
        socket.send(composeMessage({ id, opcode, questions, answers, rcode, response: true }), from);
      },
    });
  }
  const query = async (count: number) => {
    const queries = Array.from({ length: count }, () =>
      client.query({ ...question, servers: [server], deadlineMs: 2_000 }),
    );
    return new Set((await simulation.complete(Promise.all(queries))).map(({ state }) => state));
  };
  const advance = (ms: number) => simulation.run({ untilMs: simulation.nowMs + ms });
  const unansweredAtMs = new Map<Endpoint, number>();
  /** Probes every server `rounds` times, as heartbeats do. Returns the first server's outcomes. */
  const probe = async (rounds: number, intervalMs = 500) => {
    const outcomes: string[] = [];
    for (let round = 0; round < rounds; round++) {
      outcomes.push("lost");
      const cancels = servers.map((each) => {
        const previous = unansweredAtMs.get(each);
        unansweredAtMs.set(each, runtime.clock.monotonicMs());
        return client.probe({
          ...question,
          server: each,
          unansweredAtMs: previous,
          onResponse(verdict) {
            unansweredAtMs.delete(each);
            if (each === servers[0]) outcomes[round] = verdict!.state;
          },
        });
      });
      await advance(intervalMs);
      for (const cancel of cancels) cancel();
    }
    return outcomes;
  };
  /** From now on, the flows that the first server has seen get `old`, and new ones get `fresh`. */
  const splitFlows = (old: number | "drop", fresh: number | "drop") => {
    const seen = new Set(ports[0]);
    network.respond = (index, port) => (index > 0 ? "drop" : seen.has(port) ? old : fresh);
  };
  await probe(1);
  return { simulation, client, sockets, ports, network, query, probe, advance, splitFlows };
}

test("queries that time out are retried from one new port, which stays in use", async () => {
  const { sockets, query, splitFlows } = await open();
  splitFlows("drop", 0);
  assert.deepEqual(await query(100), new Set(["answered"]));
  assert.deepEqual(await query(100), new Set(["answered"]));
  assert.equal(sockets.opened, 2);
});

test("the first retry of a NOTIFY uses a new port", async () => {
  const { simulation, client, splitFlows } = await open();
  splitFlows("drop", 0);
  const [result] = await simulation.complete(client.notify({ zone: "p.test", servers: [server] }), {
    untilMs: simulation.nowMs + 2_000,
  });
  assert.equal(result?.acknowledged, true);
});

test("a working port is replaced after 30 s, and closed after 4 idle minutes", async () => {
  const { client, sockets, query, probe, advance } = await open();
  await probe(58);
  assert.equal(sockets.opened, 1);
  await probe(4);
  assert.equal(sockets.opened, 2);
  await advance(240_000);
  await query(1);
  assert.deepEqual(sockets, { open: 1, opened: 3 });
  await client[Symbol.asyncDispose]();
  assert.equal(sockets.open, 0);
});

test("24 retries use 16 ports, and a repeated suspicion reuses them", async () => {
  const { sockets, network, probe } = await open();
  for (const openedAtMost of [16, 18]) {
    const used = new Set<number>();
    network.respond = (_, port) => (used.add(port), "drop");
    await probe(24, 60);
    assert.ok(used.size >= 16 && sockets.opened <= openedAtMost, `${used.size} of ${sockets.opened}`);
    network.respond = () => 0;
    await probe(1);
  }
});

for (const downCount of [1, 4, 19])
  test(`with ${downCount} servers down, the client opens at most 0.75 ports per second after the first retries`, async () => {
    const { sockets, ports, network, probe } = await open(1 + downCount);
    network.respond = (index) => (index === 0 ? 0 : "drop");
    await probe(25, 60);
    assert.deepEqual([ports[0]!.size, sockets.opened], [1, 1 + 16 * downCount]);
    const before = sockets.opened;
    assert.deepEqual(new Set(await probe(2 * 480)), new Set(["answered"]));
    assert.ok(sockets.opened - before <= 0.75 * 480, `${sockets.opened - before} ports in 480 s`);
    assert.ok(
      ports.slice(1).every(({ size }) => size > 16 + 200 / downCount),
      "every server gets its share of new ports",
    );
  });

test("behind a full NAT, the working port is retried after one failed replacement, and at every third retry", async () => {
  const { network, probe, splitFlows } = await open(2);
  splitFlows(0, "drop");
  assert.doesNotMatch((await probe(480)).join(), /lost,lost/);
  const { respond } = network;
  for (let lost = 1; lost < 30; lost++) {
    network.respond = () => "drop";
    await probe(lost, 60);
    network.respond = respond;
    assert.ok((await probe(3, 60)).includes("answered"), `after ${lost} lost probes`);
  }
});

test("a server that is down gets a new port within 3 s, in case a proxy has pinned the others", async () => {
  const { network, probe, splitFlows } = await open();
  for (let rounds = 100; rounds < 106; rounds++) {
    network.respond = () => "drop";
    await probe(rounds);
    splitFlows("drop", 0);
    assert.ok((await probe(5)).includes("answered"));
  }
});

for (const rcode of [servfail, refused]) {
  test(`a probe that gets response code ${rcode} moves the server to another port`, async () => {
    const { probe, splitFlows } = await open();
    splitFlows(rcode, 0);
    assert.deepEqual(await probe(3), ["refused", "answered", "answered"]);
  });

  test(`a retry that gets response code ${rcode} keeps its port for the next message`, async () => {
    const { sockets, probe, splitFlows } = await open();
    splitFlows("drop", rcode);
    assert.deepEqual([await probe(3), sockets.opened], [["lost", "refused", "refused"], 2]);
    splitFlows(rcode, 0);
    assert.deepEqual(await probe(1), ["answered"]);
  });

  test(`a query that gets response code ${rcode} keeps its port`, async () => {
    const { sockets, query, splitFlows } = await open();
    splitFlows(rcode, 0);
    for (let round = 0; round < 3; round++) assert.deepEqual(await query(1), new Set(["refused"]));
    assert.equal(sockets.opened, 1);
  });
}
