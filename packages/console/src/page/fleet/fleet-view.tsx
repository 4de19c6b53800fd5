import { counted, hostStates, type Cluster, type Fleet, type HostRow } from "@meridian/gslb/diagnosis";
import { useMemo, type ReactNode } from "react";
import type { Fault } from "../../console-protocol.ts";
import { DrainButton } from "../actions/drain-button.tsx";
import { Playground } from "../actions/playground.tsx";
import { fullTime, number, time } from "../format.ts";
import { HistoryPanel } from "../history/history-panel.tsx";
import { Panel, RowHeader, Table } from "../panel.tsx";
import { HostLinks, Problems } from "../problems.tsx";
import { clusterLabel, dataLabels, hostLabels, Sign, Status, type Label } from "../status.tsx";
import { Diagram } from "./diagram.tsx";
import { ShareBar } from "./share-bar.tsx";

/** Where traffic goes, and what is broken. */
export function FleetView(props: {
  readonly fleet: Fleet;
  readonly faults: readonly Fault[] | undefined;
  readonly rows: ReadonlyMap<string, HostRow>;
  readonly revision: number;
}): ReactNode {
  const { faults, fleet } = props;
  const hosts = useMemo(() => [...props.rows.keys()].toSorted(), [props.rows]);
  const verdict = verdictOf(fleet);
  return (
    <>
      <div className="verdict signed" data-tone={verdict[0]}>
        <Sign of={verdict} />
        <div>
          <h1 aria-live="polite">{fleet.summary}</h1>
          <p className="key">
            <a href="#/hosts">{counted(fleet.hosts.total, "host")}</a>
            {hostStates
              .filter((state) => fleet.hosts[state] > 0)
              .map((state) => (
                <a key={state} href={`#/hosts?state=${state}`}>
                  <Status
                    of={[hostLabels[state][0], `${hostLabels[state][1]}: ${number(fleet.hosts[state])}`]}
                  />
                </a>
              ))}
          </p>
        </div>
      </div>
      <HistoryPanel fleet={fleet} revision={props.revision} />
      <div className="columns">
        <div>
          <Panel title="Who reaches whom">
            <Diagram fleet={fleet} />
          </Panel>
          <Clusters {...fleet} />
        </div>
        <div>
          <Panel title="Problems">
            {fleet.problems.length === 0 ? (
              <p className="note">None.</p>
            ) : (
              <Problems problems={fleet.problems} />
            )}
          </Panel>
          <Removed {...fleet} />
          <Drains {...fleet} />
          {faults !== undefined && (
            <Playground faults={faults} clusters={fleet.clusters.map(({ name }) => name)} hosts={hosts} />
          )}
        </div>
      </div>
    </>
  );
}

function verdictOf({ clusters, drains, hosts, problems }: Fleet): Label {
  if (problems.some(({ severity }) => severity === "error")) return ["error", "Errors"];
  if (problems.length + hosts.degraded > 0) return ["warning", "Warnings"];
  if (clusters.some(({ state }) => state === "connecting")) return dataLabels.connecting;
  return drains.length + hosts.diverted > 0 ? hostLabels.diverted : ["ok", "Healthy"];
}

function Clusters({ clusters, links, unmatchedContexts }: Fleet): ReactNode {
  return (
    <Panel title="Clusters">
      <div className="clusters">
        <Table
          label="Clusters"
          columns={["Cluster", "Share of answers", "Status", "Healthy hosts", "Version", "Action"]}
        >
          {clusters.map((cluster) => {
            const { detail, drained, hosts, name, share, state, stateReason, version } = cluster;
            const label = clusterLabel(cluster, links);
            return (
              <tr key={name}>
                <RowHeader>
                  {name}
                  <p className="note">{contextsText(cluster)}</p>
                </RowHeader>
                <td>{cluster.duplicateOf === undefined ? <ShareBar share={share} /> : "–"}</td>
                <td className="statuses" title={stateReason}>
                  <Status of={label} />{" "}
                  {state !== "reachable" &&
                    cluster.duplicateOf === undefined &&
                    label !== dataLabels[state] && <Status of={dataLabels[state]} />}
                </td>
                <td>{detail === "none" ? "–" : `${number(hosts.healthy)} of ${number(hosts.declared)}`}</td>
                <td>{version ?? (detail === "basic" ? "k8gb or older" : "–")}</td>
                <td>
                  <DrainButton cluster={name} action={drained === "all" ? "undrain" : "drain"} />
                </td>
              </tr>
            );
          })}
          {unmatchedContexts?.map(({ name, state, stateReason }) => (
            <tr key={` ${name}`}>
              <RowHeader>
                {name}
                <p className="note">context; geo tag unknown</p>
              </RowHeader>
              <td>–</td>
              <td title={stateReason}>
                <Status of={state === "reachable" ? ["warning", "No operator"] : dataLabels[state]} />
              </td>
              <td>–</td>
              <td>–</td>
              <td>–</td>
            </tr>
          ))}
        </Table>
      </div>
    </Panel>
  );
}

/** The contexts that lead to a cluster, unless they only repeat its name. */
function contextsText({ contexts, name, presumedContext }: Cluster): string {
  if (presumedContext !== undefined) return `presumably ${presumedContext}`;
  return contexts.every((context) => context === name) ? "" : contexts.join(", ");
}

function Removed({ removed }: Fleet): ReactNode {
  return (
    removed && (
      <Panel title="Recently removed">
        <ul className="items">
          {removed.slice(0, 5).map(({ at, hosts, hostCount }) => (
            <li key={`${at} ${hosts[0]}`}>
              <HostLinks hosts={hosts} total={hostCount} />
              <time className="note" dateTime={at}>
                {fullTime(at)}
              </time>
            </li>
          ))}
        </ul>
      </Panel>
    )
  );
}

function Drains({ drains }: Fleet): ReactNode {
  return (
    <Panel title="Drains">
      {drains.length === 0 && <p className="note">None.</p>}
      <ul className="items">
        {drains.map(({ by, cluster, hosts, move, nameServer, reason, since, source, until }, index) => (
          <li key={`${source} ${index}`} className="spread">
            <div>
              <p>
                <Status of={["paused", cluster]} /> for{" "}
                {hosts === undefined ? "all hosts" : counted(hosts.length, "host")}
                {nameServer && " and its name server"}, until{" "}
                {until === undefined ? "undrained" : time(until)}
                {reason && `: ${reason}`}
              </p>
              {move && (
                <p>
                  {move.direction === "draining" ? "Draining" : "Undraining"} gradually: {move.percent}% of
                  its usual traffic{move.endsAt && `, complete at ${time(move.endsAt)}`}
                </p>
              )}
              {hosts !== undefined && <HostLinks hosts={hosts} />}
              <p className="note">
                {[by && `by ${by}`, since && `since ${fullTime(since)}`, source].filter(Boolean).join(" · ")}
              </p>
            </div>
            <DrainButton action="undrain" cluster={cluster} hosts={hosts} />
          </li>
        ))}
      </ul>
    </Panel>
  );
}
