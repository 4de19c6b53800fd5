import { Counter, Gauge, type Registry } from "prom-client";
import type { BalancerReadings } from "./metric-sources.ts";

/** Adds `value` to the series with these labels. */
type AddSample = (labels: Readonly<Record<string, string>>, value: number) => void;

/** A metric whose series are rebuilt at each scrape, so that a series disappears with its subject. */
export interface ScrapedMetric {
  readonly help: string;
  readonly labelNames: readonly string[];
  readonly collect: (readings: BalancerReadings, add: AddSample) => void;
}

/** Metrics by name. As in Prometheus, a name that ends in `_total` is a counter. The others are gauges. */
export type ScrapedMetrics = Readonly<Record<string, ScrapedMetric>>;

export function registerScraped(
  registry: Registry,
  readings: BalancerReadings,
  metrics: ScrapedMetrics,
): void {
  for (const [name, { help, labelNames, collect }] of Object.entries(metrics)) {
    const options = {
      name,
      help,
      labelNames,
      registers: [registry],
      collect(): void {
        metric.reset();
        collect(readings, (labels, value) => metric.inc(labels, value));
      },
    };
    const metric: Counter | Gauge = name.endsWith("_total") ? new Counter(options) : new Gauge(options);
  }
}
