import { parseChoice, parseNumber } from "@meridian/runtime";
import * as v from "valibot";
import { finite } from "../resources/stored-json.ts";
import { parseSeconds } from "./annotation-reader.ts";
import { canHavePriorities, requiresFailover } from "./failover-order.ts";
import type { PolicySetting } from "./policy-setting.ts";

interface Fields {
  /** For a manual failback it is the maximum, which is the closest that earlier versions can follow. */
  readonly failbackDelaySeconds?: number;
  readonly isFailbackManual?: boolean;
}

const annotation = "meridian/failback-delay";
const max = 86_400;

export const failbackDelay: PolicySetting<Fields> = {
  annotations: {
    [annotation]:
      "How long a recovered cluster must stay healthy before traffic fails back to it, such as `5m`, or `manual`.",
  },
  schemas: { failbackDelaySeconds: v.optional(finite), isFailbackManual: v.optional(v.boolean()) },
  read(reader, { spec }) {
    if (!canHavePriorities(reader, spec.type)) {
      reader.forbid(annotation, requiresFailover(spec.type));
      return {};
    }
    const delay = reader.read(
      annotation,
      "whole seconds up to 24h, for example 90s or 5m, or manual",
      (text) => parseChoice(text, ["manual"] as const) ?? parseSeconds(text, { min: 0, max }),
    );
    if (delay === "manual") return { failbackDelaySeconds: max, isFailbackManual: true };
    return delay === undefined || delay === 0 ? {} : { failbackDelaySeconds: delay };
  },
  encode: ({ failbackDelaySeconds: seconds, isFailbackManual }) => [
    ...(seconds === undefined ? [] : [`failback=${seconds}`]),
    ...(isFailbackManual === true ? ["failback-mode=manual"] : []),
  ],
  decode(valuesOf) {
    const seconds = parseNumber(valuesOf("failback")[0] ?? "", { min: 1, max });
    return {
      ...(seconds !== undefined && { failbackDelaySeconds: seconds }),
      ...(valuesOf("failback-mode").includes("manual") && { isFailbackManual: true }),
    };
  },
  compared({ failbackDelaySeconds: seconds, isFailbackManual }) {
    if (isFailbackManual === true) return { [annotation]: "manual" };
    return { [annotation]: seconds === undefined ? undefined : `${seconds}s` };
  },
  describe({ failbackDelaySeconds: seconds, isFailbackManual }) {
    if (isFailbackManual === true) return { text: "manual failback" };
    return seconds === undefined ? undefined : { text: `failback delay ${seconds} s` };
  },
};
