import type { TracingConfig } from "@meridian/gslb";
import type { BatchSpanProcessorOptions, SpanLimits } from "@opentelemetry/sdk-trace";

/** The choices that the OpenTelemetry SDK leaves to the application. It reads its other variables itself. */
export interface OtelEnvironment {
  readonly disabled: boolean;
  /** May contain a password. */
  readonly url: string;
  readonly protocol: "http/json" | "http/protobuf";
  /** Whether a variable sets the export timeout. */
  readonly hasTimeout: boolean;
  /** The fraction of traces to keep. */
  readonly samplingRatio: number;
  readonly batching: Omit<BatchSpanProcessorOptions, "exporter">;
  readonly spanLimits: SpanLimits;
  /** Variables that are set but have no effect, with the reason. Never includes values, which may be secret. */
  readonly ignored: readonly { readonly variable: string; readonly reason: string }[];
}

const supported = new RegExp(
  `^OTEL_(${[
    "SDK_DISABLED|SERVICE_NAME|RESOURCE_ATTRIBUTES|TRACES_(EXPORTER|SAMPLER|SAMPLER_ARG)",
    "BSP_(SCHEDULE_DELAY|EXPORT_TIMEOUT|MAX_QUEUE_SIZE|MAX_EXPORT_BATCH_SIZE)",
    "(SPAN_)?ATTRIBUTE_(COUNT|VALUE_LENGTH)_LIMIT|SPAN_(EVENT|LINK)_COUNT_LIMIT",
    "EXPORTER_OTLP_(TRACES_)?(ENDPOINT|PROTOCOL|HEADERS|TIMEOUT|COMPRESSION|CERTIFICATE|CLIENT_CERTIFICATE|CLIENT_KEY)",
  ].join("|")})$`,
);

const samplers = ["always_on", "always_off", "traceidratio"].flatMap((name) => [name, `parentbased_${name}`]);

/** Interprets the `OTEL_*` variables. As the specification requires, an empty or invalid value counts as unset. */
export function readOtelEnvironment(
  environment: Readonly<Record<string, string | undefined>>,
  { endpoint, samplingRatio }: Pick<TracingConfig, "endpoint" | "samplingRatio">,
): OtelEnvironment {
  const read = (variable: string): string => environment[variable]?.trim() ?? "";
  const ignored = Object.keys(environment)
    .filter((variable) => variable.startsWith("OTEL_") && !supported.test(variable) && read(variable) !== "")
    .map((variable) => ({ variable, reason: "not supported" }));
  const choice = <T extends string>(variable: string, choices: readonly T[]): T | undefined => {
    const found = choices.find((each) => each === read(variable).toLowerCase());
    if (found === undefined && read(variable) !== "")
      ignored.push({ variable, reason: `invalid value: must be ${choices.join(" or ")}` });
    return found;
  };
  const number = (variable: string, { min = 0, max = Infinity } = {}): number | undefined => {
    if (read(variable) === "") return undefined;
    const value = Number(read(variable));
    if (value >= min && value <= max) return value;
    const range = max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`;
    ignored.push({ variable, reason: `must be a number ${range}` });
    return undefined;
  };
  // No trace has a remote parent, so every sampler amounts to a ratio.
  const samplerRatio = (): number => {
    const sampler = choice("OTEL_TRACES_SAMPLER", samplers);
    if (sampler?.endsWith("traceidratio")) return number("OTEL_TRACES_SAMPLER_ARG", { max: 1 }) ?? 1;
    return sampler?.endsWith("always_off") ? 0 : 1;
  };

  const tracesUrl = read("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT");
  const isUrl = /^https?:\/\//i.test(tracesUrl) && URL.canParse(tracesUrl);
  if (tracesUrl !== "" && !isUrl)
    ignored.push({ variable: "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", reason: "must be an http or https URL" });
  if (samplingRatio < 1 && read("OTEL_TRACES_SAMPLER") !== "")
    ignored.push({ variable: "OTEL_TRACES_SAMPLER", reason: "TRACING_SAMPLING_RATIO takes precedence" });
  const protocols = ["http/json", "http/protobuf"] as const;
  return {
    disabled:
      choice("OTEL_SDK_DISABLED", ["true", "false"]) === "true" ||
      choice("OTEL_TRACES_EXPORTER", ["otlp", "none"]) === "none",
    url: isUrl ? tracesUrl : `${endpoint}/v1/traces`,
    protocol:
      choice("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", protocols) ??
      choice("OTEL_EXPORTER_OTLP_PROTOCOL", protocols) ??
      "http/json",
    hasTimeout: read("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT") !== "" || read("OTEL_EXPORTER_OTLP_TIMEOUT") !== "",
    samplingRatio: samplingRatio < 1 ? samplingRatio : samplerRatio(),
    // The defaults are the specification's.
    batching: {
      scheduledDelayMillis: number("OTEL_BSP_SCHEDULE_DELAY") ?? 5_000,
      exportTimeoutMillis: number("OTEL_BSP_EXPORT_TIMEOUT") ?? 30_000,
      maxQueueSize: number("OTEL_BSP_MAX_QUEUE_SIZE", { min: 1 }) ?? 2_048,
      maxExportBatchSize: number("OTEL_BSP_MAX_EXPORT_BATCH_SIZE", { min: 1 }) ?? 512,
    },
    spanLimits: {
      attributeCountLimit:
        number("OTEL_SPAN_ATTRIBUTE_COUNT_LIMIT") ?? number("OTEL_ATTRIBUTE_COUNT_LIMIT") ?? 128,
      attributeValueLengthLimit:
        number("OTEL_SPAN_ATTRIBUTE_VALUE_LENGTH_LIMIT") ??
        number("OTEL_ATTRIBUTE_VALUE_LENGTH_LIMIT") ??
        Infinity,
      eventCountLimit: number("OTEL_SPAN_EVENT_COUNT_LIMIT") ?? 128,
      linkCountLimit: number("OTEL_SPAN_LINK_COUNT_LIMIT") ?? 128,
    },
    ignored,
  };
}
