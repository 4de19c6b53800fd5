import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Wakeup } from "./wakeup.ts";

test("wake-ups before a wait are kept, and count as one", async () => {
  const wakeup = new Wakeup();
  wakeup.wake();
  wakeup.wake();
  await wakeup.wait();
  assert.equal(await Promise.race([wakeup.wait(), setImmediate("waiting")]), "waiting");
});

test("a wait ends on a wake-up or an abort, and leaves no listener behind", async () => {
  const wakeup = new Wakeup();
  const abort = new AbortController();
  for (const end of [() => wakeup.wake(), () => abort.abort()]) {
    const waiting = wakeup.wait(abort.signal);
    end();
    await waiting;
    assert.deepEqual(getEventListeners(abort.signal, "abort"), []);
  }
});
