import type { LoadBalancerIngress, Service } from "@meridian/kube";
import { splitList } from "@meridian/runtime";
import { unsliced } from "@meridian/runtime/internal";
import type { ExposedOutcome } from "../../decide/gslb-snapshot.ts";
import {
  addressFamilies,
  familyOf,
  hasTargets,
  isUnconnectable,
  noTargets,
  splitFamilies,
  type AddressFamily,
  type FamilyTargets,
} from "../../names/address-family.ts";
import { hostNameProblem, nameLengthMax } from "../../names/dns-name.ts";
import { addressLimitRemedy } from "../../resources/address-limit.ts";
import { exposedAddressesAnnotation, exposedHostnamesAnnotation } from "../../resources/gslb-annotations.ts";
import type { Gslb } from "../../resources/gslb.ts";
import { omitUndefined } from "../../resources/omit-undefined.ts";
import { addressesMax } from "../../resources/status-limits.ts";
import { truncatedList } from "../../text/phrases.ts";
import { joinMessages, shortText } from "../../text/short-text.ts";
import type { ObjectAddresses } from "../kinds/reference-kind.ts";

export type AddressLookupState =
  | { readonly state: "pending" }
  /** The last good answer of each family, even if later lookups failed. */
  | {
      readonly state: "known";
      readonly targets: FamilyTargets;
      /** A family whose lookup has never succeeded. Its empty list in `targets` means unknown. */
      readonly unknownFamily?: AddressFamily;
      /** Whether only some of the addresses fit the memory budget. */
      readonly isTruncated?: boolean;
    }
  | { readonly state: "failed"; readonly verdict: string };

/** Flattens a successful lookup into one list, IPv4 first. */
export function knownAddresses(lookup: Extract<AddressLookupState, { readonly state: "known" }>): {
  readonly addresses: readonly string[];
  readonly unknownFamily?: AddressFamily;
} {
  const { targets, unknownFamily } = lookup;
  return { addresses: [...targets.A, ...targets.AAAA], ...omitUndefined({ unknownFamily }) };
}

/** The sources of a Gslb's addresses other than its annotations. */
export interface ExposedSources {
  /** The referenced object's addresses. They have the lowest precedence. */
  readonly objectAddresses: () => ObjectAddresses;
  /** `CLUSTER_EXPOSED_IPS` */
  readonly override: readonly string[];
  /** Does not block: a name that has not been resolved yet is pending. */
  readonly lookUp: (hostname: string) => AddressLookupState;
  /** Whether a local Gslb balances the name, in which case it can resolve to other clusters' addresses. */
  readonly isBalanced: (hostname: string) => boolean;
}

/**
 * Finds this cluster's addresses for a Gslb's hosts. In order of precedence, they come from the hostnames annotation,
 * the addresses annotation, `CLUSTER_EXPOSED_IPS` or the referenced object. Addresses that clients cannot connect to
 * are dropped and reported.
 */
export function exposedAddresses(gslb: Gslb, sources: ExposedSources): ExposedOutcome {
  const given = givenAddresses(gslb, sources);
  const all = [...(given.targets?.A ?? []), ...(given.targets?.AAAA ?? [])];
  const refused = all.filter(isUnconnectable);
  if (refused.length === 0) return given;
  const problem = `${given.source} contains ${truncatedList(refused)}, which clients cannot connect to (unspecified, multicast or broadcast); use this cluster's external addresses`;
  return {
    ...given,
    targets: splitFamilies(all.filter((address) => !isUnconnectable(address))).targets,
    problem: given.problem === undefined ? problem : `${given.problem}; ${problem}`,
  };
}

/** Whether an annotation or `CLUSTER_EXPOSED_IPS` replaces the referenced object's addresses. */
export function hasConfiguredAddresses(
  { metadata: { annotations = {} } }: Gslb,
  override: readonly string[],
): boolean {
  return (
    exposedHostnamesAnnotation in annotations ||
    exposedAddressesAnnotation in annotations ||
    override.length > 0
  );
}

function excessProblems(source: string, { length }: readonly unknown[]): readonly string[] {
  return length > addressesMax
    ? [`${source} has ${length} addresses, and only the first ${addressesMax} are used; remove the others`]
    : [];
}

function givenAddresses(gslb: Gslb, sources: ExposedSources): ExposedOutcome {
  const annotations = gslb.metadata.annotations ?? {};
  const hostnames = annotations[exposedHostnamesAnnotation];
  if (hostnames !== undefined) {
    const source = `annotation ${exposedHostnamesAnnotation}`;
    const names = splitList(hostnames);
    if (names.length === 0)
      return {
        source,
        problem: `${source} is empty; list at least one host name, for example lb.example.net`,
      };
    return withNames(noTargets, names, { ...sources, source, mustResolve: true });
  }

  const addresses = annotations[exposedAddressesAnnotation];
  if (addresses !== undefined) {
    const source = `annotation ${exposedAddressesAnnotation}`;
    const items = splitList(addresses);
    const { targets, refused } = splitFamilies(
      items.length === 0 ? [""] : items.slice(0, addressesMax).map(unsliced),
    );
    const [problem] = excessProblems(source, items);
    if (refused.length === 0) return { targets, source, ...omitUndefined({ problem }) };
    const wrong = truncatedList(refused.map((each) => JSON.stringify(each)));
    return {
      source,
      problem: `${source} is ${JSON.stringify(shortText(addresses, 200))}, and ${wrong} ${refused.length === 1 ? "is not an IP address" : "are not IP addresses"}; use a comma-separated list, for example 192.0.2.1,192.0.2.2`,
    };
  }

  if (sources.override.length > 0)
    return { targets: splitFamilies(sources.override).targets, source: "CLUSTER_EXPOSED_IPS" };
  return fromObject(sources);
}

export const objectSource = "the referenced object";

function fromObject(sources: ExposedSources): ExposedOutcome {
  const source = objectSource;
  const { isUnknown, lacking, ...given } = sources.objectAddresses();
  const entries = given.entries.slice(0, addressesMax);
  const problems = [...given.problems, ...excessProblems(source, given.entries)];
  const reported = {
    ...(problems.length === 0 ? {} : { problem: joinMessages(problems) }),
    ...(lacking === undefined || entries.length > 0 ? {} : { lacking }),
  };
  if (isUnknown) return { source, ...reported };
  const hostnames = entries.flatMap(({ hostname }) => hostname || []);
  // Some controllers write an address into the hostname field.
  const plain = splitFamilies([...entries.flatMap(({ ip }) => ip ?? []), ...hostnames]).targets;
  const names = hostnames.filter(
    (name) => familyOf(name) === undefined && !(hasTargets(plain) && sources.isBalanced(name)),
  );
  return { ...reported, ...withNames(plain, names, { ...sources, source, mustResolve: false }) };
}

/** Each name is queried periodically, and each change of one causes a reconcile. */
const namesMax = 100;

/** The memory for resolving an object's load balancer names. The fixed costs of a Gslb cover four. */
export function lookupBytes({ metadata, status }: Pick<Service, "metadata" | "status">): number {
  const annotated = splitList(metadata.annotations?.[exposedHostnamesAnnotation] ?? "").length;
  const entries: unknown = status?.loadBalancer?.ingress;
  const assigned = Array.isArray(entries)
    ? entries.filter((entry?: LoadBalancerIngress) => entry?.hostname).length
    : 0;
  return 2_000 * Math.max(0, Math.min(annotated + assigned, namesMax) - 4);
}

interface NameSource extends Pick<ExposedSources, "lookUp" | "isBalanced"> {
  readonly source: string;
  /** Whether a name without addresses is an error. */
  readonly mustResolve: boolean;
}

/**
 * Adds the addresses that the names resolve to. A failed lookup does not remove other addresses. If no address is left,
 * `targets` is omitted so that the last known ones are used.
 */
function withNames(plain: FamilyTargets, names: readonly string[], from: NameSource): ExposedOutcome {
  const { source } = from;
  const problems: string[] = [];
  let unknown: Pick<ExposedOutcome, "unknownFamily"> = {};
  let isPending = false;
  const truncated: string[] = [];
  const counts = { A: 0, AAAA: 0 };
  const hostnames = new Map<string, string>();
  const distinct = [...new Set(names)];
  if (distinct.length > namesMax)
    problems.push(
      `${source} has ${distinct.length} host names, and only the first ${namesMax} are resolved; remove the others`,
    );
  for (const name of distinct.slice(0, namesMax).map(unsliced)) {
    const found = lookUpName(name, from);
    if (typeof found === "string") problems.push(`${shortText(name, nameLengthMax)} (${source}) ${found}`);
    else if (found.state === "pending") isPending = true;
    else {
      for (const family of addressFamilies)
        for (const address of found.targets[family])
          if (hostnames.has(address) || ++counts[family] <= addressesMax) hostnames.set(address, name);
      if (found.isTruncated === true) truncated.push(name);
      if (found.unknownFamily !== undefined) unknown = { unknownFamily: found.unknownFamily };
    }
  }
  if (truncated.length > 0)
    problems.push(
      `only some of the addresses of ${truncatedList(truncated, 5)} (${source}) are used, because they exceed the memory budget; ${addressLimitRemedy}`,
    );
  if (Math.max(counts.A, counts.AAAA) > addressesMax)
    problems.push(
      `${source} resolves to over ${addressesMax} addresses of one family, and only the first are used; remove some names`,
    );
  const addresses = [...plain.A, ...plain.AAAA, ...hostnames.keys()];
  const reported = problems.length === 0 ? { source } : { source, problem: joinMessages(problems) };
  if (!isPending && addresses.length + problems.length === 0 && names.length > 0)
    return {
      source,
      targets: noTargets,
      lacking: `${truncatedList(names)} (${source}) has no A or AAAA records according to EDGE_DNS_SERVERS`,
    };
  if (isPending || (addresses.length === 0 && problems.length > 0)) return reported;
  return {
    targets: splitFamilies(addresses).targets,
    ...unknown,
    ...(hostnames.size > 0 && { hostnames }),
    ...reported,
  };
}

/** @returns the lookup, or what is wrong with the name */
function lookUpName(
  name: string,
  from: NameSource,
): Exclude<AddressLookupState, { state: "failed" }> | string {
  const invalid = hostNameProblem(name);
  if (invalid !== undefined) return `is not a valid host name: ${invalid}`;
  if (familyOf(name) !== undefined)
    return `is an IP address, not a host name; move it to annotation ${exposedAddressesAnnotation}`;
  if (from.isBalanced(name))
    return "is itself a Gslb host and can resolve to other clusters; use the host name of this cluster's load balancer";
  const found = from.lookUp(name);
  if (found.state === "failed")
    return `cannot be resolved: ${found.verdict}; check EDGE_DNS_SERVERS, or annotate the Gslb with ${exposedAddressesAnnotation}`;
  const isEmpty = found.state === "known" && !hasTargets(found.targets);
  return from.mustResolve && isEmpty ? "has no A or AAAA records; add one, or use another host name" : found;
}
