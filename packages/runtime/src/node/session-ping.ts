import type { Http2Session } from "node:http2";

import { NetworkError } from "../network.ts";

/**
 * A PING is sent after `idleMs` without activity. The connection is dead if it is not acknowledged within `timeoutMs`.
 */
export interface PingTimes {
  readonly idleMs: number;
  readonly timeoutMs: number;
}

/** Detects a half-open connection within 25 s. For comparison, client-go pings after 30 s and waits 15 s. */
export const defaultPingTimes: PingTimes = { idleMs: 15_000, timeoutMs: 10_000 };

/**
 * Pings an idle session and destroys it on timeout, which fails its streams. Call the returned function whenever data
 * is received.
 */
export function watchSession(session: Http2Session, times: PingTimes = defaultPingTimes): () => void {
  let lastActivityMs = performance.now();
  let timer: ReturnType<typeof setTimeout>;

  const wait = (ms: number): void => {
    timer = setTimeout(check, ms);
    timer.unref();
  };
  const noteActivity = (): void => {
    lastActivityMs = performance.now();
  };
  const check = (): void => {
    if (session.destroyed) return; // its "close" is still to come
    const remainingMs = lastActivityMs + times.idleMs - performance.now();
    if (remainingMs > 1) return wait(remainingMs);
    const deadline = setTimeout(() => {
      session.destroy(
        new NetworkError("Timeout", `connection lost: HTTP/2 PING timed out after ${times.timeoutMs} ms`),
      );
    }, times.timeoutMs);
    deadline.unref();
    const sent = session.ping((error) => {
      clearTimeout(deadline);
      if (error !== null || session.destroyed) return;
      noteActivity();
      wait(times.idleMs);
    });
    if (!sent) {
      clearTimeout(deadline);
      session.destroy(new NetworkError("Broken", "connection lost: failed to send an HTTP/2 PING"));
    }
  };

  wait(times.idleMs);
  session.once("close", () => clearTimeout(timer));
  return noteActivity;
}
