import {
  counted,
  listed,
  moveText,
  type FleetHistory,
  type HistoryCause,
  type HistoryEntry,
} from "@meridian/gslb/diagnosis";
import type { ReactNode } from "react";
import { ago, fullTime, number } from "../format.ts";
import { hostUrl } from "../route.ts";
import { Status, type Tone } from "../status.tsx";

const tones: Partial<Record<HistoryCause, Tone>> = {
  Unreachable: "error",
  Unhealthy: "error",
  HostRemoved: "error",
  Flapping: "warning",
  DeletionGrace: "warning",
  GraceWithdrawn: "warning",
  GraceServing: "warning",
  GraceEnded: "warning",
  GslbDeleted: "warning",
  Draining: "paused",
  Drained: "paused",
};
const shownMax = 100;
const namedHostsMax = 2;

/** Recoveries are not green, because the state that they led to may be over. */
export function toneOf({ cause }: HistoryEntry): Tone {
  return tones[cause] ?? "idle";
}

const kinds: Readonly<Record<string, readonly HistoryCause[]>> = {
  "lost peer": ["Unreachable"],
  "health failure": ["Unhealthy"],
  drain: ["Drained"],
  "host removal": ["HostRemoved"],
  "Gslb deletion": ["GslbDeleted", "DeletionGrace"],
  "policy change": ["PolicyChanged"],
};

/** Only the newest entries are in view, and the cause of an incident is often an earlier one. */
function summaryOf(entries: readonly HistoryEntry[]): string {
  const counts = Object.entries(kinds).flatMap(([noun, causes]) => {
    const { length } = entries.filter(({ cause }) => causes.includes(cause));
    return length === 0 ? [] : counted(length, noun);
  });
  const including = counts.length === 0 ? "" : `, including ${listed(counts)}`;
  return `${counted(entries.length, "change")}${including}. Newest first.`;
}

/** A history's entries, newest first. Their numbers match the marks in the chart. */
export function Changes(props: {
  readonly history: FleetHistory;
  readonly now: number;
  readonly none: string;
  readonly isNumbered?: boolean;
}): ReactNode {
  const {
    history: { entries, missing },
    isNumbered = false,
    none,
    now,
  } = props;
  const items = entries.map((entry, index) => (
    <li key={index} data-tone={toneOf(entry)}>
      {isNumbered && <span className="mark">{index + 1}</span>}
      <Change entry={entry} now={now} namesHosts={isNumbered} />
    </li>
  ));
  return (
    <div className="changes">
      {missing.map(({ cluster, reason }) => (
        <p key={cluster} className="note" title={reason}>
          <Status of={["unknown", `No history from ${cluster}:`]} /> {reason}
        </p>
      ))}
      {entries.length > 2 && <p className="note">{summaryOf(entries)}</p>}
      {entries.length === 0 ? (
        <p className="note">{none}</p>
      ) : (
        <div className="scroll" tabIndex={0} role="group" aria-label="Changes, newest first">
          <ul className="items">{items.toReversed().slice(0, shownMax)}</ul>
          {items.length > shownMax && (
            <p className="note">
              For {number(items.length - shownMax)} earlier changes, run <code>meridian history</code>.
            </p>
          )}
        </div>
      )}
    </div>
  );
}

function Change({
  entry,
  namesHosts,
  now,
}: {
  readonly entry: HistoryEntry;
  readonly now: number;
  readonly namesHosts: boolean;
}): ReactNode {
  const { at, moves, note, reports, text } = entry;
  return (
    <div>
      <p className="change-head">
        <strong>
          <Status of={[toneOf(entry), text]} />
        </strong>
        <time
          className="note"
          dateTime={at}
          title={`Seen by ${listed(reports.map(({ cluster }) => cluster))}`}
        >
          {ago(at, now)} · {fullTime(at)}
        </time>
      </p>
      {note !== undefined && <p className="note">{note}</p>}
      {moves.map((move, index) => (
        <p key={index} className="host-links">
          <span>
            {move.isUncertain && "perhaps "}
            {moveText(move, entry)}
          </span>
          {namesHosts &&
            move.hosts.slice(0, namedHostsMax).map((host) => (
              <a key={host} href={hostUrl(host)}>
                {host}
              </a>
            ))}
          {namesHosts && move.hostCount > namedHostsMax && (
            <span className="note">and {number(move.hostCount - namedHostsMax)} more</span>
          )}
        </p>
      ))}
    </div>
  );
}
