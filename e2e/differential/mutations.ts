import { createHash } from "node:crypto";
import { isJsonArray, isJsonObject, type Json, type JsonObject } from "@meridian/kube";

type Path = readonly (string | number)[];

/** Replaces one value in an object. An undefined `value` removes it. */
export interface Mutation {
  readonly path: Path;
  readonly value: Json | undefined;
}

/** Picks `count` of the sample's possible mutations. The same seed picks the same ones. */
export function pickMutations(sample: JsonObject, seed: number, count: number): readonly Mutation[] {
  const { apiVersion: _, kind: __, ...fields } = sample;
  const rank = (mutation: Mutation): string =>
    createHash("sha256")
      .update(`${seed} ${mutationText(mutation)}`)
      .digest("hex");
  return mutationsBelow(fields, [])
    .map((mutation) => ({ mutation, rank: rank(mutation) }))
    .sort((a, b) => a.rank.localeCompare(b.rank))
    .slice(0, count)
    .map(({ mutation }) => mutation);
}

export function mutationText({ path, value }: Mutation): string {
  const field = path.map((step) => (typeof step === "number" ? `[${step}]` : `.${step}`)).join("");
  return `${field.slice(1)} ${value === undefined ? "removed" : `= ${JSON.stringify(value).slice(0, 60)}`}`;
}

export function mutate(target: Json | undefined, { path, value }: Mutation): Json | undefined {
  const [step, ...rest] = path;
  if (step === undefined) return value;
  if (typeof step === "number") {
    const items = isJsonArray(target) ? target : [];
    const item = mutate(items[step], { path: rest, value });
    return [...items.slice(0, step), ...(item === undefined ? [] : [item]), ...items.slice(step + 1)];
  }
  const { [step]: old, ...others } = isJsonObject(target) ? target : {};
  const changed = mutate(old, { path: rest, value });
  return changed === undefined ? others : { ...others, [step]: changed };
}

function mutationsBelow(parent: Json, parentPath: Path): Mutation[] {
  const children: [string | number, Json][] = isJsonArray(parent)
    ? [...parent.entries()]
    : Object.entries(isJsonObject(parent) ? parent : {});
  return children.flatMap(([step, child]) => {
    const path = [...parentPath, step];
    const own = [undefined, ...replacements(child)].map((value) => ({ path, value }));
    return [...own, ...mutationsBelow(child, path)];
  });
}

/** Common mistakes: an empty value, a value out of range, a wrong type, a repeated item, an unknown field. */
function replacements(value: Json): readonly Json[] {
  if (typeof value === "string") return ["", "other", "Not valid!", 7];
  if (typeof value === "number") return [0, -1, value + 1, 70_000, "seven"];
  if (typeof value === "boolean") return [!value];
  if (isJsonArray(value)) return [[], [...value, ...value.slice(0, 1)]];
  return isJsonObject(value) ? [{}, { ...value, unknown: "1" }] : [];
}
