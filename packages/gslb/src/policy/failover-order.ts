import * as v from "valibot";
import { strings } from "../resources/stored-json.ts";
import type { PolicySetting } from "./policy-setting.ts";
import { areDistinctTags, listOf } from "./setting-values.ts";

export const failoverOrderAnnotation = "meridian/failover-order";

export const failoverOrder: PolicySetting<{ readonly failoverOrder?: readonly string[] }> = {
  annotations: {
    [failoverOrderAnnotation]:
      "Comma-separated geo tags, most preferred first. With `failover`, only the first healthy one is answered.",
  },
  requires: "failover",
  schemas: { failoverOrder: v.optional(strings) },
  read(reader, { spelled }) {
    const rule = "a comma-separated list of distinct geo tags, for example eu,za,us";
    const order = reader.read(failoverOrderAnnotation, rule, parseFailoverOrder)?.map(spelled);
    return order === undefined ? {} : { primaryGeoTag: order[0]!, failoverOrder: order };
  },
  encode: ({ failoverOrder: order = [] }) => order.map((tag) => `order=${tag}`),
  decode(valuesOf) {
    const order = parseFailoverOrder(valuesOf("order").join());
    return order === undefined ? {} : { failoverOrder: order };
  },
  compared: ({ failoverOrder: order }) => ({ [failoverOrderAnnotation]: order?.join() }),
  describe: ({ failoverOrder: order }) => order && { text: `order ${order.join(" ")}` },
};

export function parseFailoverOrder(text: string): readonly string[] | undefined {
  const tags = listOf(text);
  return tags !== undefined && areDistinctTags(tags) ? tags : undefined;
}
