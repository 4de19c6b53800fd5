import { percent, type Cluster, type FleetHistory } from "@meridian/gslb/diagnosis";
import type { ReactNode } from "react";
import { toneOf } from "./changes.tsx";
import { position, rateSteps, shareSteps, totalOf, type Span, type Step } from "./chart-data.ts";

interface ChartProps extends Span {
  readonly history: FleetHistory;
  readonly clusters: readonly Cluster[];
}

/** The number of series colours in history.css. */
const colours = 6;
/** Changes that are closer than this fraction of the width share a mark. It leaves room for a label on a phone. */
const markWidth = 1 / 6;

const offset = (fraction: number): string => `${(100 * fraction).toFixed(2)}%`;
const rateText = (rate: number): string =>
  rate.toLocaleString("en", { maximumSignificantDigits: 2, notation: "compact" });
const clockTime = (at: number): string => new Date(at).toLocaleTimeString("en-GB", { timeStyle: "short" });

/** Each cluster's expected share and measured answers over time, with the changes marked. */
export function TrafficChart({ clusters, history, ...span }: ChartProps): ReactNode {
  const [shares, rates] = [shareSteps(history, span), rateSteps(history, span)];
  const past = [...shares, ...rates].flatMap(({ values }) => Object.keys(values));
  const names = [...new Set([...clusters.map(({ name }) => name), ...past])].filter(Boolean);
  const peak = Math.max(0, ...rates.map(totalOf));
  const last = rates.at(-1);
  const isCurrent = last !== undefined && (1 - last.end) * (span.to - span.from) < 150_000;
  const marks = history.entries.map((entry, index) => ({
    entry,
    index,
    at: position(Date.parse(entry.at), span),
  }));
  const lines = marks.map(({ at, index }) => (
    <line key={index} x1={offset(at)} x2={offset(at)} y1="0" y2="100%" />
  ));
  return (
    <figure className="chart">
      <p className="key">
        {names.map((name, index) => (
          <span key={name} className="swatch" data-series={index % colours}>
            <strong>{name}</strong> {percent(clusters.find((each) => each.name === name)?.share ?? 0)}
            {isCurrent && (
              <span className="note">
                {" "}
                · {rateText(Object.hasOwn(last.values, name) ? last.values[name]! : 0)}/s
              </span>
            )}
          </span>
        ))}
      </p>
      <div className="marks" aria-hidden="true">
        {grouped(marks).map((group) => {
          const { at, entry, index } = group.at(-1)!;
          const worst = group.find((each) => toneOf(each.entry) === "error")?.entry ?? entry;
          return (
            <span
              key={index}
              className="mark"
              data-tone={toneOf(worst)}
              style={{ left: offset(Math.max(at, markWidth)) }}
              title={group.map((each) => each.entry.text).join("\n")}
            >
              {group.length > 1 && `${group[0]!.index + 1}–`}
              {index + 1}
            </span>
          );
        })}
      </div>
      <svg className="shares" role="img" aria-label="Each cluster's expected share of answers over time">
        <Bars steps={shares} names={names} max={1} />
        {lines}
      </svg>
      <p className="note">Expected share of answers, if every host is queried equally.</p>
      <svg className="rates" role="img" aria-label={`Measured answers per second, at most ${rateText(peak)}`}>
        <Bars steps={rates} names={[...names, ""]} max={peak} />
        {lines}
      </svg>
      <p className="note axis">
        <span>{clockTime(span.from)}</span>
        <span>{clockTime((span.from + span.to) / 2)}</span>
        <span>now</span>
      </p>
      <figcaption className="note">
        {last === undefined
          ? "Measured answers: no queries are recorded. Each minute appears when it ends."
          : `Measured answers: ${rateText(isCurrent ? totalOf(last) : 0)} queries/s now, ${rateText(peak)} at the peak. Grey led to no cluster.`}
      </figcaption>
    </figure>
  );
}

/** Groups marks from the newest, so that the last marks of two groups are at least `markWidth` apart. */
function grouped<T extends { readonly at: number }>(marks: readonly T[]): readonly (readonly T[])[] {
  const groups: T[][] = [];
  for (const mark of marks.toReversed()) {
    const [newer] = groups;
    if (newer !== undefined && newer.at(-1)!.at - Math.max(mark.at, markWidth) < markWidth)
      newer.unshift(mark);
    else groups.unshift([mark]);
  }
  return groups;
}

/** Stacks each step's values from the bottom. */
function Bars({
  max,
  names,
  steps,
}: {
  readonly steps: readonly Step[];
  readonly names: readonly string[];
  readonly max: number;
}): ReactNode {
  return steps.flatMap(({ end, start, values }, step) => {
    let top = 1;
    return names.flatMap((name, index) => {
      const height = Object.hasOwn(values, name) ? values[name]! / max : 0;
      top -= height;
      if (!(height > 0) || end <= start) return [];
      return (
        <rect
          key={`${step} ${name}`}
          data-series={name === "" ? "none" : index % colours}
          x={offset(start)}
          width={offset(end - start)}
          y={offset(top)}
          height={offset(height)}
        />
      );
    });
  });
}
