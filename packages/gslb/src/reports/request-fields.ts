import type { ConfigMap } from "@meridian/kube";
import { parseBoolean } from "@meridian/runtime";
import { canonicalName } from "../names/dns-name.ts";
import { balancedHostProblem } from "../protocol/local-targets-name.ts";

/** The kinds of ConfigMap with which people steer traffic, and how messages name one and its effect on all hosts. */
const wording = {
  drain: { noun: "drain", all: "drain all hosts" },
  failback: { noun: "request", all: "fail back all hosts" },
};

const hostsMax = 100;
const shownLengthMax = 80;

/** Whether a ConfigMap has the label with any value but `false`, and is not being deleted. */
export function hasRequestLabel({ metadata }: ConfigMap, label: string): boolean {
  const value = metadata.labels?.[label];
  return value !== undefined && parseBoolean(value) !== false && metadata.deletionTimestamp === undefined;
}

/** Reads `data` by lower-case key. An unknown field is an error, because a misspelled one would widen the request. */
export function readFields(
  { data = {} }: Pick<ConfigMap, "data">,
  fields: readonly string[],
): { readonly values: ReadonlyMap<string, string>; readonly problems: readonly string[] } {
  const values = new Map<string, string>();
  const problems: string[] = [];
  for (const [key, value] of Object.entries(data)) {
    const field = key.toLowerCase();
    if (!fields.includes(field)) problems.push(`data.${key} is unknown; use only ${fields.join(", ")}`);
    else if (values.has(field)) problems.push(`data.${field} is set twice; remove data.${key}`);
    else values.set(field, value.trim());
  }
  return { values, problems };
}

/** Reads `data.hosts`. Accepts commas, whitespace, and a YAML or JSON list written as text. */
export function readHosts(
  text: string | undefined,
  kind: keyof typeof wording,
): { readonly hosts?: readonly string[]; readonly problem?: string } {
  if (text === undefined) return {};
  const { noun, all } = wording[kind];
  const hosts = distinctHosts(text.split(/[\s,[\]"']+/).filter((item) => item !== "" && item !== "-"));
  if (hosts.length === 0)
    return { problem: `data.hosts is empty; list at least one host, or remove the field to ${all}` };
  if (hosts.length > hostsMax)
    return {
      problem: `data.hosts lists ${hosts.length} hosts (the limit is ${hostsMax}); split the ${noun}, or remove the field to ${all}`,
    };
  const invalid = hosts.find((host) => balancedHostProblem(host) !== undefined);
  if (invalid === undefined) return { hosts };
  return {
    problem: `data.hosts contains ${shown(invalid)}; list host names of at most 240 characters without a scheme, port or path, separated by commas`,
  };
}

export function distinctHosts(hosts: readonly string[]): readonly string[] {
  return [...new Set(hosts.map(canonicalName))].sort();
}

/** Quotes a field's value for a message. */
export function shown(text: string): string {
  return JSON.stringify(text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}...` : text);
}

/** Sorts by creation time, which has whole seconds, and then by name. An object that is not yet stored is the newest. */
export function oldestFirst(objects: readonly ConfigMap[]): readonly ConfigMap[] {
  const age = ({ metadata }: ConfigMap): string => `${metadata.creationTimestamp ?? "new"} ${metadata.name}`;
  return objects.toSorted((a, b) => (age(a) < age(b) ? -1 : 1));
}
