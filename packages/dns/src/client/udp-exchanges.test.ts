import assert from "node:assert/strict";
import { test } from "node:test";
import type { Network } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { composeMessage, parseMessage } from "../message/message.ts";
import { DnsClient } from "./dns-client.ts";

const server = { address: "10.0.0.2", port: 53 };

/** A client with a full socket pool, and a load balancer that pins each source port to a backend. */
async function behindLoadBalancer() {
  const simulation = new Simulation({ seed: 1 });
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
  const ports = new Set<number>();
  let deadPorts = new Set<number>();
  const { network } = simulation.node({ name: "server", addresses: [server.address] }).runtime;
  const socket = await network.bindUdp({
    ...server,
    onDatagram(datagram, from) {
      ports.add(from.port);
      if (deadPorts.has(from.port)) return;
      const { id, opcode, questions } = parseMessage(datagram);
      const answers = [{ name: "www.p.test", type: "A", class: 1, ttl: 5, data: "192.0.2.1" }];
      socket.send(composeMessage({ id, opcode, questions, answers, response: true }), from);
    },
  });
  const query = async (count: number) => {
    const queries = Array.from({ length: count }, () =>
      client.query({ name: "www.p.test", type: "A", servers: [server], deadlineMs: 2_000 }),
    );
    return new Set((await simulation.complete(Promise.all(queries))).map(({ state }) => state));
  };
  await query(8);
  return { simulation, client, sockets, ports, query, killBackend: () => (deadPorts = new Set(ports)) };
}

test("queries that time out are retried from new ports, which they share", async () => {
  const { sockets, query, killBackend } = await behindLoadBalancer();
  killBackend();
  assert.deepEqual(await query(100), new Set(["answered"]));
  assert.deepEqual(sockets, { open: 4, opened: 8 });
});

test("the first retry of a NOTIFY uses a new port", async () => {
  const { simulation, client, killBackend } = await behindLoadBalancer();
  killBackend();
  const [result] = await simulation.complete(client.notify({ zone: "p.test", servers: [server] }), {
    untilMs: simulation.nowMs + 2_000,
  });
  assert.equal(result?.acknowledged, true);
});

test("sockets that work are reused, until they are five seconds old", async () => {
  const { simulation, sockets, ports, query } = await behindLoadBalancer();
  await query(8);
  assert.equal(ports.size, 4);
  await simulation.run({ untilMs: simulation.nowMs + 5_000 });
  await query(8);
  assert.deepEqual([ports.size, sockets.open], [8, 4]);
});
