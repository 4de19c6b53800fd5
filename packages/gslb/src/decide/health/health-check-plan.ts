import type { FamilyTargets } from "../../names/address-family.ts";
import { canonicalName } from "../../names/dns-name.ts";
import type { DnsEndpointRecord } from "../../resources/dns-endpoint.ts";
import { checkOfHost, type HealthCheck } from "./health-check-settings.ts";
import { checkFailures, type CheckVerdict } from "./health-check-state.ts";

/** One address of a host with its verdict. */
export interface CheckedAddress extends CheckVerdict {
  readonly address: string;
}

/** The active check of one host: what to probe, and the verdicts so far. */
export interface HostCheck {
  readonly settings: HealthCheck;
  readonly addresses: readonly CheckedAddress[];
}

/** Returns the current verdict on an address, or `undefined` if it may be checked but is not being probed yet. */
export type CheckVerdicts = (host: string, address: string) => CheckVerdict | undefined;

/** The prefix of the record labels `failing-<address>: <cause>`, which keep an address withdrawn across a restart. */
const labelPrefix = "failing-";

export function planCheck(
  check: HealthCheck,
  facts: {
    readonly host: string;
    readonly exposed: FamilyTargets;
    /** The host's previous address records. */
    readonly stored: readonly DnsEndpointRecord[];
    readonly verdicts: CheckVerdicts | undefined;
  },
): HostCheck {
  const { host, exposed, verdicts = (): CheckVerdict => ({ state: "disabled" }) } = facts;
  const stored = storedFailures(facts.stored);
  const addresses = [...exposed.A, ...exposed.AAAA].map((address): CheckedAddress => ({
    address,
    ...(verdicts(host, address) ?? stored.get(address) ?? { state: "unknown" }),
  }));
  return { settings: checkOfHost(check, host), addresses };
}

export function failingAddresses(check: HostCheck | undefined): readonly CheckedAddress[] {
  return check?.addresses.filter(({ state }) => state === "failing") ?? [];
}

export function withoutFailing(targets: FamilyTargets, check: HostCheck | undefined): FamilyTargets {
  const failing = new Set(failingAddresses(check).map(({ address }) => address));
  if (failing.size === 0) return targets;
  const isUsable = (address: string): boolean => !failing.has(address);
  return { A: targets.A.filter(isUsable), AAAA: targets.AAAA.filter(isUsable) };
}

/** Reads the failing addresses from a host's stored records. */
export function storedFailures(records: readonly DnsEndpointRecord[]): ReadonlyMap<string, CheckVerdict> {
  const failures = new Map<string, CheckVerdict>();
  for (const [label, value] of records.flatMap(({ labels }) => Object.entries(labels ?? {}))) {
    if (!label.startsWith(labelPrefix)) continue;
    const cause = checkFailures.find((each) => each === value) ?? "no response";
    failures.set(label.slice(labelPrefix.length), { state: "failing", cause });
  }
  return failures;
}

/** Stores the failing addresses in the labels of a host's own records, in place of those stored before. */
export function withFailureLabels(
  records: readonly DnsEndpointRecord[],
  { host, check }: { readonly host: string; readonly check?: HostCheck },
): readonly DnsEndpointRecord[] {
  const current = failingAddresses(check).map(
    ({ address, cause = "" }) => [`${labelPrefix}${address}`, cause] as const,
  );
  if (current.length === 0 && storedFailures(records).size === 0) return records;
  return records.map((record) => {
    if (canonicalName(record.dnsName ?? "") !== canonicalName(host)) return record;
    const others = Object.entries(record.labels ?? {}).filter(([label]) => !label.startsWith(labelPrefix));
    return { ...record, labels: Object.fromEntries([...others, ...current]) };
  });
}
