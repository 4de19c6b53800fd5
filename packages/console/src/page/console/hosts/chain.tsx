import type { ChainStep, HostInCluster } from "@meridian/gslb/diagnosis";
import type { ReactNode } from "react";
import { DrainButton } from "../actions/buttons.tsx";
import { dataLabels, roleLabels, Sign, Status } from "../status.tsx";

const detailsMax = 2;

/** The steps from a host's endpoints to its answer in one cluster. */
export function Chain({
  chain,
  cluster,
  host,
  role,
  state,
  stateReason,
}: HostInCluster & { readonly host: string }): ReactNode {
  return (
    <article className="chain" aria-label={cluster} data-state={state}>
      <div className="spread">
        <div className="key">
          <h3>{cluster}</h3>
          <Status of={roleLabels[role]} />
          {state !== "reachable" && <Status of={dataLabels[state]} />}
          <span className="note">{stateReason}</span>
        </div>
        {role !== "absent" && (
          <DrainButton cluster={cluster} hosts={[host]} action={role === "drained" ? "undrain" : "drain"} />
        )}
      </div>
      {chain.length > 0 && (
        <ol>
          {chain.map((step) => (
            <Step key={step.stage} {...step} />
          ))}
        </ol>
      )}
    </article>
  );
}

function Step({ details, stage, state, text }: ChainStep): ReactNode {
  const lines = details.map((line, index) => (
    <p key={index} className="note">
      {line}
    </p>
  ));
  return (
    <li data-tone={state}>
      <h4>
        <Sign of={[state, state]} /> {stage}
      </h4>
      <p>{text}</p>
      {lines.length <= detailsMax ? (
        lines
      ) : (
        <details>
          <summary>Details</summary>
          {lines}
        </details>
      )}
    </li>
  );
}
