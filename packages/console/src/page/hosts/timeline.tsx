import type { Timeline, TimelineEntry } from "@meridian/gslb/diagnosis";
import type { ReactNode } from "react";
import { fullTime, time } from "../format.ts";
import { Panel } from "../panel.tsx";
import { Status } from "../status.tsx";
import { changesOf } from "./timeline-changes.ts";

/** A host's Kubernetes Events from all clusters, newest first. */
export function Events({ entries, missing }: Timeline): ReactNode {
  return (
    <Panel title="Kubernetes events">
      {missing.map(({ cluster, reason }) => (
        <p key={cluster} className="note">
          <Status of={["warning", `No events from ${cluster}:`]} /> {reason}
        </p>
      ))}
      {entries.length === 0 ? (
        <p className="note">No recent changes. Kubernetes keeps events for an hour by default.</p>
      ) : (
        <div className="scroll" tabIndex={0} role="group" aria-label="Events">
          <ul className="items timeline">
            {changesOf(entries).map((change) => (
              <Change key={JSON.stringify(change.at(-1))} entries={change} />
            ))}
          </ul>
        </div>
      )}
    </Panel>
  );
}

/** Shows the cluster that reported the change first, and folds the other clusters' reports. */
function Change({ entries }: { readonly entries: readonly TimelineEntry[] }): ReactNode {
  const [first, ...others] = entries.toReversed();
  const { at, cluster, count, reason, type, message, change } = first!;
  const { what, why } = change ?? { what: message };
  return (
    <li>
      <time dateTime={at}>{fullTime(at)}</time>
      <div>
        <p>
          <Status
            of={[
              type === "Warning" ? "warning" : "idle",
              reason === "ClustersChanged" ? "Traffic moved" : reason,
            ]}
          />{" "}
          in {cluster}: {change === undefined ? what : <strong>{what}</strong>}
          {count > 1 && ` (${count} times)`}
        </p>
        {why !== undefined && (
          <details className="note">
            <summary>Why</summary>
            {why}
          </details>
        )}
        {others.length > 0 && (
          <details className="note">
            <summary>Also in {others.map((other) => other.cluster).join(", ")}</summary>
            {others.map((other) => (
              <p key={other.cluster}>
                {time(other.at)} in {other.cluster}: {other.message}
              </p>
            ))}
          </details>
        )}
      </div>
    </li>
  );
}
