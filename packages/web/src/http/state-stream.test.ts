import assert from "node:assert/strict";
import { test } from "node:test";
import type { HttpResponse } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { StateStreams, type StateEvent } from "./state-stream.ts";

/** A source of snapshots that contain only a counter. */
class Counter {
  counter = 1;
  readonly listeners = new Set<() => void>();

  since(): StateEvent {
    return { name: "state", id: String(this.counter), data: { counter: this.counter } };
  }

  subscribe(listener: () => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  move(): void {
    this.counter++;
    for (const listener of this.listeners) listener();
  }
}

function fixture() {
  const simulation = new Simulation({ seed: 1 });
  const { runtime } = simulation.node({ name: "lab", addresses: ["10.0.0.1"] });
  const source = new Counter();
  const streams = new StateStreams(runtime.clock, source);
  const settle = async (ms = 0): Promise<void> => {
    await simulation.run({ untilMs: simulation.nowMs + ms });
    for (let turn = 0; turn < 5; turn++) await new Promise((resolve) => setImmediate(resolve));
  };
  return { source, streams, settle };
}

/** Collects the counter of each snapshot in a stream, followed by an end marker. */
function read(response: HttpResponse): string[] {
  const seen: string[] = [];
  const run = async (): Promise<void> => {
    for await (const chunk of response.body as AsyncIterable<Uint8Array>) {
      const text = new TextDecoder().decode(chunk);
      const event = /^event: state\nid: (\d+)\ndata: \{"counter":\1\}\n\n$/.exec(text);
      seen.push(event?.[1] ?? text);
    }
    seen.push("end");
  };
  void run();
  return seen;
}

test("a stream starts with the latest snapshot and continues with each new one", async () => {
  const { settle, source, streams } = fixture();
  const response = streams.respond(new AbortController().signal);
  assert.equal(response.headers["content-type"], "text/event-stream");
  const seen = read(response);
  await settle(100);
  source.move();
  await settle(100);
  assert.deepEqual(seen, ["retry: 1000\n\n", "1", "2"]);
});

test("snapshots that arrive faster than they can be sent are skipped, except for the last", async () => {
  const { settle, source, streams } = fixture();
  const seen = read(streams.respond(new AbortController().signal));
  await settle(100);
  for (let move = 0; move < 50; move++) source.move();
  await settle(100);
  assert.deepEqual(seen.slice(1), ["1", "51"]);
});

test("a stream ends and cleans up when its reader disconnects", async () => {
  const { settle, source, streams } = fixture();
  const leaving = new AbortController();
  const seen = read(streams.respond(leaving.signal));
  await settle(100);
  assert.equal(source.listeners.size, 1);
  leaving.abort();
  await settle();
  assert.equal(seen.at(-1), "end");
  assert.equal(source.listeners.size, 0);
});

test("the number of streams is limited, and closing one frees a slot", async () => {
  const { settle, streams } = fixture();
  const leaving = new AbortController();
  for (let open = 0; open < 32; open++) {
    read(streams.respond(open === 0 ? leaving.signal : new AbortController().signal));
  }
  await settle(100);
  const refused = streams.respond(new AbortController().signal);
  assert.equal(refused.status, 503);
  assert.equal(refused.headers["retry-after"], "5");
  leaving.abort();
  await settle();
  assert.equal(streams.respond(new AbortController().signal).status, 200);
});

test("a resumed stream starts with an event even if nothing has changed, and pings while it is idle", async () => {
  const { settle, streams } = fixture();
  const seen = read(streams.respond(new AbortController().signal, "1"));
  for (const ms of [100, 100, 4_000]) await settle(ms);
  assert.deepEqual(seen.slice(1), ["1"]);
  await settle(2_000);
  assert.match(seen.slice(2).join(""), /^event: ping\ndata: \{"now":\d+\}\n\n$/);
});

test("the limit also applies to streams that are requested at the same time", async () => {
  const { settle, streams } = fixture();
  const responses = Array.from({ length: 40 }, () => streams.respond(new AbortController().signal));
  const seen = responses.map((response) => read(response));
  await settle(100);
  assert.equal(seen.filter((events) => events.includes("1")).length, 32);
});
