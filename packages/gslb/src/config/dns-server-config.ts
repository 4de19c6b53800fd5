import {
  networkFromText,
  rateLimitRanges,
  tcpLimitRanges,
  type OptionRange,
  type RateLimitOptions,
  type TcpLimits,
} from "@meridian/dns";
import { parseBoolean, parseChoice, parseNumber } from "@meridian/runtime";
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

export function parseDnsServerConfig(reader: EnvironmentReader): DnsServerConfig {
  // YAML 1.1 parsers, Helm's among them, turn an unquoted `off` into `false`.
  const isUnlimited = parseChoice(reader.text("MERIDIAN_RATE_LIMIT"), ["off", "false", "no"]) !== undefined;
  return {
    rateLimit: isUnlimited ? "off" : parseOptions(reader, "MERIDIAN_RATE_LIMIT", rateLimitRanges),
    tcp: parseOptions(reader, "MERIDIAN_TCP", tcpLimitRanges),
    proxies: parseNetworks(reader, "MERIDIAN_PROXIES"),
    shutdownDelaySeconds: reader.integer("MERIDIAN_SHUTDOWN_DELAY_SECONDS", {
      fallback: 5,
      min: 0,
      max: 3_600,
    }),
  };
}

export function parseNetworks(reader: EnvironmentReader, variable: string): readonly string[] {
  const networks = reader.list(variable, "10.0.0.0/24");
  for (const network of networks.filter((text) => typeof networkFromText(text) === "string"))
    reader.refuse(variable, "be a comma-separated list of networks, for example 10.0.0.0/24", network);
  return networks;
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
    const [, given = "", text = ""] = /^(\w+)\s*=(.*)$/s.exec(item) ?? [];
    const name = parseChoice(given, names);
    if (name === undefined) {
      reader.refuse(
        variable,
        `be a comma-separated list of name=value pairs with these names: ${names.join(", ")}`,
        item,
      );
      continue;
    }
    const range = ranges[name]!;
    const value = range === "boolean" ? parseBoolean(text) : parseNumber(text, range);
    if (value !== undefined) options[name] = value;
    else if (range === "boolean") reader.refuse(variable, `set ${name} to true or false`, item);
    else reader.refuse(variable, `set ${name} to a whole number from ${range.min} to ${range.max}`, item);
  }
  return options;
}
