import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { onAbort } from "./shared-abort.ts";

test("callbacks share one listener, which is removed with the last of them", () => {
  const abort = new AbortController();
  const listeners = () => getEventListeners(abort.signal, "abort").length;
  const called: string[] = [];
  const subscribe = (name: string) => onAbort(abort.signal, () => called.push(name));
  subscribe("earlier")();
  assert.equal(listeners(), 0);
  const [, unsubscribe] = ["a", "b", "c"].map(subscribe);
  unsubscribe!();
  assert.equal(listeners(), 1);
  abort.abort();
  assert.deepEqual(called, ["a", "c"]);
});
