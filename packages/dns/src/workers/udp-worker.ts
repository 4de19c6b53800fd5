import { setFlagsFromString } from "node:v8";
import { parentPort, receiveMessageOnPort, workerData } from "node:worker_threads";
import { silentLogger, type Clock } from "@meridian/runtime";
import { MmsgBatch, nodeRuntime, type DeferMmsg } from "@meridian/runtime/node";
import { AnswerSigner } from "../dnssec/answer-signer.ts";
import { OnlineSigner, type ZoneSigning } from "../dnssec/online-signer.ts";
import { signatureCacheBytes } from "../dnssec/signature-cache.ts";
import { nameToText } from "../name/name.ts";
import { AnswerCore } from "../server/answer-core.ts";
import { answerProxied } from "../server/proxy-datagrams.ts";
import { ProxySources } from "../server/proxy-sources.ts";
import { QueryLogRing } from "../server/query-log-ring.ts";
import { GarbageCollector } from "./garbage-collector.ts";
import { FollowedShare } from "./share-changes.ts";
import { WarmUp } from "./warm-up.ts";
import { stopMode, WorkerControl } from "./worker-control.ts";
import type { FromWorker, ToWorker, WorkerStart } from "./worker-messages.ts";
import { ZoneHugePages } from "./zone-huge-pages.ts";

/*
 * Entry point of a thread that answers the datagrams of one socket. It mostly blocks in a system call and does not
 * return to its event loop until it exits, so timers and promises cannot be used here.
 */

if (parentPort === null) throw new Error("this module must run in a worker thread");
const port = parentPort;
const start = workerData as WorkerStart;
const control = new WorkerControl(start.control);
const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
const memoryLimitBytes = process.constrainedMemory() || Infinity;

/** When the current batch arrived. This is precise enough for rate limits and cookies, and saves clock reads. */
let receivedMs = runtime.clock.now();
const clock: Clock = { ...runtime.clock, now: () => receivedMs };

// Raise V8's inlining limits so that the query path compiles as one unit. The flags apply to the whole process, since
// there are none per thread. Each compilation, also of other code, then takes longer and up to about 30 MiB, which a
// small container cannot spare.
if (memoryLimitBytes >= 2 ** 30) {
  setFlagsFromString("--max-inlined-bytecode-size=2000");
  setFlagsFromString("--max-inlined-bytecode-size-cumulative=10000");
  setFlagsFromString("--max-inlined-bytecode-size-absolute=10000");
}

let warmUp: WarmUp | undefined;
// A replacement can finish warming up first, because the old thread is still answering.
while (start.replaces && !isWarm()) stepWarmUp();
const core = new AnswerCore(start.shared, { random: runtime.random, clock, slot: start.slot });
const pages = new ZoneHugePages();
pages.add(start.shared);
const collector = new GarbageCollector();
const share = new FollowedShare(start.shared);
// `workerData` lives as long as the thread, and would keep the first version of every zone.
Reflect.deleteProperty(start, "shared");
const signer = new AnswerSigner({
  clock: runtime.clock,
  cacheOctetsMax: signatureCacheBytes(memoryLimitBytes),
});
for (const signing of start.signings) sign(signing);
answerUntilEnd();

function answerUntilEnd(): void {
  const { queryLog } = start;
  const logged =
    queryLog === undefined
      ? core.answer
      : new QueryLogRing(queryLog).noting(core.answer, {
          nowMs: () => runtime.clock.now(),
          passesOn: true,
        });
  const answer = answerProxied(logged, new ProxySources(start.proxies));
  using batch = new MmsgBatch(start.socket);
  let deferred = 0;
  let deferredLost = 0;
  const defer: DeferMmsg = (message, { address, port: from }, peer) => {
    if (!control.reserveDeferred()) {
      deferredLost++;
      return;
    }
    deferred++;
    postToMain({ kind: "deferred", message, address, port: from, peer });
  };
  const onReceived = (): void => {
    receivedMs = runtime.clock.now();
    readMessages();
  };
  const options = { wait: true, onReceived, defer };
  postToMain({ kind: "ready" });
  if (start.paused !== undefined) waitWhilePaused(start.paused);
  for (;;) {
    const mode = control.stopMode;
    if (mode === stopMode.now) return;
    options.wait = mode === stopMode.none && isWarm() && pages.areGathered;
    const count = batch.serve(answer, options);
    // Warm up only while idle. Real queries warm up the code too.
    if (count === 0 && !isWarm()) stepWarmUp();
    else if (count === 0) pages.step();
    control.markProgress();
    control.setCounters(batch, deferred, deferredLost);
    readMessages();
    collector.collectIfDue();
    if (mode === stopMode.drained && count === 0) return;
  }
}

function waitWhilePaused(paused: Int32Array): void {
  const endCheckMs = 50;
  while (Atomics.load(paused, 0) !== 0 && control.stopMode === stopMode.none) {
    control.markProgress();
    Atomics.wait(paused, 0, 1, endCheckMs);
  }
}

function isWarm(): boolean {
  return warmUp !== undefined && warmUp.isDone;
}

function stepWarmUp(): void {
  warmUp ??= new WarmUp(runtime);
  warmUp.step();
}

function readMessages(): void {
  if (!control.hasNewMessages()) return;
  for (;;) {
    const received = receiveMessageOnPort(port);
    if (received === undefined) return updateZones();
    const message = received.message as ToWorker;
    switch (message.kind) {
      case "share":
        share.apply(message.change);
        collector.release(message.change.releasedBytes);
        break;
      case "sign":
        sign(message.signing);
        break;
      case "unsign":
        core.setSigner(nameToText(message.origin), undefined);
    }
  }
}

function updateZones(): void {
  const shared = share.take();
  if (shared === undefined) return;
  core.update(shared);
  pages.add(shared);
}

function sign(signing: ZoneSigning): void {
  core.setSigner(nameToText(signing.origin), new OnlineSigner(signing, signer));
}

function postToMain(message: FromWorker): void {
  port.postMessage(message);
}
