import assert from "node:assert/strict";
import { Socket } from "node:net";
import test from "node:test";
import { silentLogger } from "../logger.ts";
import { HttpConnections, remoteOf } from "./http-connections.ts";

const mebibyte = 2 ** 20;

function open(
  count: number,
  hasMemory: () => boolean,
): { readonly buffer: (port: number, bytes: number) => void; readonly closedPorts: () => number[] } {
  const limits = { connectionsMax: Infinity, busyConnectionsMax: Infinity, bufferedBytesMax: Infinity };
  const connections = new HttpConnections({ ...limits, hasMemory }, silentLogger);
  const sockets = Array.from({ length: count }, (_, value) =>
    Object.defineProperty(new Socket(), "remotePort", { value }),
  );
  for (const socket of sockets) connections.add(socket);
  return {
    buffer: (port, bytes) => connections.bufferCounter(remoteOf(sockets[port]!))(bytes),
    closedPorts: () => sockets.flatMap(({ destroyed }, port) => (destroyed ? port : [])),
  };
}

test("the memory is checked after each MiB of connections and buffers", (context) => {
  const hasMemory = context.mock.fn(() => true);
  const { buffer, closedPorts } = open(32, hasMemory);
  assert.equal(hasMemory.mock.callCount(), 2);
  for (const sign of [1, -1, 1]) buffer(0, (sign * mebibyte) / 2);
  assert.equal(hasMemory.mock.callCount(), 3);
  assert.deepEqual(closedPorts(), []);
});

test("low memory closes half of the connections: the largest, then the least recently active", () => {
  const { buffer, closedPorts } = open(6, () => false);
  buffer(4, 3 * mebibyte);
  assert.deepEqual(closedPorts(), [0, 1, 4]);
});

test("a light load is served although memory is low", () => {
  const { buffer, closedPorts } = open(6, () => false);
  buffer(4, 2 * mebibyte);
  assert.deepEqual(closedPorts(), []);
});

test("a load is not light while closed connections still hold their memory", () => {
  const { buffer, closedPorts } = open(2, () => false);
  buffer(0, 3 * mebibyte);
  buffer(1, mebibyte);
  assert.deepEqual(closedPorts(), [0, 1]);
});
