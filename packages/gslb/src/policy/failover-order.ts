import * as v from "valibot";
import { strings } from "../resources/stored-json.ts";
import type { AnnotationReader } from "./annotation-reader.ts";
import type { PolicySetting } from "./policy-setting.ts";
import { areDistinctTags, listItemsMax, listOf, txtValueLengthMax } from "./setting-values.ts";

export const failoverOrderAnnotation = "meridian/failover-order";

export const failoverOrder: PolicySetting<{ readonly failoverOrder?: readonly string[] }> = {
  annotations: {
    [failoverOrderAnnotation]:
      "Comma-separated geo tags, most preferred first. Only the first healthy one is answered. `eu+us` is a group that serves together.",
  },
  schemas: { failoverOrder: v.optional(strings) },
  read(reader, { spec, spelled }) {
    if (!canHavePriorities(reader, spec.type)) {
      reader.forbid(failoverOrderAnnotation, requiresFailover(spec.type));
      return {};
    }
    const rule = "a comma-separated list of distinct geo tags, for example eu,za,us or eu+us,za";
    const order = reader
      .read(failoverOrderAnnotation, rule, parseFailoverOrder)
      ?.map((group) => tagsIn(group).map(spelled).sort().join("+"));
    return order === undefined ? {} : { primaryGeoTag: tagsIn(order[0]!)[0]!, failoverOrder: order };
  },
  encode: ({ failoverOrder: order = [] }) => order.map((group) => `order=${group}`),
  decode(valuesOf) {
    const order = parseFailoverOrder(valuesOf("order").join());
    return order === undefined ? {} : { failoverOrder: order };
  },
  compared: ({ failoverOrder: order }) => ({ [failoverOrderAnnotation]: order?.join() }),
  describe: ({ failoverOrder: order }) => order && { text: `order ${order.join(" ")}` },
};

/** An order without a group would leave `roundRobin` and `geoip` nothing to choose from. */
export function canHavePriorities(reader: AnnotationReader, strategy: string): boolean {
  return strategy === "failover" || reader.text(failoverOrderAnnotation).includes("+");
}

/** Completes the sentence "it is ignored because ...". */
export function requiresFailover(strategy: string): string {
  return `it requires the strategy failover, not ${strategy}; remove it or change the strategy`;
}

/** The groups, most preferred first. Each is a geo tag, or several that are joined with `+`. */
export function parseFailoverOrder(text: string): readonly string[] | undefined {
  const groups = listOf(
    text
      .split("+")
      .map((part) => part.trim())
      .join("+"),
  );
  const tags = groups?.flatMap(tagsIn) ?? [];
  const fits = tags.length <= listItemsMax && groups?.every(({ length }) => length <= txtValueLengthMax);
  return fits === true && areDistinctTags(tags) ? groups : undefined;
}

export function tagsIn(group: string): readonly string[] {
  return group.split("+");
}
