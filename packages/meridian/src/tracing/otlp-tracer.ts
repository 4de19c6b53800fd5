import type { Logger, Span, SpanAttributes, Tracer } from "@meridian/runtime";
import {
  context,
  diag,
  DiagLogLevel,
  SpanStatusCode,
  trace,
  type Span as OtelSpan,
  type Tracer as OtelTracer,
} from "@opentelemetry/api";
import { OTLPTraceExporter as JsonExporter } from "@opentelemetry/exporter-trace-otlp-http";
import { OTLPTraceExporter as ProtobufExporter } from "@opentelemetry/exporter-trace-otlp-proto";
import { detectResources, envDetector, resourceFromAttributes } from "@opentelemetry/resources";
import {
  BatchSpanProcessor,
  ParentBasedSampler,
  TraceIdRatioBasedSampler,
  TracerProvider,
  type SpanExporter,
} from "@opentelemetry/sdk-trace";
import type { OtelEnvironment } from "./otel-environment.ts";

/** Where spans are exported, and the resource attributes of this process. */
export interface OtlpTracerOptions extends Omit<OtelEnvironment, "disabled" | "ignored"> {
  readonly version: string;
  readonly geoTag: string;
  readonly log: Logger;
}

/** Disposing the tracer flushes its pending spans. */
export interface OtlpTracer extends Tracer, AsyncDisposable {}

/** Keeps k8gb's service name, which its users search for. */
const serviceName = "k8gb";
const scope = "meridian";

/** Exports spans in batches with OTLP over HTTP. Import this module only when tracing is enabled. */
export function otlpTracer(options: OtlpTracerOptions): OtlpTracer {
  using _warnings = logConfigurationWarnings(options.log);
  const { samplingRatio, batching, spanLimits } = options;
  const provider = new TracerProvider({
    resource: resourceFromAttributes({
      "service.name": serviceName,
      "service.version": options.version,
      "meridian.geo_tag": options.geoTag,
    }).merge(detectResources({ detectors: [envDetector] })),
    ...(samplingRatio < 1
      ? { sampler: new ParentBasedSampler({ root: new TraceIdRatioBasedSampler(samplingRatio) }) }
      : {}),
    spanLimits,
    spanProcessors: [new BatchSpanProcessor({ ...batching, exporter: createExporter(options) })],
  });
  const tracer = provider.getTracer(scope, options.version);
  return {
    start: (name, attributes = {}) => wrap(tracer, tracer.startSpan(name, { attributes, root: true })),
    async [Symbol.asyncDispose]() {
      // An unreachable collector must not fail the shutdown.
      await provider.shutdown().catch(() => {});
    },
  };
}

/** Logs the variables that the SDK rejects. Its later diagnostics stay off, because they can quote secrets. */
function logConfigurationWarnings(log: Logger): Disposable {
  const report = (reason: string): void => {
    // The endpoint is passed in, so the SDK's own attempt to parse it does not matter.
    if (!reason.includes("URL")) log.warn("ignoring an OpenTelemetry variable", { reason });
  };
  const debug = (message: string): void => {
    if (message.startsWith("EnvDetector failed"))
      report(
        "OTEL_RESOURCE_ATTRIBUTES must be key=value pairs, percent-encoded and at most 255 characters each",
      );
  };
  const ignore = (): void => {};
  diag.setLogger({ error: report, warn: report, info: ignore, debug, verbose: ignore }, DiagLogLevel.DEBUG);
  return { [Symbol.dispose]: () => diag.disable() };
}

/** An exporter that logs a failure once, until an export succeeds or fails differently. */
function createExporter({ url, protocol, hasTimeout, log }: OtlpTracerOptions): SpanExporter {
  const Exporter = protocol === "http/json" ? JsonExporter : ProtobufExporter;
  // Half of the SDK's default, because an unreachable collector delays shutdown by this much.
  const exporter = new Exporter({ url, ...(hasTimeout ? {} : { timeoutMillis: 5_000 }) });
  let lastReason: unknown;
  return {
    export: (spans, done) =>
      exporter.export(spans, (result) => {
        // The message of an error with a code can quote a header.
        const reason = result.error && ((result.error as { code?: unknown }).code ?? result.error.message);
        if (reason !== undefined && reason !== lastReason)
          log.warn("cannot export spans", { collector: new URL(url).origin, protocol, reason });
        lastReason = reason;
        done(result);
      }),
    shutdown: () => exporter.shutdown(),
  };
}

function wrap(tracer: OtelTracer, span: OtelSpan): Span {
  return {
    child(name: string, attributes: SpanAttributes = {}) {
      const parent = trace.setSpan(context.active(), span);
      return wrap(tracer, tracer.startSpan(name, { attributes }, parent));
    },
    set: (attributes) => void span.setAttributes(attributes),
    end(error?: unknown) {
      if (error !== undefined) {
        const exception =
          error instanceof Error
            ? error
            : new Error("a value that is not an Error was thrown", { cause: error });
        span.recordException(exception);
        span.setStatus({ code: SpanStatusCode.ERROR, message: exception.message });
      }
      span.end();
    },
  };
}
