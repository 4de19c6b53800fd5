import type { OperatorConfig } from "@meridian/gslb";
import type { ClosingStack, Logger, Tracer } from "@meridian/runtime";
import { programVersion } from "../cli/program-version.ts";
import { readOtelEnvironment } from "./otel-environment.ts";

/** The configured tracer, if any; closing `closing` flushes it. The SDK is large, so it is loaded only when needed. */
export async function openTracer(
  config: Pick<OperatorConfig, "tracing" | "geoTag"> | undefined,
  closing: ClosingStack,
  log: Logger,
): Promise<Tracer | undefined> {
  if (config?.tracing.enabled !== true) return undefined;
  const { tracing, geoTag } = config;
  // The SDK reads process.env, so the same source is used here.
  const { disabled, ignored, ...options } = readOtelEnvironment(process.env, tracing);
  if (disabled) {
    log.info("tracing is disabled by OTEL_SDK_DISABLED or OTEL_TRACES_EXPORTER");
    return undefined;
  }
  for (const fields of ignored) log.warn("ignoring an OpenTelemetry variable", fields);
  const { otlpTracer } = await import("./otlp-tracer.ts");
  return closing.use(otlpTracer({ ...options, version: programVersion.commit, geoTag, log }));
}
