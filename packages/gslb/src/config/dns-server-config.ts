import {
  networkFromText,
  rateLimitRanges,
  tcpLimitRanges,
  type OptionRange,
  type RateLimitOptions,
  type TcpLimits,
} from "@meridian/dns";
import type { EnvironmentReader } from "./environment-reader.ts";

/** Settings of the operator's DNS server. They are read once, at start-up. */
export interface DnsServerConfig {
  /** `MERIDIAN_RATE_LIMIT` */
  readonly rateLimit: RateLimitOptions | "off";
  /** `MERIDIAN_TCP` */
  readonly tcp: TcpLimits;
  /** `MERIDIAN_PROXIES`: networks whose traffic starts with a PROXY protocol v2 header. */
  readonly proxies: readonly string[];
  /** `MERIDIAN_SHUTDOWN_DELAY_SECONDS`: how long queries are still answered after SIGTERM. */
  readonly shutdownDelaySeconds: number;
}

/** Reads the variables that configure the DNS server. */
export function parseDnsServerConfig(reader: EnvironmentReader): DnsServerConfig {
  // YAML 1.1 parsers, Helm's among them, turn an unquoted `off` into `false`.
  const isUnlimited = /^(off|false)$/i.test(reader.text("MERIDIAN_RATE_LIMIT").trim());
  const proxies = reader.list("MERIDIAN_PROXIES", "10.0.0.0/24");
  for (const proxy of proxies.filter((text) => typeof networkFromText(text) === "string"))
    reader.refuse("MERIDIAN_PROXIES", "hold networks, for example 10.0.0.0/24", proxy);
  return {
    rateLimit: isUnlimited ? "off" : parseOptions(reader, "MERIDIAN_RATE_LIMIT", rateLimitRanges),
    tcp: parseOptions(reader, "MERIDIAN_TCP", tcpLimitRanges),
    proxies,
    shutdownDelaySeconds: reader.integer("MERIDIAN_SHUTDOWN_DELAY_SECONDS", {
      fallback: 5,
      min: 0,
      max: 3_600,
    }),
  };
}

/** Reads `name=value,...`. */
function parseOptions(
  reader: EnvironmentReader,
  variable: string,
  ranges: Readonly<Record<string, OptionRange>>,
): object {
  const names = Object.keys(ranges);
  const options: Record<string, number | boolean> = {};
  for (const item of reader.list(variable, `${names[0]}=5000`)) {
    const [, name = "", value = ""] = /^(\w+)\s*=\s*(.*)$/.exec(item) ?? [];
    const range = names.includes(name) ? ranges[name] : undefined;
    if (range === undefined) {
      reader.refuse(variable, `hold name=value pairs with these names: ${names.join(", ")}`, item);
    } else if (range === "boolean") {
      if (value === "true" || value === "false") options[name] = value === "true";
      else reader.refuse(variable, `set ${name} to true or false`, item);
    } else if (/^\d+$/.test(value) && Number(value) >= range.min && Number(value) <= range.max) {
      options[name] = Number(value);
    } else {
      reader.refuse(variable, `set ${name} to a whole number from ${range.min} to ${range.max}`, item);
    }
  }
  return options;
}
