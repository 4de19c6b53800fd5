import assert from "node:assert/strict";
import { describe, it } from "node:test";

import type { StreamConnection, StreamServer, StreamSink } from "../../stream-server.ts";
import type { ContractNodes, ContractSubject } from "./contract-subject.ts";
import { Latch, collect, roundTrip, pattern, toBytes, toText } from "./contract-subject.ts";

/** Contract tests for `serveStreams` of every `Network`. */
export function describeStreams(subject: ContractSubject): void {
  const on = subject.run;

  describe(`streams on ${subject.name}`, () => {
    it("deliver bytes, send responses and continue after the peer's half-close", () =>
      on(async (nodes) => {
        let text = "";
        await using server = await serve(nodes, (connection) => ({
          ...idleSink,
          onOctets: (bytes) => (text += toText(bytes)),
          onEnd: () => {
            connection.send(toBytes(`got ${text}`));
            connection.end();
          },
        }));
        await using near = await nodes.client.network.connectTcp({ to: server.local });
        await near.write(toBytes("one "));
        await near.write(toBytes("two"));
        await near.end();
        assert.equal(toText(await collect(near.received)), "got one two");
      }));

    it("report both endpoints, and report the close once", () =>
      on(async (nodes) => {
        const closed = new Latch();
        let closes = 0;
        let ends: readonly unknown[] = [];
        await using server = await serve(nodes, (connection) => {
          ends = [connection.local, connection.remote];
          return {
            ...idleSink,
            onEnd: () => connection.end(),
            onClose: () => {
              closes++;
              closed.open();
            },
          };
        });
        const near = await nodes.client.network.connectTcp({ to: server.local });
        await near.write(toBytes("x"));
        near.destroy();
        await closed.opened;
        await roundTrip(nodes);
        assert.equal(closes, 1);
        assert.deepEqual(ends, [near.remote, near.local]);
      }));

    it("abort immediately when destroyed", () =>
      on(async (nodes) => {
        await using server = await serve(nodes, (connection) => ({
          ...idleSink,
          onOctets: () => connection.destroy(),
        }));
        await using near = await nodes.client.network.connectTcp({ to: server.local });
        await near.write(toBytes("x"));
        await assert.rejects(collect(near.received), { code: "Broken" });
      }));

    it("are congested when the peer does not read, drain when it does, and lose nothing", () =>
      on(async (nodes) => {
        const total = 32 * 1024 * 1024;
        const step = 60 * 1024;
        let sent = 0;
        const congested = new Latch();
        const fill = (connection: StreamConnection): void => {
          while (sent < total && !connection.congested) {
            // The buffer is never reused, so the result of `send` does not matter.
            connection.send(pattern(Math.min(step, total - sent), sent));
            sent += Math.min(step, total - sent);
          }
          if (sent < total) congested.open();
          else connection.end();
        };
        await using server = await serve(nodes, (connection) => ({
          ...idleSink,
          onOctets: () => fill(connection),
          onDrain: () => fill(connection),
        }));
        await using near = await nodes.client.network.connectTcp({ to: server.local });
        await near.write(toBytes("go"));
        await congested.opened;
        assert.ok(sent < total);
        const received = await collect(near.received);
        assert.equal(received.length, total);
        assert.deepEqual(received, pattern(total));
      }));

    it("deliver nothing while paused", () =>
      on(async (nodes) => {
        let text = "";
        let server: StreamConnection | undefined;
        const first = new Latch();
        const last = new Latch();
        await using listener = await serve(nodes, (connection) => {
          server = connection;
          return {
            ...idleSink,
            onOctets: (bytes) => {
              text += toText(bytes);
              connection.pause();
              first.open();
              if (text === "onetwo") last.open();
            },
          };
        });
        await using near = await nodes.client.network.connectTcp({ to: listener.local });
        await near.write(toBytes("one"));
        await first.opened;
        await near.write(toBytes("two"));
        await roundTrip(nodes);
        assert.equal(text, "one");
        server!.resume();
        await last.opened;
      }));

    it("stop accepting but keep open connections", () =>
      on(async (nodes) => {
        const accepted = new Latch();
        await using server = await serve(nodes, (connection) => {
          accepted.open();
          return {
            ...idleSink,
            onOctets: (bytes) => {
              connection.send(bytes.slice());
              connection.end();
            },
          };
        });
        await using near = await nodes.client.network.connectTcp({ to: server.local });
        await accepted.opened;
        server.stop();
        await assert.rejects(nodes.client.network.connectTcp({ to: server.local }), { code: "Refused" });
        await near.write(toBytes("still here"));
        assert.equal(toText(await collect(near.received)), "still here");
      }));
  });
}

const idleSink: StreamSink = { onOctets() {}, onDrain() {}, onEnd() {}, onClose() {} };

function serve(
  nodes: ContractNodes,
  onConnection: (connection: StreamConnection) => StreamSink,
): Promise<StreamServer> {
  return nodes.server.network.serveStreams({ address: nodes.serverAddress, port: 0, onConnection });
}
