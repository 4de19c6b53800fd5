import { parseNumber } from "@meridian/runtime";
import * as v from "valibot";
import { finite } from "../resources/stored-json.ts";
import { parseSeconds } from "./annotation-reader.ts";
import type { PolicySetting } from "./policy-setting.ts";

const annotation = "meridian/slow-start";
const max = 86_400;

export const slowStart: PolicySetting<{ readonly slowStartSeconds?: number }> = {
  annotations: {
    [annotation]:
      "How long a recovered cluster takes to get its full share of the traffic back, such as `5m`.",
  },
  schemas: { slowStartSeconds: v.optional(finite) },
  read(reader) {
    const rule = "a duration of whole seconds up to 24h, for example 90s or 5m";
    const seconds = reader.read(annotation, rule, (text) => parseSeconds(text, { min: 0, max }));
    return seconds === undefined || seconds === 0 ? {} : { slowStartSeconds: seconds };
  },
  encode: ({ slowStartSeconds: seconds }) => (seconds === undefined ? [] : [`slow-start=${seconds}`]),
  decode(valuesOf) {
    const seconds = parseNumber(valuesOf("slow-start")[0] ?? "", { min: 1, max });
    return seconds === undefined ? {} : { slowStartSeconds: seconds };
  },
  compared: ({ slowStartSeconds: seconds }) => ({
    [annotation]: seconds === undefined ? undefined : `${seconds}s`,
  }),
  describe: ({ slowStartSeconds: seconds }) =>
    seconds === undefined ? undefined : { text: `slow start ${seconds} s` },
};
