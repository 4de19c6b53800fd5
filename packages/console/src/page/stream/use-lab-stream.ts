import { useEffect, useState } from "react";
import type { LabState } from "../../lab-state.ts";

/** An EventSource does not reconnect after an HTTP error, so a new one is opened after this delay. */
const retryMs = 2_000;
/** The lab sends a snapshot every second while it has a copy. A stream that is idle for this long may be dead. */
const idleTimeoutMs = 15_000;

/** The latest snapshot and the state of the connection. */
export interface LabStream {
  /** The newest state; `undefined` before the first. */
  readonly state: LabState | undefined;
  /** `away`: the server is unreachable, and `state` dates from `sinceMs`. */
  readonly link: "connecting" | "live" | "away";
  /** When the connection was lost, in milliseconds since the epoch. */
  readonly sinceMs: number;
}

/**
 * Subscribes to the lab's snapshots and reconnects automatically. The stream is closed while the page is hidden: a
 * browser opens at most six connections to a server, so a seventh tab could otherwise not load.
 */
export function useLabStream(): LabStream {
  const [stream, setStream] = useState<LabStream>({ state: undefined, link: "connecting", sinceMs: 0 });
  useEffect(() => followLab(setStream), []);
  return stream;
}

function followLab(update: (change: (before: LabStream) => LabStream) => void): () => void {
  let source: EventSource | undefined;
  let retry: ReturnType<typeof setTimeout> | undefined;
  let idleTimer: ReturnType<typeof setTimeout> | undefined;

  const open = (): void => {
    clearTimeout(retry);
    source?.close();
    const opened = new EventSource("/lab/events");
    source = opened;
    resetIdleTimer();
    opened.addEventListener("state", (event: MessageEvent<string>) => {
      resetIdleTimer();
      const state = JSON.parse(event.data) as LabState;
      update(() => ({ state, link: "live", sinceMs: 0 }));
    });
    opened.addEventListener("error", () => {
      update((before) =>
        before.link === "away" ? before : { ...before, link: "away", sinceMs: Date.now() },
      );
      if (opened.readyState === EventSource.CLOSED) retry = setTimeout(open, retryMs);
    });
  };
  const resetIdleTimer = (): void => {
    clearTimeout(idleTimer);
    idleTimer = setTimeout(open, idleTimeoutMs);
  };

  const close = (): void => {
    clearTimeout(retry);
    clearTimeout(idleTimer);
    source?.close();
  };
  const onVisibilityChange = (): void => {
    if (document.hidden) close();
    else open();
  };

  onVisibilityChange();
  document.addEventListener("visibilitychange", onVisibilityChange);
  return () => {
    document.removeEventListener("visibilitychange", onVisibilityChange);
    close();
  };
}
