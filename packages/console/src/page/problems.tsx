import type { Problem } from "@meridian/gslb/diagnosis";
import type { ReactNode } from "react";
import { fullTime, number } from "./format.ts";
import { hostUrl } from "./route.ts";
import { Sign } from "./status.tsx";

const shownMax = 5;

/** Problems with their remedies. All but the first few are folded. */
export function Problems({
  problems,
  unfolded = shownMax,
}: {
  readonly problems: readonly Problem[];
  readonly unfolded?: number;
}): ReactNode {
  const partsOf = ({ cluster, reason }: Problem): readonly Problem[] =>
    problems.filter((each) => each.partOf === reason && each.cluster === cluster);
  const items = problems
    .filter(({ partOf }) => partOf === undefined)
    .map((problem) => ({ ...problem, parts: partsOf(problem) }))
    .map(({ hostCount, hosts, mayBeOlder, message, parts, remedy, severity, since }, index) => (
      <li key={index} className="signed">
        <Sign of={[severity, severity]} />
        <div>
          <p>{message}</p>
          {hosts !== undefined && <HostLinks hosts={hosts} total={hostCount} />}
          {parts.map((part) => (
            <p key={part.message}>{part.message}</p>
          ))}
          <p className="note">
            {since !== undefined && (
              <time dateTime={since}>
                Since {fullTime(since)}
                {mayBeOlder && " or earlier"}.{" "}
              </time>
            )}
            {remedy}
          </p>
        </div>
      </li>
    ));
  return (
    <>
      <ul className="items">{items.slice(0, unfolded)}</ul>
      {items.length > unfolded && (
        <details>
          <summary>{items.length - unfolded} more</summary>
          <ul className="items">{items.slice(unfolded)}</ul>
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
