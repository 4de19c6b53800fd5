import * as v from "valibot";
import { isSameTag } from "../names/geo-tag.ts";
import { strings } from "../resources/stored-json.ts";
import type { PolicySetting } from "./policy-setting.ts";
import { areDistinctTags, listOf } from "./setting-values.ts";

export const onlyClustersAnnotation = "meridian/only-clusters";

interface Fields {
  /** Sorted geo tags. An empty list permits no cluster. */
  readonly onlyClusters?: readonly string[];
}

export const onlyClusters: PolicySetting<Fields> = {
  annotations: {
    [onlyClustersAnnotation]:
      "Comma-separated geo tags. No other cluster is ever answered, not even as a last resort.",
  },
  schemas: { onlyClusters: v.optional(strings) },
  read(reader, { spelled, inherited }) {
    const kept = inherited.lastOnlyClusters ?? [];
    const tags = reader.readSafeguard(onlyClustersAnnotation, {
      rule: "a comma-separated list of distinct geo tags, for example eu,za",
      parse: parseTags,
      safe: kept,
      effect:
        kept.length === 0 ? "no cluster is answered" : `the last valid value ${kept.join()} stays in force`,
    });
    return tags === undefined ? {} : { onlyClusters: tags.map(spelled).sort() };
  },
  encode: ({ onlyClusters: tags }) => (tags?.length === 0 ? [""] : (tags ?? [])).map((tag) => `only=${tag}`),
  decode(valuesOf) {
    const values = valuesOf("only");
    return values.length === 0 ? {} : { onlyClusters: parseTags(values.join()) ?? [] };
  },
  compared: ({ onlyClusters: tags }) => ({ [onlyClustersAnnotation]: tags && (tags.join() || "invalid") }),
  describe: ({ onlyClusters: tags }) => tags && { text: `only ${tags.join(" ") || "no cluster"}` },
};

export function isEligible({ onlyClusters: tags }: Fields, geoTag: string): boolean {
  return tags?.some((tag) => isSameTag(tag, geoTag)) ?? true;
}

function parseTags(text: string): readonly string[] | undefined {
  const tags = listOf(text);
  return tags !== undefined && areDistinctTags(tags) ? tags : undefined;
}
