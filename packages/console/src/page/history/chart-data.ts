import type { FleetHistory } from "@meridian/gslb/diagnosis";

/** A value per cluster during a period. Times are fractions of the chart's width. */
export interface Step {
  readonly start: number;
  readonly end: number;
  readonly values: Readonly<Record<string, number>>;
}

/** The chart's period, in milliseconds since the epoch. */
export interface Span {
  readonly from: number;
  readonly to: number;
}

const minuteMs = 60_000;
const barsMax = 120;

/** The start of the period, or later if the record is younger than that. */
export function chartStart(
  { entries, sharesBefore, now }: FleetHistory & { readonly now: number },
  since: number,
): number {
  const [first] = entries;
  if (sharesBefore !== undefined || first === undefined) return since;
  return Math.max(since, Math.min(Date.parse(first.at) - minuteMs, now - 5 * minuteMs));
}

export function position(at: number, { from, to }: Span): number {
  return Math.min(1, Math.max(0, (at - from) / (to - from)));
}

/** The expected shares between the changes. There is no step for the time before the first record. */
export function shareSteps({ entries, sharesBefore }: FleetHistory, span: Span): readonly Step[] {
  const changes = [
    ...(sharesBefore ? [{ start: 0, values: sharesBefore }] : []),
    ...entries.map(({ at, shares }) => ({ start: position(Date.parse(at), span), values: shares })),
  ];
  return changes.map((change, index) => ({ ...change, end: changes[index + 1]?.start ?? 1 }));
}

/** The measured answers per second, by cluster. The key `""` has the queries that led to none. */
export function rateSteps({ traffic }: FleetHistory, span: Span): readonly Step[] {
  const barMs = Math.ceil((span.to - span.from) / barsMax / minuteMs) * minuteMs;
  const lastMs = Date.parse(traffic.at(-1)?.at ?? "") + minuteMs;
  const bars = new Map<number, Map<string, number>>();
  for (const { at, queries, answers } of traffic) {
    const startMs = Math.floor(Date.parse(at) / barMs) * barMs;
    const sums = bars.get(startMs) ?? new Map<string, number>();
    const answered = Object.values(answers).reduce((sum, count) => sum + count, 0);
    for (const [name, count] of [...Object.entries(answers), ["", Math.max(0, queries - answered)] as const])
      sums.set(name, (sums.get(name) ?? 0) + count);
    bars.set(startMs, sums);
  }
  return [...bars].map(([startMs, sums]) => {
    // The last bar may not be over yet.
    const endMs = Math.min(startMs + barMs, lastMs);
    const values = Object.fromEntries(
      [...sums].map(([name, sum]) => [name, (1000 * sum) / (endMs - startMs)]),
    );
    return { start: position(startMs, span), end: position(endMs, span), values };
  });
}

export function totalOf({ values }: Step): number {
  return Object.values(values).reduce((sum, value) => sum + value, 0);
}
