import { followEvents } from "@meridian/web/internal/page";
import { useEffect, useState } from "react";
import type { LabState } from "../../lab-state.ts";

/** The latest snapshot and the state of the connection. */
export interface LabStream {
  /** The newest state; `undefined` before the first. */
  readonly state: LabState | undefined;
  /** `away`: the server is unreachable, and `state` dates from `sinceMs`. */
  readonly link: "connecting" | "live" | "away";
  /** When the connection was lost, in milliseconds since the epoch. */
  readonly sinceMs: number;
}

/** Subscribes to the lab's snapshots. */
export function useLabStream(): LabStream {
  const [stream, setStream] = useState<LabStream>({ state: undefined, link: "connecting", sinceMs: 0 });
  useEffect(
    () =>
      followEvents<{ state: LabState }>({
        url: () => "lab/events",
        on: { state: (state) => setStream({ state, link: "live", sinceMs: 0 }) },
        onLost(cause) {
          // A lab without informers sends nothing.
          if (cause !== "error") return;
          setStream((old) => (old.link === "away" ? old : { ...old, link: "away", sinceMs: Date.now() }));
        },
      }),
    [],
  );
  return stream;
}
