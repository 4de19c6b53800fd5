import type { HostDetail } from "@meridian/gslb/diagnosis";
import type { ReactNode } from "react";
import type { Fault } from "../../../console-protocol.ts";
import { Playground } from "../actions/playground.tsx";
import { useLive } from "../data/api.ts";
import { ShareBar } from "../fleet/share-bar.tsx";
import { ErrorNotice, Panel, Table } from "../panel.tsx";
import { Problems } from "../problems.tsx";
import { hostLabels, roleLabels, Sign, Status } from "../status.tsx";
import { Chain } from "./chain.tsx";
import { QueryBox } from "./query-box.tsx";
import { Events } from "./timeline.tsx";

export interface HostViewProps {
  readonly name: string;
  readonly faults: readonly Fault[] | undefined;
  readonly revision: number;
}

/** One host: its answer and the reason, then how each cluster arrives at it. */
export function HostView({ faults, name, revision }: HostViewProps): ReactNode {
  const { data: detail, error } = useLive("GET api/host", { name }, revision);
  if (detail?.row === undefined) {
    return (
      <>
        <h1>{name}</h1>
        <ErrorNotice>{error ?? detail?.answer}</ErrorNotice>
        <p>{(error ?? detail) ? <a href="#/hosts">Search all hosts</a> : "Loading…"}</p>
      </>
    );
  }
  const { answer, clusters, host, problems, reason, row } = detail;
  const [tone, state] = hostLabels[row.state];
  return (
    <>
      <ErrorNotice>{error && `This page is stale. ${error}`}</ErrorNotice>
      <div className="verdict signed" data-tone={tone}>
        <Sign of={[tone, state]} />
        <div aria-live="polite">
          <h1>{answer}</h1>
          <p className="lead">Reason: {reason}</p>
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
          {problems.length > 0 && (
            <Panel title="Problems">
              <Problems problems={problems} />
            </Panel>
          )}
        </div>
        <div>
          <QueryBox host={name} />
          {faults !== undefined && (
            <Playground faults={faults} clusters={clusters.map(({ cluster }) => cluster)} hosts={[host]} />
          )}
        </div>
      </div>
      <Panel title="From endpoints to answer">
        {clusters.map((each) => (
          <Chain key={each.cluster} host={host} {...each} />
        ))}
      </Panel>
      <Events {...detail.timeline} />
    </>
  );
}

function Answers({ clusters, groups, row }: HostDetail): ReactNode {
  return (
    <Panel title="Where traffic goes">
      <Table label="Share of answers" columns={["Cluster", "Share of answers", "Role"]}>
        {clusters.map(({ cluster, role }) => (
          <tr key={cluster}>
            <th scope="row">{cluster}</th>
            <td>
              <ShareBar share={row?.shares[cluster] ?? 0} />
            </td>
            <td>
              <Status of={roleLabels[role]} />
            </td>
          </tr>
        ))}
      </Table>
      <Table label="Answers" columns={["DNS servers of", "Answer from", "Addresses"]}>
        {groups.map(({ clusters: servers, picked, targets }) => (
          <tr key={servers.join()}>
            <th scope="row" className="wrap">
              {servers.join(", ")}
            </th>
            <td className="wrap">{picked.join(", ") || "no cluster"}</td>
            <td className="wrap">
              <code>{Object.values(targets).flat().join(" ") || "none"}</code>
            </td>
          </tr>
        ))}
      </Table>
    </Panel>
  );
}
