import {
  groupBy,
  type AnswerGroup,
  type ChainStep,
  type HostDetail,
  type HostInCluster,
} from "@meridian/gslb/diagnosis";
import type { ReactNode } from "react";
import { Panel } from "../panel.tsx";
import { dataLabels, Sign, Status } from "../status.tsx";

const stages: readonly ChainStep["stage"][] = [
  "endpoints",
  "health",
  "addresses",
  "peers",
  "decision",
  "answer",
];
const detailsMax = 3;

/** The steps from a host's endpoints to its answer, once for each group of clusters that give the same answer. */
export function Chains({ clusters: given, groups, row }: HostDetail): ReactNode {
  const clusters = row?.state === "split" ? given.map(withoutGreen) : given;
  const groupOf = ({ cluster, state }: HostInCluster): AnswerGroup | undefined =>
    state === "reachable" ? groups.find((group) => group.clusters.includes(cluster)) : undefined;
  // A cluster without a group gets its own chain. The space keeps its key apart from a group's.
  const chains = groupBy(clusters, (each) => groupOf(each)?.clusters.join() ?? ` ${each.cluster}`);
  return (
    <Panel title="From endpoints to answer">
      {chains.map((members) => (
        <Chain key={members[0].cluster} members={members} group={groupOf(members[0])} />
      ))}
    </Panel>
  );
}

/** On a split host, each cluster's steps can be right and the result still wrong. */
function withoutGreen(cluster: HostInCluster): HostInCluster {
  const stateOf = ({ stage, state }: ChainStep): ChainStep["state"] =>
    state !== "ok" ? state : stage === "answer" ? "warning" : "idle";
  return {
    ...cluster,
    chain: cluster.chain.map((step) => ({ ...step, state: stateOf(step) })),
  };
}

function Chain(props: {
  readonly members: readonly [HostInCluster, ...HostInCluster[]];
  readonly group: AnswerGroup | undefined;
}): ReactNode {
  const { members } = props;
  const [{ problem, state, stateReason }] = members;
  const names = members.map(({ cluster }) => cluster).join(", ");
  // Each cluster words the reasons from its own point of view, and the group's wording is neutral.
  const reasons = props.group?.reasons.map(({ text }) => text);
  const steps = members.flatMap(({ chain, cluster }) =>
    chain.map((step) => ({
      ...step,
      cluster,
      details: (step.stage === "decision" && reasons) || step.details,
    })),
  );
  const byStage = groupBy(steps, ({ stage }) => stage).toSorted(
    ([a], [b]) => stages.indexOf(a.stage) - stages.indexOf(b.stage),
  );
  return (
    <article className="chain" aria-label={names} data-state={state}>
      <div className="key">
        <h3>{names}</h3>
        {state !== "reachable" && <Status of={dataLabels[state]} />}
        <span className="note">{members.length > 1 ? "give the same answer" : (stateReason ?? problem)}</span>
      </div>
      {steps.length > 0 && (
        <ol>
          {byStage.map((same) => (
            <li key={same[0].stage}>
              <h4>{same[0].stage}</h4>
              {groupBy(same, (step) => `${step.state} ${step.text}`).map((equal) => (
                <Step key={equal[0].cluster} steps={equal} isNamed={equal.length < members.length} />
              ))}
            </li>
          ))}
        </ol>
      )}
    </article>
  );
}

type ClusterStep = ChainStep & { readonly cluster: string };

/** A step that one or more clusters have in common. It names them unless they are the whole group. */
function Step(props: {
  readonly steps: readonly [ClusterStep, ...ClusterStep[]];
  readonly isNamed: boolean;
}): ReactNode {
  const { isNamed, steps } = props;
  const [{ stage, state, text }] = steps;
  const lines = [...new Set(steps.flatMap(({ details }) => details))].map((line) => (
    <p key={line} className="note">
      {line}
    </p>
  ));
  return (
    <div data-tone={state}>
      <p>
        <Sign of={[state, state]} />{" "}
        {isNamed && <strong>{steps.map(({ cluster }) => cluster).join(", ")}: </strong>}
        {stage === "peers" && steps.length > 1 && "each sees "}
        {text}
      </p>
      {lines.length <= detailsMax ? (
        lines
      ) : (
        <details>
          <summary>Details</summary>
          {lines}
        </details>
      )}
    </div>
  );
}
