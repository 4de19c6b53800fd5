import assert from "node:assert/strict";
import { test } from "node:test";
import { deferred, silentLogger, type Runtime, type StreamConnection } from "@meridian/runtime";
import { toFrame } from "../message/frame-reader.ts";
import { concat, question } from "../testdata/case-zone.ts";
import { ProxySources } from "./proxy-sources.ts";
import { TcpSessions } from "./tcp-sessions.ts";

test("slow pipelined queries are answered in slices, by turns, and before a half-closed connection ends", () => {
  let nowMs = 0;
  const turns: (() => void)[] = [];
  const clock = {
    monotonicMs: () => nowMs,
    after: (ms: number, call: () => void) => ms === 0 && turns.push(call),
  };
  const events: string[] = [];
  const sessions = new TcpSessions({ clock, log: silentLogger } as unknown as Runtime, {
    answer(input, at) {
      nowMs += 3;
      events.push(String(input[at + 1]));
      return 12;
    },
    requests: () => undefined,
    proxies: new ProxySources([]),
    limits: {},
    onIdleMs() {},
  });
  for (const ids of [[1, 2, 3, 4, 5, 6], [9]]) {
    const remote = { address: "10.0.0.1", port: 1 };
    const connection = { remote, send: () => true, pause() {}, resume() {}, end: () => events.push("end") };
    const sink = sessions.accept(connection as unknown as StreamConnection, "tcp");
    sink.onOctets(concat(...ids.map((id) => toFrame(question("www.p.test", "A", { id })))));
    sink.onEnd();
  }
  for (const turn of turns) {
    events.push("|");
    turn();
  }
  assert.equal(events.join(" "), "1 2 | 3 4 | 9 end 5 | 6 end");
});

test("deferred requests use up a slice, although their work comes after the read", () => {
  const clock = { monotonicMs: () => 0, after() {} };
  let started = 0;
  const sessions = new TcpSessions({ clock, log: silentLogger } as unknown as Runtime, {
    answer: () => deferred,
    requests: () => ({
      async *handle() {
        started++;
        yield* [];
      },
    }),
    proxies: new ProxySources([]),
    limits: {},
    onIdleMs() {},
  });
  for (let count = 0; count < 100; count++) {
    const connection = { remote: { address: "10.0.0.1", port: 1 }, pause() {}, resume() {} };
    const sink = sessions.accept(connection as unknown as StreamConnection, "tcp");
    sink.onOctets(toFrame(question("p.test", "AXFR")));
  }
  assert.ok(started >= 50 && started <= 51, `${started} started`);
});
