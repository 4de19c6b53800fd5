import type { Fleet, HostRow } from "@meridian/gslb/diagnosis";
import { followEvents } from "@meridian/web/internal/page";
import { useEffect, useState } from "react";
import type { ConsoleEvents, Fault, FleetUpdate } from "../../console-protocol.ts";
import { parsePrintable } from "./parse-json.ts";

/** The fleet as the server last sent it. */
export interface LiveFleet {
  readonly link: "connecting" | "live" | "away";
  /** When the last event arrived, in milliseconds since the epoch. It changes at least every 5 s while `live`. */
  readonly receivedMs: number;
  /** Changes whenever data that is fetched on request, such as a host's detail, should be fetched again. */
  readonly revision: number;
  readonly fleet?: Fleet | undefined;
  /** Only in the playground. */
  readonly faults?: readonly Fault[] | undefined;
  readonly rows: ReadonlyMap<string, HostRow>;
}

/**
 * The server does not watch Events and EndpointSlices, so they are fetched again at the first ping after a change, whose
 * Events may be written late, and then at every sixth: every 30 s.
 */
const pingsPerRefresh = 6;

/** Follows the server's stream, and resumes after the last event if the connection is lost. */
export function useFleet(): LiveFleet {
  const [live, setLive] = useState<LiveFleet>({
    link: "connecting",
    receivedMs: 0,
    revision: 0,
    rows: new Map(),
  });
  useEffect(() => {
    let pingsSinceUpdate = 0;
    const receive = (update?: FleetUpdate): void => {
      pingsSinceUpdate = update === undefined ? pingsSinceUpdate + 1 : 0;
      const isRefreshDue = update !== undefined || pingsSinceUpdate % pingsPerRefresh === 1;
      const receivedMs = Date.now();
      setLive((old) => ({
        link: "live",
        receivedMs,
        revision: isRefreshDue ? old.revision + 1 : old.revision,
        fleet: update?.fleet ?? old.fleet,
        faults: update?.faults ?? old.faults,
        rows: update === undefined ? old.rows : updateRows(old.rows, update),
      }));
    };
    return followEvents<ConsoleEvents>({
      url: (after) => (after === "" ? "api/events" : `api/events?${new URLSearchParams({ after })}`),
      parse: parsePrintable,
      on: { fleet: receive, ping: () => receive() },
      onLost: (cause) => setLive((old) => ({ ...old, link: cause === "hidden" ? "connecting" : "away" })),
    });
  }, []);
  return live;
}

function updateRows(
  old: LiveFleet["rows"],
  { removed, reset, rows: changed }: FleetUpdate,
): LiveFleet["rows"] {
  if (!reset && changed.length + removed.length === 0) return old;
  const rows = new Map(reset ? [] : old);
  for (const host of removed) rows.delete(host);
  for (const row of changed) rows.set(row.host, row);
  return rows;
}
