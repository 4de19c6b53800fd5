import { parseNumber } from "@meridian/runtime";
import * as v from "valibot";
import { finite, recordOf } from "../resources/stored-json.ts";
import type { PolicySetting, SpecSettings } from "./policy-setting.ts";
import { areDistinctTags, decodeTag, encodeTag, listOf } from "./setting-values.ts";

type Fields = Pick<SpecSettings, "weight">;

export const weightsAnnotation = "meridian/weights";
export const weightMax = 1000;

export const weights: PolicySetting<Fields> = {
  annotations: {
    [weightsAnnotation]:
      "Weights among the chosen clusters, such as `eu=5,us=3`, unless `spec.strategy.weight` is set.",
  },
  schemas: { weight: v.optional(recordOf(finite)) },
  read(reader, { spec, spelled }) {
    if (spec.weight !== undefined) {
      reader.forbid(weightsAnnotation, "spec.strategy.weight is set; remove one of the two");
      return {};
    }
    const rule = `a comma-separated list of geotag=weight with weights from 0 to ${weightMax}, for example eu=5,us=3`;
    const entries = reader.read(weightsAnnotation, rule, parseWeights) ?? [];
    return weightsFrom(entries.map(([tag, weight]) => [spelled(tag), weight]));
  },
  encode: ({ weight = {} }) =>
    Object.keys(weight)
      .sort()
      .map((tag) => `weight=${encodeTag(tag)}:${weight[tag]}`),
  decode: (valuesOf) =>
    weightsFrom(
      valuesOf("weight").flatMap((text) => {
        const [tag = "", weight = ""] = text.split(":");
        return /^\d{1,4}$/.test(weight) ? [[decodeTag(tag), Number(weight)] as const] : [];
      }),
    ),
  compared: (fields) => ({ weights: itemsOf(fields).toSorted().join() }),
  describe: (fields) => fields.weight && { text: `weights ${itemsOf(fields).join(" ")}` },
};

const hugeIndex = 2 ** 31;

export function weightsFrom(entries: readonly (readonly [geoTag: string, weight: number])[]): Fields {
  if (entries.length === 0) return {};
  const weight = Object.fromEntries(entries);
  // For a geo tag such as 1023, V8 allocates an array of that length. A huge index makes it use a hash table instead.
  if (entries.some(([tag]) => /^\d+$/.test(tag)) && !(hugeIndex in weight)) {
    weight[hugeIndex] = 0;
    Reflect.deleteProperty(weight, hugeIndex);
  }
  return { weight };
}

function itemsOf({ weight = {} }: Fields): readonly string[] {
  return Object.entries(weight).map((entry) => entry.join("="));
}

function parseWeights(text: string): readonly (readonly [geoTag: string, weight: number])[] | undefined {
  const items = listOf(
    text
      .split(/[=:]/)
      .map((part) => part.trim())
      .join("="),
  );
  const entries = (items ?? []).flatMap((item) => {
    const [tag = "", value = "", ...rest] = item.split("=");
    const weight = parseNumber(value, { min: 0, max: weightMax });
    return weight === undefined || rest.length > 0 ? [] : [[tag, weight] as const];
  });
  return entries.length === items?.length && areDistinctTags(entries.map(([tag]) => tag))
    ? entries
    : undefined;
}
