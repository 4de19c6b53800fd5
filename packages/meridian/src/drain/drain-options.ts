import { balancedHostProblem, canonicalName, isGeoTag } from "@meridian/gslb/decide";
import { parseGoDuration } from "@meridian/kube";
import { splitList } from "@meridian/runtime";
import { lastText, type Invocation, type OptionDefinition } from "../cli/command.ts";
import type { OptionReader } from "../cli/option-values.ts";
import { dataFolder, dataOption } from "../playground/commands/data-option.ts";
import { quoted } from "./drain-text.ts";

/** The cluster and hosts that a command applies to. */
export interface DrainScope {
  readonly cluster: string;
  /** In canonical form. Default: all hosts. */
  readonly hosts?: readonly string[] | undefined;
}

/** Where a command connects to. */
export type Destination =
  | { readonly kind: "playground"; readonly folder: string }
  | {
      readonly kind: "cluster";
      readonly kubeconfig: string | undefined;
      readonly context: string | undefined;
      readonly namespace: string | undefined;
    };

const group = "Options that select a real cluster instead of the playground";

export const destinationOptions: readonly OptionDefinition[] = [
  dataOption,
  {
    name: "kubeconfig",
    value: "FILE",
    group,
    help: "Path of the kubeconfig",
    default: "$KUBECONFIG, then ~/.kube/config",
  },
  {
    name: "context",
    value: "NAME",
    group,
    help: "Kubeconfig context to use",
    default: "the current context",
  },
  {
    name: "namespace",
    value: "NAME",
    group,
    help: "Namespace of the operator",
    default: "found automatically",
  },
];

const dayMs = 86_400_000;
const daysMax = 365;

export function readDestination(invocation: Invocation, reader: OptionReader): Destination {
  const names = ["kubeconfig", "context", "namespace"];
  const given = names.filter((name) => invocation.text.has(name));
  if (given.length === 0) return { kind: "playground", folder: dataFolder(invocation) };
  if (invocation.text.has(dataOption.name))
    reader.problem(`--data selects the playground and --${given[0]} a real cluster; use only one of them`);
  // An unset variable in a script must not select the current context.
  for (const name of given)
    if (lastText(invocation, name)?.trim() === "")
      reader.problem(`--${name} is empty; give it a value or omit it`);
  const [kubeconfig, context, namespace] = names.map((name) => lastText(invocation, name));
  return { kind: "cluster", kubeconfig, context, namespace: namespace?.trim() };
}

export function readScope(invocation: Invocation, reader: OptionReader): DrainScope {
  const cluster = invocation.positionals[0]?.trim() ?? "";
  if (!isGeoTag(cluster))
    reader.problem(`CLUSTER ${quoted(cluster)}: must be the geo tag of one cluster, for example eu`);
  const lists = invocation.text.get("host")?.map((text) => splitList(text));
  if (lists?.some((list) => list.length === 0) === true)
    reader.problem("--host is empty; name a host, or omit the option for all hosts");
  const hosts = lists && [...new Set(lists.flat().map(canonicalName))];
  for (const host of hosts ?? [])
    if (balancedHostProblem(host) !== undefined)
      reader.problem(
        `--host ${quoted(host)}: must be a host name without a scheme, port or path, for example app.cloud.example.com`,
      );
  return { cluster, hosts };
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
    `--for ${quoted(text)}: must be a duration with a unit, from 1s to ${daysMax}d, for example 90s, 30m, 1h30m or 2d`,
  );
  return undefined;
}
