import assert from "node:assert/strict";
import test from "node:test";
import { stopMode, sumCounters, WorkerControl } from "./worker-control.ts";

test("the main thread and a worker see the same control state", () => {
  const main = new WorkerControl();
  const worker = new WorkerControl(main.memory);
  assert.equal(worker.stopMode, stopMode.none);
  main.end(stopMode.drained);
  assert.equal(worker.stopMode, stopMode.drained);

  assert.equal(worker.hasNewMessages(), false);
  main.announceMessage();
  main.announceMessage();
  assert.deepEqual([worker.hasNewMessages(), worker.hasNewMessages()], [true, false]);

  worker.setCounters({ received: 5, answered: 4, unsendable: 1, unanswerable: 0 }, 3, 2);
  const counted = { received: 5, answered: 4, unsendable: 1, unanswerable: 0, deferred: 3, deferredLost: 2 };
  assert.deepEqual(main.counters, counted);
  assert.deepEqual(sumCounters([main.counters, worker.counters]).received, 10);
});

test("a worker cannot defer more than 1,024 messages until the main thread releases some", () => {
  const main = new WorkerControl();
  const worker = new WorkerControl(main.memory);
  let handedOn = 0;
  while (handedOn < 100_000 && worker.reserveDeferred()) handedOn++;
  assert.equal(handedOn, 1_024);
  main.releaseDeferred();
  assert.deepEqual([worker.reserveDeferred(), worker.reserveDeferred()], [true, false]);
});
