import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { Latch, type ContractSubject } from "./contract-subject.ts";

/** Contract tests for every `Clock`. */
export function describeClock(subject: ContractSubject): void {
  const on = subject.run;

  describe(`the clock of ${subject.name}`, () => {
    // On a loaded machine, sleeps of similar length may end in any order.
    it("ends a short wait before a long one", () =>
      on(async ({ client: { clock } }) => {
        const abort = new AbortController();
        const waits = [1_000_000, 5, 2_000_000].map((ms) => clock.sleep(ms, abort.signal).then(() => ms));
        assert.equal(await Promise.race(waits), 5);
        abort.abort(new Error("long enough"));
        await Promise.allSettled(waits);
      }));

    it("never ends a sleep early by its own monotonic time", () =>
      on(async ({ client: { clock } }) => {
        const early: number[] = [];
        const wait = async (ms: number): Promise<void> => {
          const dueMs = clock.monotonicMs() + ms;
          await clock.sleep(ms);
          if (clock.monotonicMs() < dueMs) early.push(ms);
        };
        await Promise.all(Array.from({ length: 100 }, (_, index) => wait(1 + index * 0.37)));
        assert.deepEqual(early, []);
      }));

    it("treats a zero, negative or NaN duration as a short sleep", () =>
      on(async ({ client: { clock } }) => {
        await clock.sleep(0);
        await clock.sleep(-1);
        await clock.sleep(Number.NaN);
      }));

    it("rejects a sleep whose signal has already aborted", () =>
      on(async ({ client: { clock } }) => {
        const reason = new Error("no need");
        await assert.rejects(clock.sleep(1_000_000, AbortSignal.abort(reason)), reason);
      }));

    it("ends a wait with the signal's reason as soon as it aborts", () =>
      on(async ({ client: { clock } }) => {
        const abort = new AbortController();
        const reason = new Error("changed my mind");
        clock.after(5, () => abort.abort(reason));
        await assert.rejects(clock.sleep(1_000_000, abort.signal), reason);
      }));

    it("ignores an abort after the sleep has ended", () =>
      on(async ({ client: { clock } }) => {
        const abort = new AbortController();
        const wait = clock.sleep(1, abort.signal);
        await wait;
        abort.abort();
        await wait;
      }));

    it("calls back once, and not when cancelled", () =>
      on(async ({ client: { clock } }) => {
        const calls: string[] = [];
        const kept = new Latch();
        const cancelLate = clock.after(2, () => {
          calls.push("kept");
          kept.open();
        });
        const cancel = clock.after(1, () => calls.push("cancelled"));
        cancel();
        cancel();
        await kept.opened;
        cancelLate();
        await clock.sleep(5);
        assert.deepEqual(calls, ["kept"]);
      }));

    it("never calls back after an infinite time", () =>
      on(async ({ client: { clock } }) => {
        let called = false;
        const cancel = clock.after(Infinity, () => (called = true));
        await clock.sleep(5);
        cancel();
        assert.equal(called, false);
      }));
  });
}
