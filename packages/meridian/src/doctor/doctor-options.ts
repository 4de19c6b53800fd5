import { parseServerAddress, type ServerAddress } from "@meridian/gslb";
import { canonicalName, familyOf, hostNameProblem } from "@meridian/gslb/decide";
import type { Invocation, OptionDefinition } from "../cli/command.ts";
import { OptionReader } from "../cli/option-values.ts";
import { outputOption, readOutput } from "../cli/output-option.ts";
import { destinationOptions, readDestination, type Destination } from "../clusters/destination.ts";

export interface DoctorOptions {
  /** Absent if only DNS is checked. */
  readonly destination: Destination | undefined;
  readonly zones: readonly string[];
  readonly servers: readonly ServerAddress[];
  readonly port: number | undefined;
  readonly hosts: readonly string[];
  readonly timeoutMs: number;
  readonly waitMs: number;
  readonly output: "text" | "json";
}

export const doctorOptions: readonly OptionDefinition[] = [
  {
    name: "zone",
    value: "ZONE",
    multiple: true,
    help: "Load-balanced zone to check",
    default: "every zone of the clusters",
  },
  {
    name: "server",
    value: "ADDR[:PORT]",
    multiple: true,
    help: "A server of the parent zone, a resolver, or a cluster's DNS server",
    default: "the playground's parent zone, or the system's resolvers",
  },
  {
    name: "port",
    value: "PORT",
    help: "Port of the name servers in the delegation",
    default: "the port of --server",
  },
  {
    name: "host",
    value: "HOST",
    multiple: true,
    help: "Host to query at every name server",
    default: "up to 100 of the clusters' hosts",
  },
  { name: "timeout", value: "SECONDS", help: "Timeout of each DNS query and API request", default: "3" },
  {
    name: "wait",
    value: "SECONDS",
    help: "How long clusters may answer differently before that is reported",
    default: "3",
  },
  outputOption,
  ...destinationOptions,
];

/** @throws MeridianError `Usage` */
export function parseDoctorOptions(invocation: Invocation): DoctorOptions {
  const reader = new OptionReader();
  const texts = (name: string): readonly string[] =>
    (invocation.text.get(name) ?? []).map((text) => text.trim());
  const names = (option: string): readonly string[] => {
    for (const name of texts(option)) {
      const problem =
        option === "zone" && name.startsWith("*") ? "a zone cannot be a wildcard" : hostNameProblem(name);
      if (problem !== undefined) reader.problem(`--${option} ${name}: ${problem}`);
    }
    return [...new Set(texts(option).map(canonicalName))];
  };

  const zones = names("zone");
  const hasDestination = destinationOptions.some(({ name }) => invocation.text.has(name));
  if (!hasDestination && zones.length === 0 && invocation.text.has("server"))
    reader.problem("--server needs --zone, or clusters to read the zones from (--context or --data)");
  const servers = texts("server").flatMap((text) => {
    const server = parseServer(text);
    if (server === undefined)
      reader.problem(
        `--server ${text}: must be an address or a host name with an optional port, for example 192.0.2.53 or [::1]:5300`,
      );
    return server ?? [];
  });
  const options = {
    destination: zones.length > 0 && !hasDestination ? undefined : readDestination(invocation, reader),
    zones,
    servers,
    port: reader.integer(invocation, "port", { min: 1, max: 65_535 }),
    hosts: names("host"),
    timeoutMs: 1000 * (reader.integer(invocation, "timeout", { min: 1, max: 60 }) ?? 3),
    waitMs: 1000 * (reader.integer(invocation, "wait", { min: 1, max: 600 }) ?? 3),
    output: readOutput(invocation, reader),
  };
  reader.finish();
  return options;
}

/** Also accepts an IPv6 address without brackets, as `dig` and `resolv.conf` write it. */
export function parseServer(text: string): ServerAddress | undefined {
  return familyOf(text) === "AAAA" ? { host: text, port: 53 } : parseServerAddress(text, 53);
}
