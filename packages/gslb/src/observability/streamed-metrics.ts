import { WorkSlices } from "@meridian/dns";
import type { Clock, MetricsText } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import { Registry, type Gauge } from "prom-client";
import type { BalancerReadings } from "./metric-sources.ts";

/** An item without a sample stands for a step of work, after which a scrape can pause. */
export type Samples = Iterable<readonly [labelValues: readonly string[], value: number] | void>;

/** A metric that can have too many series to keep in memory. */
export interface StreamedMetric {
  readonly type: "gauge" | "counter";
  readonly help: string;
  readonly labelNames: readonly string[];
  readonly samples: (readings: BalancerReadings) => Samples;
}

interface RegisteredMetric {
  readonly name: string;
  /** Only a `StreamedMetric` has it: its text, from the `# HELP` line to the last newline. A part can be empty. */
  parts?(): Iterable<string>;
}

const stepsPerChunk = 200;
/** For the registry's own methods. `streamedMetrics` pauses by time instead. */
const chunksPerPause = 3;

/**
 * Serves a registry's text in parts, each computed when the client is ready for it, and lets other work run between them.
 * With 10,000 hosts the whole text has tens of megabytes. An OpenMetrics registry is returned as it is.
 */
export function streamedMetrics(registry: Registry, clock: Clock): MetricsText {
  if (registry.contentType !== Registry.PROMETHEUS_CONTENT_TYPE) return registry;
  return {
    contentType: registry.contentType,
    metrics: () => registry.metrics(),
    parts: async () => partsOf(registry, new WorkSlices(backgroundClock(clock))),
  };
}

async function* partsOf(registry: Registry, slices: WorkSlices): AsyncIterable<string> {
  let separator = "";
  for (const metric of registry.getMetricsAsArray() as RegisteredMetric[]) {
    // A reload of the settings replaces the operator's metrics, and can do so during a pause.
    if (registry.getSingleMetric(metric.name) === undefined) continue;
    for (const part of metric.parts?.() ?? [`${await registry.getSingleMetricAsString(metric.name)}\n`]) {
      if (part !== "") yield separator + part;
      separator = "";
      await slices.pause();
    }
    separator = "\n";
  }
}

/** Registers metrics for `streamedMetrics`. The registry's own methods also work, but hold all series at once. */
export function registerStreamedMetrics(
  registry: Registry,
  readings: BalancerReadings,
  metrics: Readonly<Record<string, StreamedMetric>>,
): void {
  for (const [name, metric] of Object.entries(metrics)) {
    const { type, help, labelNames } = metric;
    const head = { name, help, type, aggregator: "sum" };
    const collect = async (textsOf: (lines: readonly string[]) => readonly string[]): Promise<object> => {
      const values = [];
      let chunks = 0;
      for (const lines of chunksOf(name, metric, readings)) {
        if (++chunks % chunksPerPause === 0) await readings.pause();
        if (lines.length > 0) values.push(...textsOf(lines).map(valueOf));
      }
      return { ...head, values };
    };
    registry.registerMetric({
      ...head,
      labelNames,
      get: () => collect((lines) => lines),
      // `registry.metrics()` calls this instead of `get`. An object per line would take several times the memory.
      getForPromString: () => collect((lines) => [lines.join("\n")]),
      *parts() {
        yield `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`;
        for (const lines of chunksOf(name, metric, readings)) yield [...lines, ""].join("\n");
      },
      reset() {},
    } as unknown as Gauge);
  }
}

function* chunksOf(
  name: string,
  { labelNames, samples }: StreamedMetric,
  readings: BalancerReadings,
): Iterable<readonly string[]> {
  const lines: string[] = [];
  let steps = 0;
  for (const sample of samples(readings)) {
    if (sample) {
      const labels = sample[0].map((value, at) => `${labelNames[at]}="${escaped(value)}"`);
      lines.push(`${name}{${labels.join(",")}} ${sample[1]}`);
    }
    if (++steps % stepsPerChunk === 0) yield lines.splice(0);
  }
  yield lines;
}

/** Splits the text of one or more samples before the last value. prom-client only joins the two parts again. */
function valueOf(text: string): object {
  const space = text.lastIndexOf(" ");
  return { metricName: text.slice(0, space), labels: {}, value: Number(text.slice(space + 1)) };
}

function escaped(label: string): string {
  if (!/["\\\n]/.test(label)) return label;
  return label.replaceAll("\\", "\\\\").replaceAll("\n", "\\n").replaceAll('"', '\\"');
}
