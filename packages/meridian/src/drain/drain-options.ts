import type { DrainScope } from "@meridian/console";
import { balancedHostProblem, canonicalName, isGeoTag } from "@meridian/gslb/decide";
import { splitList } from "@meridian/runtime";
import type { Invocation } from "../cli/command.ts";
import type { OptionReader } from "../cli/option-values.ts";

/** The cluster and hosts that a command applies to, with the hosts in canonical form. */
export function readScope(invocation: Invocation, reader: OptionReader): DrainScope {
  const cluster = invocation.positionals[0]?.trim() ?? "";
  if (!isGeoTag(cluster))
    reader.problem(`CLUSTER ${JSON.stringify(cluster)}: must be the geo tag of one cluster, for example eu`);
  const lists = invocation.text.get("host")?.map((text) => splitList(text));
  if (lists?.some((list) => list.length === 0) === true)
    reader.problem("--host is empty; name a host, or omit the option for all hosts");
  return { cluster, hosts: lists && readHosts(lists.flat(), "--host", reader) };
}

/** The distinct hosts in canonical form. @param source what an error calls the option or argument */
export function readHosts(given: readonly string[], source: string, reader: OptionReader): readonly string[] {
  const hosts = [...new Set(given.map(canonicalName))];
  for (const host of hosts)
    if (balancedHostProblem(host) !== undefined)
      reader.problem(
        `${source} ${JSON.stringify(host)}: must be a host name without a scheme, port or path, for example app.cloud.example.com`,
      );
  return hosts;
}

/** The value of `--for`, in milliseconds. */
export function readDuration(invocation: Invocation, reader: OptionReader): number | undefined {
  return reader.duration(invocation, "for");
}

/** When a drain that starts now ends, rounded up to the whole second that is stored. */
export function expiryOf(durationMs: number | undefined, now: number): number | undefined {
  return durationMs === undefined ? undefined : Math.ceil((now + durationMs) / 1000) * 1000;
}

/** The hosts of `HOST...`, or `undefined` for `--all`. */
export function readHostArguments(
  { positionals, switches }: Invocation,
  reader: OptionReader,
): readonly string[] | undefined {
  if (switches.has("all")) {
    if (positionals.length > 0) reader.problem("HOST and --all are both given; use only one of them");
    return undefined;
  }
  const hosts = readHosts(
    positionals.flatMap((text) => splitList(text)),
    "HOST",
    reader,
  );
  if (hosts.length === 0) reader.problem("missing argument HOST; name a host, or use --all");
  return hosts;
}
