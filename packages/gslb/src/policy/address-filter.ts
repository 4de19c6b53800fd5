import { cidrContains, parseCidr, parseIpAddress, type Cidr } from "@meridian/kube";
import { unmapIpv4 } from "@meridian/runtime/internal";
import * as v from "valibot";
import { isPrivateAddress } from "../names/address-family.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import { strings } from "../resources/stored-json.ts";
import type { PolicySetting } from "./policy-setting.ts";
import { listItemsMax, listOf } from "./setting-values.ts";

export const addressFilterAnnotation = "meridian/address-filter";
export const addressFilterRule: string = `a comma-separated list of up to ${listItemsMax} CIDRs, public or private, each with an optional ! to exclude it, for example public,!192.0.2.0/24`;

/** Each cluster filters only its own addresses, so the filter is not published and may differ between clusters. */
export const addressFilter: PolicySetting<{ readonly addressFilter?: readonly string[] }> = {
  annotations: {
    [addressFilterAnnotation]:
      "Which of this cluster's addresses to use: CIDRs, `public` or `private`, each with an optional `!` to exclude it.",
  },
  schemas: { addressFilter: v.optional(strings) },
  read(reader, { inherited: { lastAddressFilter, defaultAddressFilter } }) {
    const given = reader.read(addressFilterAnnotation, addressFilterRule, parseAddressFilter);
    // A mistake in an edit must not publish the addresses that the filter has kept back.
    const kept = reader.has(addressFilterAnnotation) ? lastAddressFilter : undefined;
    return omitUndefined({ addressFilter: given ?? kept ?? defaultAddressFilter });
  },
  encode: () => [],
  decode: () => ({}),
  compared: () => ({}),
  unshared: ({ addressFilter: terms }) => ({ [addressFilterAnnotation]: terms?.join() }),
  describe: ({ addressFilter: terms }) => terms && { text: `address filter ${terms.join(" ")}` },
};

export function parseAddressFilter(text: string): readonly string[] | undefined {
  const terms = listOf(text.toLowerCase().replaceAll(/! +/g, "!"));
  return terms?.every((term) => matcherOf(term) !== undefined) === true ? terms : undefined;
}

/** An address passes if no term excludes it, and one includes it or there are only exclusions. */
export function addressTest(terms: readonly string[]): (address: string) => boolean {
  const matchers = (isExclusion: boolean): readonly Matcher[] =>
    terms.flatMap((term) => (term.startsWith("!") === isExclusion ? (matcherOf(term) ?? []) : []));
  const [included, excluded] = [matchers(false), matchers(true)];
  const passes = (address: string): boolean => {
    const bytes = unmapIpv4(parseIpAddress(address)!);
    const isMatch = (matches: Matcher): boolean => matches(address, bytes);
    return !excluded.some(isMatch) && (included.length === 0 || included.some(isMatch));
  };
  // The hosts of a Gslb usually share their addresses.
  const results = new Map<string, boolean>();
  return (address) => results.getOrInsertComputed(address, () => passes(address));
}

type Matcher = (address: string, bytes: Uint8Array) => boolean;

function matcherOf(term: string): Matcher | undefined {
  const text = term.replace(/^!/, "");
  if (text === "private") return isPrivateAddress;
  if (text === "public") return (address) => !isPrivateAddress(address);
  const network = parseCidr(text) ?? singleAddress(text);
  return network && ((_address, bytes) => cidrContains(network, bytes));
}

function singleAddress(text: string): Cidr | undefined {
  const address = parseIpAddress(text);
  return address && { address, prefixLength: address.length * 8 };
}
