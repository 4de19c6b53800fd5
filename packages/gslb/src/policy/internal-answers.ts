import { parseChoice } from "@meridian/runtime";
import * as v from "valibot";
import type { AnnotationReader } from "./annotation-reader.ts";
import type { PolicySetting } from "./policy-setting.ts";

export const internalAnswersAnnotation = "meridian/internal-answers";

export const internalAnswers: PolicySetting<{ readonly hasInternalAnswers?: boolean }> = {
  annotations: {
    [internalAnswersAnnotation]:
      "`true` gives private addresses to clients in the internal networks, and only public ones to everyone else.",
  },
  schemas: { hasInternalAnswers: v.optional(v.boolean()) },
  read(reader) {
    const value = reader.readSafeguard(internalAnswersAnnotation, {
      rule: "true or false",
      parse: (text) => parseChoice(text, ["true", "false"] as const),
      safe: "true",
      effect: "it counts as true",
    });
    return value === "true" ? { hasInternalAnswers: true } : {};
  },
  encode: ({ hasInternalAnswers }) => (hasInternalAnswers === true ? ["internal=1"] : []),
  decode: (valuesOf) => (valuesOf("internal").length > 0 ? { hasInternalAnswers: true } : {}),
  compared: ({ hasInternalAnswers }) => ({ [internalAnswersAnnotation]: hasInternalAnswers?.toString() }),
  describe: ({ hasInternalAnswers }) =>
    hasInternalAnswers === true ? { text: "internal answers" } : undefined,
};

/** Like `read`, for other rows. It reports no problem. */
export function hidesPrivateAddresses(reader: AnnotationReader): boolean {
  return (
    reader.isSet(internalAnswersAnnotation) &&
    reader.text(internalAnswersAnnotation).toLowerCase() !== "false"
  );
}
