/* Counts the addresses of a Gslb, and limits those of one that exceeds the budget. */

import { inOrderOfPreference, type AddressTest } from "../decide/address-preference.ts";
import type { ExposedOutcome } from "../decide/gslb-snapshot.ts";
import { isPrivateAddress, type FamilyTargets } from "../names/address-family.ts";
import { canonicalName } from "../names/dns-name.ts";
import { includedAddresses, type AddressCounts } from "../resources/record-cost.ts";

export interface KnownAddresses extends AddressCounts {
  /** The distinct address sets of the hosts, if they do not all have the same. */
  readonly sets?: readonly FamilyTargets[];
}

export function addressCountsOf({ targets, hosts }: ExposedOutcome): AddressCounts {
  let ipv6 = targets?.AAAA.length ?? 0;
  let all = (targets?.A.length ?? 0) + ipv6;
  for (const own of hosts?.values() ?? []) {
    const counts = addressCountsOf(own);
    [all, ipv6] = [Math.max(all, counts.all), Math.max(ipv6, counts.ipv6)];
  }
  return { all, ipv6 };
}

/** The most addresses that one host is served with. A status lists those of all hosts together. */
export function heldPerHost(inStatus: readonly string[], { sets }: KnownAddresses): number {
  if (sets === undefined) return inStatus.length;
  const held = new Set(inStatus);
  const countOf = ({ A, AAAA }: FamilyTargets): number =>
    [...A, ...AAAA].filter((address) => held.has(address)).length;
  return sets.reduce((most, set) => Math.max(most, countOf(set)), 0);
}

interface AddressLimit {
  readonly hosts: ReadonlySet<string>;
  /** The addresses that are already served. */
  readonly preferred: readonly string[];
  readonly isUsable: AddressTest;
  readonly count: number;
}

/** Leaves only the given hosts, with `count` addresses each. */
export function withAddresses(exposed: ExposedOutcome, limit: AddressLimit): ExposedOutcome {
  const { targets, hosts } = exposed;
  // The hosts of one Gateway share their addresses.
  const limited = new Map<ExposedOutcome, ExposedOutcome>();
  const byHost = [...(hosts ?? [])]
    .filter(([host]) => limit.hosts.has(canonicalName(host)))
    .map(([host, own]) => [host, limited.getOrInsertComputed(own, () => withAddresses(own, limit))] as const);
  return {
    ...exposed,
    ...(targets && { targets: keptAddresses(targets, limit) }),
    ...(hosts && { hosts: new Map(byHost) }),
  };
}

function keptAddresses(
  { A, AAAA }: FamilyTargets,
  { preferred, isUsable, count }: AddressLimit,
): FamilyTargets {
  if (A.length + AAAA.length <= count) return { A, AAAA };
  const served = new Set(preferred);
  const servedFirst = (addresses: readonly string[]): readonly string[] => [
    ...new Set([...addresses.filter((address) => served.has(address)), ...addresses]),
  ];
  const usable = [A, AAAA].map((family) =>
    inOrderOfPreference(servedFirst(family.filter(isUsable)), isUsable),
  );
  const ranked = new Set([
    ...usable.flatMap(essentialAddresses),
    ...usable.flat().filter((address) => served.has(address)),
    // The cost of a host includes this many of each family. Further IPv6 addresses cost more than IPv4 ones.
    ...Array.from({ length: includedAddresses }, (_, at) =>
      usable.flatMap((family) => family[at] ?? []),
    ).flat(),
    ...usable.flat(),
    ...servedFirst([...A, ...AAAA]),
  ]);
  const kept = new Set([...ranked].slice(0, count));
  const isKept = (address: string): boolean => kept.has(address);
  return { A: A.filter(isKept), AAAA: AAAA.filter(isKept) };
}

/** The first public and the first private address, without which some clients would get no answer. */
function essentialAddresses(family: readonly string[]): readonly string[] {
  return [family.find((address) => !isPrivateAddress(address)), family.find(isPrivateAddress)].filter(
    (address) => address !== undefined,
  );
}
