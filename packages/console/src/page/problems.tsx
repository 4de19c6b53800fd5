import type { Problem } from "@meridian/gslb/diagnosis";
import type { ReactNode } from "react";
import { number } from "./format.ts";
import { hostUrl } from "./route.ts";
import { Sign } from "./status.tsx";

const shownMax = 5;

/** Problems with their remedies. All but the first few are folded. */
export function Problems({ problems }: { readonly problems: readonly Problem[] }): ReactNode {
  const items = problems.map(({ hostCount, hosts, message, remedy, severity }, index) => (
    <li key={index} className="signed">
      <Sign of={[severity, severity]} />
      <div>
        <p>{message}</p>
        {hosts !== undefined && <HostLinks hosts={hosts} total={hostCount} />}
        <p className="note">{remedy}</p>
      </div>
    </li>
  ));
  return (
    <>
      <ul className="items">{items.slice(0, shownMax)}</ul>
      {items.length > shownMax && (
        <details>
          <summary>{items.length - shownMax} more</summary>
          <ul className="items">{items.slice(shownMax)}</ul>
        </details>
      )}
    </>
  );
}

/** Links to the first few of some hosts. */
export function HostLinks(props: {
  readonly hosts: readonly string[];
  readonly total?: number | undefined;
}): ReactNode {
  const shown = props.hosts.slice(0, shownMax);
  const more = (props.total ?? props.hosts.length) - shown.length;
  return (
    <p className="host-links">
      {shown.map((host) => (
        <a key={host} href={hostUrl(host)}>
          {host}
        </a>
      ))}
      {more > 0 && <span>and {number(more)} more</span>}
    </p>
  );
}
