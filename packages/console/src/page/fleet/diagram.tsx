import { percent, type Fleet, type Link } from "@meridian/gslb/diagnosis";
import { arc, pointRadial } from "d3-shape";
import type { ReactNode } from "react";
import { RowHeader, Table } from "../panel.tsx";
import { clusterLabel, linkLabels, Sign, Status } from "../status.tsx";

/** With more clusters, the lines of a full mesh can no longer be followed. */
const ringMax = 5;
/** A longer name does not fit into a node of the ring. */
const nameLengthMax = 24;

/** Who reaches whom: a ring for a small fleet, and a matrix for a large one. */
export function Diagram({ fleet }: { readonly fleet: Fleet }): ReactNode {
  const { clusters } = fleet;
  const fits = clusters.length <= ringMax && clusters.every(({ name }) => name.length <= nameLengthMax);
  return fits ? <Ring {...fleet} /> : <Matrix {...fleet} />;
}

const gauge = (share: number): string =>
  arc()({ innerRadius: 21, outerRadius: 26, startAngle: 0, endAngle: 2 * Math.PI * share }) ?? "";

/** Evenly spaced points on a circle, stretched to fill a box from 0 to 100. */
function ringPoints(total: number): (readonly [number, number])[] {
  const turn = (2 * Math.PI) / total;
  // An even number of points is rotated by half a step, so that two are side by side and four form a square.
  const offset = total % 2 === 0 ? 0.5 : 0;
  const points = Array.from({ length: total }, (_, index) => pointRadial((index - offset) * turn, 1));
  const stretch = (point: readonly [number, number], axis: 0 | 1): number => {
    const values = points.map((each) => each[axis]);
    const [low, high] = [Math.min(...values), Math.max(...values)];
    return high - low < 0.01 ? 50 : (100 * (point[axis] - low)) / (high - low);
  };
  return points.map((point) => [stretch(point, 0), stretch(point, 1)]);
}

/** Adds the views that a cluster without data lacks, so that no line ends halfway. */
function withBothDirections(links: readonly Link[]): readonly Link[] {
  const oneWay = links.filter((link) => !links.some(({ from, to }) => from === link.to && to === link.from));
  return [
    ...links,
    ...oneWay.map(({ from, to }): Link => ({ from: to, to: from, state: "unknown", text: "" })),
  ];
}

function Ring({ clusters, links: known }: Fleet): ReactNode {
  const links = withBothDirections(known);
  const points = ringPoints(clusters.length);
  const pointOf = (name: string) => points[clusters.findIndex((each) => each.name === name)] ?? [50, 50];
  const along = (from: string, to: string, part: number) => {
    const [[x1, y1], [x2, y2]] = [pointOf(from), pointOf(to)];
    return { left: `${x1 + (x2 - x1) * part}%`, top: `${y1 + (y2 - y1) * part}%` };
  };
  const unusual = links.filter(({ state }) => state !== "up" && state !== "unknown");
  const states = (Object.keys(linkLabels) as Link["state"][]).filter((state) =>
    links.some((link) => link.state === state),
  );
  return (
    <>
      <div className="ring" data-size={clusters.length}>
        <svg aria-hidden="true">
          {links.map(({ from, state, to }) => {
            const [start, end] = [along(from, to, 0), along(from, to, 0.5)];
            return (
              <line
                key={`${from} ${to}`}
                className="edge"
                data-state={state}
                x1={start.left}
                y1={start.top}
                x2={end.left}
                y2={end.top}
              />
            );
          })}
        </svg>
        {unusual.map(({ from, state, text, to }) => (
          <span key={`${from} ${to}`} className="edge-sign" style={along(from, to, 0.42)}>
            <Sign of={[linkLabels[state][0], text]} />
          </span>
        ))}
        {clusters.map((cluster) => {
          const { name, share, state } = cluster;
          const label = clusterLabel(cluster, links);
          return (
            <div
              key={name}
              className="node"
              role="group"
              aria-label={name}
              data-tone={label[0]}
              data-state={state}
              style={along(name, name, 0)}
            >
              <span className="gauge">
                <svg viewBox="-26 -26 52 52" aria-hidden="true">
                  <path d={gauge(1)} />
                  <path d={gauge(share)} />
                </svg>
                <span>{percent(share)}</span>
              </span>
              <strong>{name}</strong>
              <Status of={label} />
            </div>
          );
        })}
      </div>
      <p className="key note">
        {states.map((state) => (
          <span key={state}>
            <svg aria-hidden="true">
              <line className="edge" data-state={state} x2="100%" y1="50%" y2="50%" />
            </svg>
            {linkLabels[state][1]}
          </span>
        ))}
        <span>
          Percentages are shares of DNS answers.
          {states.length > 1 && " Each half of a line is the view of the cluster that it touches."}
        </span>
      </p>
    </>
  );
}

function Matrix({ clusters, links }: Fleet): ReactNode {
  const byPair = new Map(links.map((link) => [`${link.from} ${link.to}`, link]));
  return (
    <div className="matrix">
      <Table label="Who reaches whom" columns={["From ↓ to →", ...clusters.map(({ name }) => name)]}>
        {clusters.map((from) => (
          <tr key={from.name}>
            <RowHeader>
              <Sign of={clusterLabel(from, links)} /> {from.name}{" "}
              <span className="note">{percent(from.share)}</span>
            </RowHeader>
            {clusters.map((to) => {
              const link = byPair.get(`${from.name} ${to.name}`);
              return (
                <td key={to.name} data-state={link?.state}>
                  {link !== undefined && <Sign of={[linkLabels[link.state][0], link.text]} />}
                </td>
              );
            })}
          </tr>
        ))}
      </Table>
      <p className="key note">
        {Object.values(linkLabels).map((label) => (
          <Status key={label[1]} of={label} />
        ))}
      </p>
    </div>
  );
}
