import type { TracingConfig } from "@meridian/gslb";

/** The choices that the OpenTelemetry SDK leaves to the application. It reads its other variables itself. */
export interface OtelEnvironment {
  readonly disabled: boolean;
  /** May contain a password. */
  readonly url: string;
  readonly protocol: "http/json" | "http/protobuf";
  /** Whether a variable sets the export timeout. */
  readonly hasTimeout: boolean;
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
      ignored.push({ variable, reason: `must be ${choices.join(" or ")}` });
    return found;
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
    ignored,
  };
}
