// The `performance` global is behind a getter that costs more than reading the clock.
import { performance } from "node:perf_hooks";
import type { Clock } from "../clock.ts";

/** Node's longest timer delay. Longer waits chain several timers. */
const timerMsMax = 2 ** 31 - 1;

/** `performance.now()` starts at zero in each thread, but threads that share memory need a common time base. */
const threadStartMs = Number(process.hrtime.bigint()) / 1e6 - performance.now();

/** The system clock. Its monotonic time is the same in all threads. */
export const nodeClock: Clock = {
  now: () => Date.now(),
  monotonicMs: () => threadStartMs + performance.now(),

  async sleep(ms, signal) {
    signal?.throwIfAborted();
    return new Promise<void>((resolve, reject) => {
      const onAbort = (): void => {
        cancel();
        reject(signal?.reason);
      };
      const cancel = after(ms, () => {
        signal?.removeEventListener("abort", onAbort);
        resolve();
      });
      signal?.addEventListener("abort", onAbort, { once: true });
    });
  },

  after,
  yieldWithPriority: () => new Promise((resolve) => awaitTurn(prioritized, resolve)),
};

function after(ms: number, callback: () => void): () => void {
  if (ms === Infinity) return () => {};
  return ms > 0 ? startTimer(ms, callback) : awaitTurn(waiting, callback);
}

/** Callbacks without a delay, oldest first. Each has its own entry, because a function can be passed twice. */
type TurnQueue = Set<{ readonly callback: () => void }>;

const waiting: TurnQueue = new Set();
const prioritized: TurnQueue = new Set();
/** After this many prioritized callbacks in a row, another one runs. */
const prioritizedTurnsMax = 3;
let prioritizedTurns = 0;
let isTurnScheduled = false;

/**
 * Runs one callback per iteration of the event loop, so that I/O waits for one slice of work however many tasks yield.
 * Timers would not do: each waits at least 1 ms, and all that are due run before Node polls for I/O.
 */
function awaitTurn(queue: TurnQueue, callback: () => void): () => void {
  const entry = { callback };
  queue.add(entry);
  scheduleTurn();
  return () => void queue.delete(entry);
}

/** Input that arrived during a long iteration has not been read yet, so it goes before the next callback. */
const longIterationMs = 20;
/** Keeps constant input from starving the callbacks. */
const skipsMax = 2;

function scheduleTurn(skips = 0): void {
  if (isTurnScheduled || waiting.size + prioritized.size === 0) return;
  isTurnScheduled = true;
  const scheduledAtMs = performance.now();
  setImmediate(() => {
    isTurnScheduled = false;
    if (performance.now() - scheduledAtMs > longIterationMs && skips < skipsMax)
      return scheduleTurn(skips + 1);
    const isPrioritized =
      prioritized.size > 0 && (prioritizedTurns < prioritizedTurnsMax || waiting.size === 0);
    prioritizedTurns = isPrioritized ? prioritizedTurns + 1 : 0;
    const queue = isPrioritized ? prioritized : waiting;
    const [oldest] = queue;
    if (oldest !== undefined) queue.delete(oldest);
    scheduleTurn();
    oldest?.callback();
  });
}

/** Node's timers count whole milliseconds on their own clock and may fire slightly early, so this re-arms them. */
function startTimer(ms: number, callback: () => void): () => void {
  const dueMs = performance.now() + ms;
  let timer: ReturnType<typeof setTimeout>;
  const arm = (): void => {
    // Node prints a warning for a negative delay, which a pause of the thread can cause.
    const remainingMs = Math.max(0, Math.ceil(dueMs - performance.now()));
    timer = setTimeout(
      () => (performance.now() < dueMs ? arm() : callback()),
      Math.min(remainingMs, timerMsMax),
    );
  };
  arm();
  return () => clearTimeout(timer);
}
