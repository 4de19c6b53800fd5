import type { Timeline } from "@meridian/gslb/diagnosis";
import type { ReactNode } from "react";
import { time } from "../format.ts";
import { Panel, Table } from "../panel.tsx";
import { Status } from "../status.tsx";

/** A host's Kubernetes Events from all clusters, newest first. */
export function Events({ entries, missing }: Timeline): ReactNode {
  return (
    <Panel title="Timeline">
      {missing.map(({ cluster, reason }) => (
        <p key={cluster} className="note">
          <Status of={["warning", `No events from ${cluster}:`]} /> {reason}
        </p>
      ))}
      {entries.length === 0 ? (
        <p className="note">No recent changes. Kubernetes keeps events for an hour by default.</p>
      ) : (
        <Table label="Events" columns={["Time", "Cluster", "Reason", "Message"]}>
          {entries.map(({ at, cluster, count, message, reason, type }, index) => (
            <tr key={index}>
              <td>
                <time dateTime={at}>{time(at)}</time>
              </td>
              <td>{cluster}</td>
              <td>
                <Status of={[type === "Warning" ? "warning" : "idle", reason]} />
              </td>
              <td className="wrap message">
                {message} {count > 1 && <span className="note">({count} times)</span>}
              </td>
            </tr>
          ))}
        </Table>
      )}
    </Panel>
  );
}
