import { parseChoice } from "@meridian/runtime";
import * as v from "valibot";
import {
  familyOf,
  hasTargets,
  isPrivateAddress,
  noTargets,
  targetsSchema,
  isUnconnectable,
  splitFamilies,
  type FamilyTargets,
} from "../names/address-family.ts";
import { canonicalName, hostNameProblem } from "../names/dns-name.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { objectOf } from "../resources/stored-json.ts";
import type { AnnotationReader } from "./annotation-reader.ts";
import { hidesPrivateAddresses, internalAnswersAnnotation } from "./internal-answers.ts";
import type { PolicySetting } from "./policy-setting.ts";
import { listItemsMax, listOf, txtValueLengthMax } from "./setting-values.ts";

/** What to answer when no cluster is healthy, instead of nothing. */
export type WhenAllDown =
  | { readonly mode: "last-healthy" | "all" }
  | {
      readonly mode: "fallback";
      /** With a name, they are only for hosts that cannot have a CNAME record, and may be empty. */
      readonly addresses: FamilyTargets;
      readonly name?: string;
    };

/** What each all-down mode answers with. */
export const fallbackNames: Readonly<Record<WhenAllDown["mode"], string>> = {
  "last-healthy": "last healthy targets",
  all: "addresses of the unhealthy clusters",
  fallback: "fallback addresses",
};

const whenAllDownAnnotation = "meridian/when-all-down";
const fallbackAddressesAnnotation = "meridian/fallback-addresses";
export const fallbackNameAnnotation = "meridian/fallback-name";

const whenAllDownSchema = v.union([
  objectOf<Exclude<WhenAllDown, { mode: "fallback" }>>({ mode: v.picklist(["last-healthy", "all"]) }),
  objectOf<Extract<WhenAllDown, { mode: "fallback" }>>({
    mode: v.literal("fallback"),
    addresses: targetsSchema,
    name: v.optional(v.string()),
  }),
]);

export const whenAllDown: PolicySetting<{ readonly whenAllDown?: WhenAllDown }> = {
  annotations: {
    [whenAllDownAnnotation]:
      "The answer when no cluster is healthy: `empty` (the default), `all`, `last-healthy` or `fallback`.",
    [fallbackAddressesAnnotation]: "Comma-separated IP addresses to answer when no cluster is healthy.",
    [fallbackNameAnnotation]: "A host name to answer as a CNAME when no cluster is healthy.",
  },
  schemas: { whenAllDown: v.optional(whenAllDownSchema) },
  read: (reader) => omitUndefined({ whenAllDown: readWhenAllDown(reader) }),
  encode({ whenAllDown: policy }) {
    if (policy === undefined) return [];
    const addresses = addressesOf(policy).toSorted();
    const name = fallbackNameOf(policy);
    return [
      `all-down=${policy.mode}`,
      ...addresses.map((address) => `fallback=${address}`),
      ...(name === undefined ? [] : [`fallback-name=${name}`]),
    ];
  },
  decode(valuesOf) {
    const [mode] = valuesOf("all-down");
    if (mode === "last-healthy" || mode === "all") return { whenAllDown: { mode } };
    const fallback = fallbackTo(
      parseAddresses(valuesOf("fallback").join()),
      parseName(valuesOf("fallback-name")[0] ?? ""),
    );
    return mode === "fallback" && fallback !== undefined ? { whenAllDown: fallback } : {};
  },
  compared: ({ whenAllDown: policy }) => ({
    [whenAllDownAnnotation]: policy?.mode,
    [fallbackAddressesAnnotation]: addressesOf(policy).toSorted().join(),
    [fallbackNameAnnotation]: fallbackNameOf(policy),
  }),
  describe: ({ whenAllDown: policy }) => policy && { label: "all down", text: textOf(policy) },
};

export function fallbackNameOf(policy: WhenAllDown | undefined): string | undefined {
  return policy?.mode === "fallback" ? policy.name : undefined;
}

/** The policy of a host that cannot have a CNAME record. */
export function withoutFallbackName(policy: WhenAllDown): WhenAllDown | undefined {
  return policy.mode === "fallback"
    ? fallbackTo(hasTargets(policy.addresses) ? policy.addresses : undefined, undefined)
    : policy;
}

function fallbackTo(addresses: FamilyTargets | undefined, name: string | undefined): WhenAllDown | undefined {
  return (addresses ?? name) === undefined
    ? undefined
    : { mode: "fallback", addresses: addresses ?? noTargets, ...omitUndefined({ name }) };
}

function addressesOf(policy: WhenAllDown | undefined): readonly string[] {
  return policy?.mode === "fallback" ? [...policy.addresses.A, ...policy.addresses.AAAA] : [];
}

function textOf(policy: WhenAllDown): string {
  if (policy.mode === "all") return "answer as if every reachable cluster with the host were healthy";
  if (fallbackNameOf(policy) !== undefined) return `answer with a CNAME to ${fallbackNameOf(policy)}`;
  return ["answer the", fallbackNames[policy.mode], ...addressesOf(policy)].join(" ");
}

/** Fallback addresses or a name alone select the mode `fallback`. */
function readWhenAllDown(reader: AnnotationReader): WhenAllDown | undefined {
  const modes = ["empty", "last-healthy", "all", "fallback"] as const;
  const mode = reader.read(whenAllDownAnnotation, `one of ${modes.join(", ")}`, (text) =>
    parseChoice(text, modes),
  );
  if (mode !== undefined && mode !== "fallback") {
    for (const name of [fallbackAddressesAnnotation, fallbackNameAnnotation])
      reader.forbid(name, `${whenAllDownAnnotation} is ${mode}; set that to fallback`);
    return mode === "empty" ? undefined : { mode };
  }
  if (mode === "fallback" && !reader.has(fallbackAddressesAnnotation) && !reader.has(fallbackNameAnnotation))
    reader.forbid(whenAllDownAnnotation, `fallback requires ${fallbackAddressesAnnotation}; add it`);
  const rule = `a comma-separated list of up to ${listItemsMax} unicast IP addresses, for example 192.0.2.9,2001:db8::9`;
  const addresses = reader.read(fallbackAddressesAnnotation, rule, parseAddresses);
  const nameRule = `one fully qualified host name of up to ${txtValueLengthMax} characters, for example maintenance.example.net`;
  const name = reader.read(fallbackNameAnnotation, nameRule, parseName);
  if (
    addresses === undefined ||
    !hidesPrivateAddresses(reader) ||
    ![...addresses.A, ...addresses.AAAA].some(isPrivateAddress)
  )
    return fallbackTo(addresses, name);
  reader.forbid(
    fallbackAddressesAnnotation,
    `anyone can query it, and ${internalAnswersAnnotation} hides private addresses; list only public ones`,
  );
  return fallbackTo(undefined, name);
}

function parseName(text: string): string | undefined {
  const name = canonicalName(text);
  const isName = name.includes(".") && !name.startsWith("*") && !/\.\d+$/.test(name);
  return isName && name.length <= txtValueLengthMax && hostNameProblem(name) === undefined ? name : undefined;
}

/** Parses IP addresses that a client can connect to. They are sorted, so that their order is no difference in policy. */
function parseAddresses(text: string): FamilyTargets | undefined {
  const addresses = listOf(text);
  const isValid = addresses?.every((each) => familyOf(each) !== undefined && !isUnconnectable(each)) === true;
  if (!isValid) return undefined;
  const { A, AAAA } = splitFamilies(addresses).targets;
  return { A: A.toSorted(), AAAA: AAAA.toSorted() };
}
