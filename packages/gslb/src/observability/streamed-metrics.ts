import { WorkSlices } from "@meridian/dns";
import type { Clock, MetricsText } from "@meridian/runtime";
import { backgroundClock } from "@meridian/runtime/internal";
import { Registry } from "prom-client";

/** A metric that has too many series to format as one string. */
export interface MetricInParts {
  /** Its text, from the `# HELP` line to the last newline. */
  parts(): Promise<readonly string[]>;
}

/**
 * Serves a registry's text in parts, and lets other work run between them. With 10,000 hosts it has tens of megabytes,
 * and joining and encoding those at once would delay a failover. An OpenMetrics registry is returned as it is.
 */
export function streamedMetrics(registry: Registry, clock: Clock): MetricsText {
  if (registry.contentType !== Registry.PROMETHEUS_CONTENT_TYPE) return registry;
  return {
    contentType: registry.contentType,
    metrics: () => registry.metrics(),
    async parts() {
      const slices = new WorkSlices(backgroundClock(clock));
      const metrics = registry.getMetricsAsArray() as ({ readonly name: string } & Partial<MetricInParts>)[];
      // Request these together, because they share one iteration over the Gslbs.
      const large = await Promise.all(metrics.map(async (metric) => metric.parts?.()));
      const parts: string[] = [];
      for (const [index, { name }] of metrics.entries()) {
        await slices.pause();
        // A reload of the settings replaces the operator's metrics, and can do so during a pause.
        if (registry.getSingleMetric(name) === undefined) continue;
        if (parts.length > 0) parts.push("\n");
        for (const part of large[index] ?? [`${await registry.getSingleMetricAsString(name)}\n`])
          parts.push(part);
      }
      return withPauses(parts, slices);
    },
  };
}

/** Empties `parts` as it goes, so that a slow reader holds only what it has not read. */
async function* withPauses(parts: string[], slices: WorkSlices): AsyncIterable<string> {
  parts.reverse();
  while (parts.length > 0) {
    await slices.pause();
    yield parts.pop()!;
  }
}
