import { use, useState, useTransition, type ReactNode } from "react";
import type { Fault } from "../../console-protocol.ts";
import { Select, submitting } from "../field.tsx";
import { Panel } from "../panel.tsx";
import { ActionsContext } from "./actions-context.ts";

const kinds = [
  ["application", "Fail an application"],
  ["cluster", "Stop a cluster"],
  ["link", "Cut a link"],
] as const;

function describe(fault: Fault): string {
  if (fault.kind === "application") return `${fault.host} is failing in ${fault.cluster}`;
  if (fault.kind === "cluster") return `${fault.cluster} is stopped`;
  return `${fault.cluster} is cut off from ${fault.peer}`;
}

export interface PlaygroundProps {
  readonly faults: readonly Fault[];
  readonly clusters: readonly string[];
  readonly hosts: readonly string[];
}

/** Injects faults into the playground, and undoes them. */
export function Playground({ clusters, faults, hosts }: PlaygroundProps): ReactNode {
  const { setFault } = use(ActionsContext);
  const [kind, setKind] = useState("application");
  const [cluster = clusters[0] ?? "", setCluster] = useState<string>();
  const inject = submitting((field) => {
    if (kind === "application") return setFault({ kind, cluster, host: field("host") }, true);
    return setFault(
      kind === "link" ? { kind, cluster, peer: field("peer") } : { kind: "cluster", cluster },
      true,
    );
  });
  return (
    <Panel title="Playground">
      <form className="row" onSubmit={inject}>
        <Select label="Fault" options={kinds} onChange={(event) => setKind(event.target.value)} />
        <Select
          label="Cluster"
          options={clusters}
          value={cluster}
          onChange={(event) => setCluster(event.target.value)}
        />
        {kind === "application" && <Select label="Host" name="host" options={hosts} />}
        {kind === "link" && (
          <Select label="Peer" name="peer" options={clusters.filter((name) => name !== cluster)} />
        )}
        <button className="button">Inject</button>
      </form>
      {faults.length === 0 && <p className="note">Inject a fault and watch the answers move.</p>}
      <ul className="items">
        {faults.map((fault) => (
          <li key={describe(fault)} className="spread">
            {describe(fault)}
            <UndoButton fault={fault} />
          </li>
        ))}
      </ul>
    </Panel>
  );
}

function UndoButton({ fault }: { readonly fault: Fault }): ReactNode {
  const { setFault } = use(ActionsContext);
  const [busy, start] = useTransition();
  return (
    <button
      type="button"
      className="button"
      aria-label={`Undo ${describe(fault)}`}
      data-busy={busy}
      onClick={() => busy || start(() => setFault(fault, false))}
    >
      Undo
    </button>
  );
}
