import type { FleetDrain, HostDetail } from "@meridian/gslb/diagnosis";
import { ownField } from "@meridian/gslb/internal";
import type { ReactNode } from "react";
import type { Fault } from "../../console-protocol.ts";
import { DrainButton } from "../actions/drain-button.tsx";
import { FailbackPanel } from "../actions/failback.tsx";
import { Playground } from "../actions/playground.tsx";
import { useLive } from "../data/api.ts";
import { ShareBar } from "../fleet/share-bar.tsx";
import { HostHistory } from "../history/history-panel.tsx";
import { ErrorNotice, Panel, RowHeader, Table } from "../panel.tsx";
import { Problems } from "../problems.tsx";
import { dataLabels, hostLabels, roleAndDrainLabels, Sign, Status } from "../status.tsx";
import { Answers, shortHeadline } from "./answers.tsx";
import { Chains } from "./chain.tsx";
import { QueryBox } from "./query-box.tsx";
import { Events } from "./timeline.tsx";

export interface HostViewProps {
  readonly name: string;
  readonly drains: readonly FleetDrain[];
  readonly faults: readonly Fault[] | undefined;
  readonly revision: number;
}

/** One host: its answer and the reason, then how each cluster arrives at it. */
export function HostView({ drains, faults, name, revision }: HostViewProps): ReactNode {
  const { data: detail, error } = useLive("GET api/host", { name }, revision);
  if (detail?.row === undefined) {
    return (
      <>
        <h1>{name}</h1>
        <ErrorNotice>{error ?? detail?.answer}</ErrorNotice>
        {detail !== undefined && <p>Reason: {detail.reason}</p>}
        <p>{(error ?? detail) ? <a href="#/hosts">Search all hosts</a> : "Loading…"}</p>
        {detail !== undefined && <HostHistory host={name} revision={revision} />}
      </>
    );
  }
  const { answer, clusters, groups, host, problems, reason, row } = detail;
  const [tone, state] = hostLabels[row.state];
  return (
    <div className="view" data-state={row.state}>
      <ErrorNotice>{error && `This page is stale. ${error}`}</ErrorNotice>
      <div className="verdict signed" data-tone={tone}>
        <Sign of={[tone, state]} />
        <div aria-live="polite">
          <h1 title={answer}>
            {name}: {shortHeadline(detail).replace(/^./, (first) => first.toLowerCase())}
          </h1>
          {reason !== "" && <p className={groups.length > 1 ? "note" : "lead"}>Reason: {reason}</p>}
          <p className="note">
            {[
              state,
              row.strategy && `${row.strategy} strategy`,
              row.stale && "stale: no cluster with current data has this host",
            ]
              .filter(Boolean)
              .join(" · ")}
          </p>
        </div>
      </div>
      <div className="columns">
        <div>
          <Answers {...detail} />
          {row.delays !== undefined && <FailbackPanel host={host} delays={row.delays} />}
          <Traffic {...detail} drains={drains} />
          {problems.length > 0 && (
            <Panel title="Problems">
              <Problems unfolded={2} problems={problems.map(({ hosts: _thisHost, ...problem }) => problem)} />
            </Panel>
          )}
        </div>
        <div>
          <HostHistory host={host} revision={revision} />
          <QueryBox host={name} />
          {faults !== undefined && (
            <Playground faults={faults} clusters={clusters.map(({ cluster }) => cluster)} hosts={[host]} />
          )}
        </div>
      </div>
      <Chains {...detail} />
      <Events {...detail.timeline} />
    </div>
  );
}

function Traffic(props: HostDetail & Pick<HostViewProps, "drains">): ReactNode {
  const { clusters, drains, host, row } = props;
  return (
    <Panel title="Where traffic goes">
      <Table label="Share of answers" columns={["Cluster", "Share of answers", "Role", "Action"]}>
        {clusters.map(({ cluster, role, state }) => {
          const own = drains.filter(
            (each) => each.cluster === cluster && (each.hosts?.includes(host) ?? true),
          );
          const [drain] = own;
          const [first, second] = roleAndDrainLabels(role, row?.state, own);
          return (
            <tr key={cluster}>
              <RowHeader>{cluster}</RowHeader>
              <td>
                <ShareBar share={ownField(row?.shares, cluster) ?? 0} />
              </td>
              <td className="statuses">
                <Status of={first} /> {second && <Status of={second} />}{" "}
                {state === "stale" && <Status of={dataLabels.stale} />}
              </td>
              <td>
                {drain === undefined ? (
                  role !== "absent" && <DrainButton action="drain" cluster={cluster} hosts={[host]} />
                ) : (
                  <DrainButton action="undrain" cluster={cluster} hosts={drain.hosts && [host]} />
                )}
              </td>
            </tr>
          );
        })}
      </Table>
      {row?.strategy.startsWith("geoip") && (
        <p className="note">
          These shares ignore where clients are. Query with a subnet to see a client's answer.
        </p>
      )}
    </Panel>
  );
}
