import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import type { Backpressure } from "@meridian/runtime";
import { decodeAhead } from "./decode-ahead.ts";
import { readingOf } from "./object-reading.ts";
import type { RawWatchEvent } from "./wire-format.ts";

const large = 300_000;

/** A watch and a parser that the test drives. The reader stops at "stop", closes the watch at "close" and throws at "throw". */
function reading() {
  const seen: string[] = [];
  const parses: {
    resolve: (value: unknown) => void;
    reject: (error: Error) => void;
    signal?: AbortSignal | undefined;
  }[] = [];
  const stopping = new AbortController();
  const source = {
    push: (_event: RawWatchEvent): unknown => undefined,
    backpressure: (() => undefined) as Backpressure,
    end: () => {},
    fail: (_error: Error) => {},
  };
  const watch = decodeAhead(
    {
      read: (push, _, backpressure) =>
        new Promise((end, fail) => Object.assign(source, { push, backpressure, end, fail })),
      close: () => source.end(),
    },
    {
      parse: (_, options) =>
        new Promise((resolve, reject) => parses.push({ resolve, reject, signal: options?.signal })),
    },
    stopping.signal,
  );
  const done = watch.read((event) => {
    if (!("reading" in event)) return void seen.push(event.type);
    const { octets, start, end, decoded = "undecoded" } = event.reading;
    const { name } = JSON.parse(octets.toString("utf8", start, end)).metadata;
    seen.push(`${name} ${decoded as string}`);
    if (name === "close") watch.close();
    if (name === "throw") throw new Error("malformed");
    return name === "stop" ? "stop" : undefined;
  });
  const send = (name: string, length = 0, type: "ADDED" | "MODIFIED" | "DELETED" = "ADDED"): unknown => {
    const sent = readingOf({ metadata: { name }, data: "x".repeat(length) });
    const verdict = source.push({ type, reading: sent });
    // A watch reuses its buffer.
    sent.octets.fill(0);
    return verdict;
  };
  return { seen, parses, source, done, send, stopping };
}

test("later events do not overtake a large object, and the watch ends after them", async () => {
  const { seen, parses, source, done, send } = reading();
  send("a");
  send("b", large);
  send("c");
  source.push({ type: "BOOKMARK", object: { apiVersion: "v1", kind: "ConfigMap", metadata: {} } });
  source.fail(new Error("reset"));
  await turn();
  assert.deepEqual(seen, ["a undecoded"]);
  parses[0]!.resolve("decoded");
  await assert.rejects(done, /reset/);
  assert.deepEqual(seen, ["a undecoded", "b decoded", "c undecoded", "BOOKMARK"]);
});

test("an object that cannot be parsed is passed on undecoded", async () => {
  const { seen, parses, send } = reading();
  send("a", large);
  parses[0]!.reject(new SyntaxError());
  await turn();
  send("b", large);
  parses[1]!.resolve("decoded");
  await turn();
  assert.deepEqual(seen, ["a undecoded", "b decoded"]);
});

test("the watch pauses while more than 1 MiB of events is queued", async () => {
  const { seen, parses, source, send } = reading();
  for (const name of ["a", "b", "c"]) send(name, large);
  assert.equal(source.backpressure(), undefined);
  send("d", large);
  void source.backpressure()!.then(() => seen.push("resumed"));
  await turn();
  assert.deepEqual(seen, []);
  parses[0]!.resolve("decoded");
  await turn();
  assert.deepEqual(seen, ["a decoded", "resumed"]);
});

test("an event that arrives after the watch was closed is not decoded", async () => {
  const { seen, parses, done, send } = reading();
  send("close");
  assert.equal(send("late", large), "stop");
  await done;
  assert.deepEqual([seen, parses], [["close undecoded"], []]);
});

test("updates of one object do not pause the watch, but its deletion does", () => {
  const { source, send } = reading();
  for (let count = 0; count < 5; count++) {
    send("a", 2 ** 20, "MODIFIED");
    assert.equal(source.backpressure(), undefined);
  }
  send("a", 2 ** 20, "DELETED");
  assert.ok(source.backpressure() instanceof Promise);
});

test("nothing follows an event at which the reader stops or throws, even in a paused watch", async () => {
  for (const name of ["stop", "throw"]) {
    const { seen, parses, source, done, send } = reading();
    send(name, large);
    send("later", 2 ** 20);
    const resumed = source.backpressure()!;
    parses[0]!.resolve("decoded");
    await (name === "throw" ? assert.rejects(done, /malformed/) : done);
    await resumed;
    assert.deepEqual(seen, [`${name} decoded`]);
  }
});

test("the reader's error is reported even if the stream has failed before, so that the informer relists", async () => {
  const { parses, source, done, send } = reading();
  send("throw", large);
  source.fail(new Error("reset"));
  await turn();
  parses[0]!.resolve("decoded");
  await assert.rejects(done, /malformed/);
});

test("an abort drops the waiting events and cancels the parse, even after the stream has ended", async () => {
  const { seen, parses, source, done, send, stopping } = reading();
  send("a", large);
  send("b");
  source.end();
  await turn();
  stopping.abort(new Error("stopped"));
  parses[0]!.reject(new Error("cancelled"));
  await assert.rejects(done, /stopped/);
  assert.deepEqual([seen, parses[0]!.signal?.aborted], [[], true]);
});

test("a reader that stops gets no error from the rest of the stream", async () => {
  const { seen, parses, source, done, send } = reading();
  send("stop", large);
  source.fail(new Error("reset"));
  await turn();
  parses[0]!.resolve("decoded");
  await done;
  assert.deepEqual(seen, ["stop decoded"]);
});

test("consecutive waiting updates of one object are merged, and no event overtakes another", async () => {
  const { seen, parses, send } = reading();
  for (const name of ["a", "a", "a", "a", "b", "a", "b"]) send(name, large, "MODIFIED");
  send("b", large, "DELETED");
  send("c", large, "ADDED");
  send("c", large, "MODIFIED");
  for (const parse of parses) {
    parse.resolve("decoded");
    await turn();
  }
  assert.deepEqual(
    seen,
    ["a", "a", "b", "a", "b", "b", "c", "c"].map((name) => `${name} decoded`),
  );
});
