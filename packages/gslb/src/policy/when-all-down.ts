import { parseChoice } from "@meridian/runtime";
import * as v from "valibot";
import {
  familyOf,
  targetsSchema,
  isUnconnectable,
  splitFamilies,
  type FamilyTargets,
} from "../names/address-family.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { objectOf } from "../resources/stored-json.ts";
import type { AnnotationReader } from "./annotation-reader.ts";
import type { PolicySetting } from "./policy-setting.ts";
import { listItemsMax, listOf } from "./setting-values.ts";

/** What to answer when no cluster is healthy, instead of nothing. */
export type WhenAllDown =
  | { readonly mode: "last-healthy" | "all" }
  | { readonly mode: "fallback"; readonly addresses: FamilyTargets };

/** What each all-down mode answers with. */
export const fallbackNames: Readonly<Record<WhenAllDown["mode"], string>> = {
  "last-healthy": "last healthy targets",
  all: "addresses of the unhealthy clusters",
  fallback: "fallback addresses",
};

const whenAllDownAnnotation = "meridian/when-all-down";
const fallbackAddressesAnnotation = "meridian/fallback-addresses";

const whenAllDownSchema = v.union([
  objectOf<Exclude<WhenAllDown, { mode: "fallback" }>>({ mode: v.picklist(["last-healthy", "all"]) }),
  objectOf<Extract<WhenAllDown, { mode: "fallback" }>>({
    mode: v.literal("fallback"),
    addresses: targetsSchema,
  }),
]);

export const whenAllDown: PolicySetting<{ readonly whenAllDown?: WhenAllDown }> = {
  annotations: {
    [whenAllDownAnnotation]:
      "The answer when no cluster is healthy: `empty` (the default), `all`, `last-healthy` or `fallback`.",
    [fallbackAddressesAnnotation]: "Comma-separated IP addresses to answer when no cluster is healthy.",
  },
  schemas: { whenAllDown: v.optional(whenAllDownSchema) },
  read: (reader) => omitUndefined({ whenAllDown: readWhenAllDown(reader) }),
  encode({ whenAllDown: policy }) {
    if (policy === undefined) return [];
    const addresses = addressesOf(policy).toSorted();
    return [`all-down=${policy.mode}`, ...addresses.map((address) => `fallback=${address}`)];
  },
  decode(valuesOf) {
    const [mode] = valuesOf("all-down");
    if (mode === "last-healthy" || mode === "all") return { whenAllDown: { mode } };
    const addresses = parseAddresses(valuesOf("fallback").join());
    return mode === "fallback" && addresses !== undefined ? { whenAllDown: { mode, addresses } } : {};
  },
  compared: ({ whenAllDown: policy }) => ({
    [whenAllDownAnnotation]: policy?.mode,
    [fallbackAddressesAnnotation]: addressesOf(policy).toSorted().join(),
  }),
  describe: ({ whenAllDown: policy }) => policy && { label: "all down", text: textOf(policy) },
};

function addressesOf(policy: WhenAllDown | undefined): readonly string[] {
  return policy?.mode === "fallback" ? [...policy.addresses.A, ...policy.addresses.AAAA] : [];
}

function textOf(policy: WhenAllDown): string {
  if (policy.mode === "all") return "answer as if every reachable cluster with the host were healthy";
  return ["answer the", fallbackNames[policy.mode], ...addressesOf(policy)].join(" ");
}

/** Fallback addresses alone select the mode `fallback`. */
function readWhenAllDown(reader: AnnotationReader): WhenAllDown | undefined {
  const modes = ["empty", "last-healthy", "all", "fallback"] as const;
  const mode = reader.read(whenAllDownAnnotation, `one of ${modes.join(", ")}`, (text) =>
    parseChoice(text, modes),
  );
  if (mode !== undefined && mode !== "fallback") {
    reader.forbid(fallbackAddressesAnnotation, `${whenAllDownAnnotation} is ${mode}; set that to fallback`);
    return mode === "empty" ? undefined : { mode };
  }
  if (mode === "fallback" && !reader.has(fallbackAddressesAnnotation))
    reader.forbid(whenAllDownAnnotation, `fallback requires ${fallbackAddressesAnnotation}; add it`);
  const rule = `a comma-separated list of up to ${listItemsMax} unicast IP addresses, for example 192.0.2.9,2001:db8::9`;
  const addresses = reader.read(fallbackAddressesAnnotation, rule, parseAddresses);
  return addresses && { mode: "fallback", addresses };
}

/** Parses IP addresses that a client can connect to. They are sorted, so that their order is no difference in policy. */
function parseAddresses(text: string): FamilyTargets | undefined {
  const addresses = listOf(text);
  const isValid = addresses?.every((each) => familyOf(each) !== undefined && !isUnconnectable(each)) === true;
  if (!isValid) return undefined;
  const { A, AAAA } = splitFamilies(addresses).targets;
  return { A: A.toSorted(), AAAA: AAAA.toSorted() };
}
