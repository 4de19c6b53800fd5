import type { AnswerPolicy, RecordSet } from "../../index.ts";
import type { ConfigValue } from "./config-document.ts";
import type { FileZoneSettings } from "./dns-settings.ts";

const kinds = ["weighted", "weightedOrder", "geo", "rotate", "fixed"] as const;
const weightMax = 1_000_000;
const ttlDefault = 30;

/**
 * Reads an entry of `choices`: a record set whose answers are selected or ordered by a policy, such as weight or geo.
 */
export function readChoice(value: ConfigValue): FileZoneSettings["choices"][number] | undefined {
  const fields = value.fields(["name", "type", "ttl", "by", "groups", "data"]);
  const name = fields.get("name")?.text();
  const kind = fields.get("by")?.oneOf(kinds);
  if (!fields.has("name")) value.problem("name is required (a fully qualified domain name)");
  if (!fields.has("by")) value.problem(`by is required (one of ${kinds.join(", ")})`);
  const type = fields.has("type") ? fields.get("type")?.text() : "A";
  const ttl = fields.has("ttl") ? fields.get("ttl")?.number({ min: 0, max: 2_147_483_647 }) : ttlDefault;
  if (fields.has("groups") === fields.has("data"))
    return value.problem("exactly one of data and groups is required");
  const groups = fields.get("groups")?.items() ?? [];
  const data = fields.get("data")?.texts() ?? [];
  if (name === undefined || kind === undefined || type === undefined || ttl === undefined) return undefined;
  const common = { name, type, ttl };
  const withPolicy = (
    policy: AnswerPolicy,
    all: readonly string[] = data,
  ): { at: string; set: RecordSet } => ({
    at: value.at,
    set: { ...common, data: all, policy },
  });
  if (kind === "weighted" || kind === "weightedOrder") {
    if (!fields.has("groups")) return value.problem(`groups is required with "by: ${kind}"`);
    const read = groups.map((group) => readGroup(group, "weight"));
    const policy = { kind, groups: read.map(({ weight = 0, data: some }) => ({ weight, data: some })) };
    return withPolicy(policy, allOf(read));
  }
  if (kind === "geo" && fields.has("groups")) {
    const read = groups.map((group) => readGroup(group, "tag"));
    return withPolicy(
      { kind, groups: read.map(({ tag = "", data: some }) => ({ tag, data: some })) },
      allOf(read),
    );
  }
  return fields.has("groups")
    ? value.problem(`groups is not allowed with "by: ${kind}"; use data`)
    : withPolicy({ kind });
}

interface Group {
  readonly weight?: number | undefined;
  readonly tag?: string | undefined;
  readonly data: readonly string[];
}

function readGroup(value: ConfigValue, by: "weight" | "tag"): Group {
  const fields = value.fields([by, "data"]);
  if (!fields.has(by)) value.problem(`${by} is required`);
  if (!fields.has("data")) value.problem("data is required (a list of record values)");
  return {
    weight: by === "weight" ? fields.get(by)?.number({ min: 0, max: weightMax }) : undefined,
    tag: by === "tag" ? fields.get(by)?.text() : undefined,
    data: fields.get("data")?.texts() ?? [],
  };
}

function allOf(groups: readonly Group[]): readonly string[] {
  return [...new Set(groups.flatMap(({ data }) => data))];
}
