import type { DrainScope } from "@meridian/console";
import { balancedHostProblem, canonicalName, isGeoTag } from "@meridian/gslb/decide";
import { parseGoDuration } from "@meridian/kube";
import { splitList } from "@meridian/runtime";
import { lastText, type Invocation } from "../cli/command.ts";
import type { OptionReader } from "../cli/option-values.ts";

const dayMs = 86_400_000;
const daysMax = 365;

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

/** Reads `--for` in milliseconds: a Kubernetes duration, which may start with a number of days. */
export function readDuration(invocation: Invocation, reader: OptionReader): number | undefined {
  const text = lastText(invocation, "for");
  if (text === undefined) return undefined;
  const [, days = "0", rest = ""] =
    /^(?:(\d+)d)?([^-]*)$/.exec(text.replaceAll(/\s/g, "").toLowerCase()) ?? [];
  const ms = Number(days) * dayMs + (rest === "" ? 0 : Number(parseGoDuration(rest)) / 1e6);
  if (ms >= 1000 && ms <= daysMax * dayMs) return ms;
  reader.problem(
    `--for ${JSON.stringify(text)}: must be a duration with a unit, from 1s to ${daysMax}d, for example 90s, 30m, 1h30m or 2d`,
  );
  return undefined;
}

/** When a drain that starts now ends, rounded up to the whole second that is stored. */
export function expiryOf(durationMs: number | undefined, now: number): number | undefined {
  return durationMs === undefined ? undefined : Math.ceil((now + durationMs) / 1000) * 1000;
}
