import { hasTargets, type AddressFamily, type FamilyTargets } from "../names/address-family.ts";
import { canonicalName } from "../names/dns-name.ts";
import { tagsIn } from "../policy/failover-order.ts";
import { fallbackNameOf } from "../policy/when-all-down.ts";
import { localTargetsName } from "../protocol/local-targets-name.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { omitUndefined } from "../resources/omit-undefined.ts";
import {
  addressFilterLabel,
  fallbackNameLabel,
  internalLabel,
  onlyClustersLabel,
  partLabels,
  rotateLabel,
  withoutAddressLabels,
} from "./answer-labels.ts";
import { preferPrivate } from "./answer-limit.ts";
import type { GslbPolicy } from "./gslb-policy.ts";
import type { PeerView } from "./peer-view.ts";
import type { Decision } from "./decision.ts";
import type { SharedValues } from "./shared-values.ts";
import { answeredClusters, answeredTargets, decisionFor } from "./strategy.ts";
import { weightLabels } from "./weight-labels.ts";

/** A records come last: k8gb's CoreDNS plugin ignores the type and answers A queries from a name's last entry. */
const writtenFamilies: readonly AddressFamily[] = ["AAAA", "A"];
/** Marks a record whose targets are not healthy, with the all-down policy that supplied them. */
const allDownLabel = "all-down";

export function allDownModeOf({ labels }: DnsEndpointRecord): string | undefined {
  return labels?.[allDownLabel];
}

/**
 * Builds the records of a decided host in k8gb's order: `localtargets-<host>` if this cluster serves the host, then
 * `<host>`, with IPv6 before IPv4.
 *
 * Unlike in k8gb, a host without targets keeps an entry with an empty list, so that it gets NODATA instead of NXDOMAIN,
 * and a `localtargets-` name without targets is omitted. An IPv6-only name ends with an empty A entry, because k8gb's
 * plugin would otherwise build A records from its IPv6 addresses.
 */
export function decidedRecords(
  host: string,
  policy: GslbPolicy,
  outcome: {
    readonly published: FamilyTargets;
    readonly decision: Decision;
    readonly zone?: string;
    readonly labels?: Readonly<Record<string, string>>;
  },
): readonly DnsEndpointRecord[] {
  const { published, decision, zone, labels } = outcome;
  const [internal, external] = [decisionFor(decision, "internal"), decisionFor(decision, "external")];
  const { fallback } = internal;
  const answered = answeredTargets(external);
  const allDown = fallback ?? external.fallback;
  const weighted =
    fallback?.mode === "last-healthy" ? decision.targets : weightedClusters(internal, external);
  const record = (recordType: string, targets: readonly string[], own: object = {}): DnsEndpointRecord => ({
    dnsName: host,
    recordType,
    recordTTL: policy.ttlSeconds,
    targets,
    labels: {
      strategy: policy.strategyName,
      ...own,
      ...policyLabels(policy),
      ...labels,
      ...(allDown && { [allDownLabel]: allDown.mode }),
    },
  });
  const hasIpv6 = answered.AAAA.length > 0 || answeredTargets(internal).AAAA.length > 0;
  const answers =
    fallback?.name === undefined
      ? familiesToWrite(hasIpv6).map((family) =>
          record(family, answered[family], {
            ...weightLabels(policy.strategy.weight ?? {}, weighted, family),
            ...partLabels(decision, family),
          }),
        )
      : [record("CNAME", [fallback.name])];
  return inWrittenOrder([...localTargetsRecords({ host, zone }, policy.ttlSeconds, published), ...answers]);
}

/** The addresses that need a weight label. The internal decision has all of its clusters' addresses, unless it is truncated. */
function weightedClusters(internal: Decision, external: Decision): Decision["targets"] {
  const clusters = new Map([...external.targets, ...answeredClusters(internal)]);
  if (internal === external || !(internal.isTruncated || external.isTruncated)) return clusters;
  for (const [geoTag, targets] of answeredClusters(internal)) {
    const of = (family: AddressFamily): readonly string[] => [
      ...new Set([...(external.targets.get(geoTag)?.[family] ?? []), ...preferPrivate(targets[family])]),
    ];
    clusters.set(geoTag, { A: of("A"), AAAA: of("AAAA") });
  }
  return clusters;
}

function policyLabels({
  strategy,
  addressFilter,
  whenAllDown,
}: GslbPolicy): Readonly<Record<string, string>> {
  const hasGroup = strategy.order?.some((group) => tagsIn(group).length > 1) === true;
  return omitUndefined({
    [rotateLabel]: hasGroup ? "true" : undefined,
    [onlyClustersLabel]: strategy.onlyClusters?.join(),
    [addressFilterLabel]: addressFilter?.join(),
    [fallbackNameLabel]: fallbackNameOf(whenAllDown),
  });
}

/** Builds the `localtargets-` records through which peers learn this cluster's targets. Empty if it has none. */
export function localTargetsRecords(
  { host, zone }: { readonly host: string; readonly zone: string | undefined },
  ttlSeconds: number,
  published: FamilyTargets,
): readonly DnsEndpointRecord[] {
  if (!hasTargets(published)) return [];
  return familiesToWrite(published.AAAA.length > 0).map((family) => ({
    dnsName: localTargetsName(host, zone),
    recordType: family,
    recordTTL: ttlSeconds,
    targets: published[family],
  }));
}

function familiesToWrite(hasIpv6: boolean): readonly AddressFamily[] {
  return hasIpv6 ? writtenFamilies : ["A"];
}

/** Stably sorts one host's records by family, in the same order as `decidedRecords`. */
export function inWrittenOrder(records: readonly DnsEndpointRecord[]): readonly DnsEndpointRecord[] {
  const rankOf = ({ recordType }: DnsEndpointRecord): number =>
    writtenFamilies.findIndex((family) => family === recordType);
  return records.toSorted((a, b) => rankOf(a) - rankOf(b));
}

/** Returns equal records that share their targets and labels with those of other hosts. */
export function withSharedParts(
  records: readonly DnsEndpointRecord[],
  shared: SharedValues,
): readonly DnsEndpointRecord[] {
  return records.map((record) => {
    const copy = { ...record };
    copy.targets &&= shared.of(copy.targets);
    copy.labels &&= shared.of(copy.labels);
    return copy;
  });
}

/** One host's records in a stored DNSEndpoint. */
export interface StoredHost {
  /** Records of the host itself. */
  readonly answers: readonly DnsEndpointRecord[];
  /** The local targets that this cluster had published. */
  readonly published: readonly string[];
}

/** The operator writes up to two. A tenant can store any number, and each would get the health labels of all the others. */
const recordsPerNameMax = 4;

/**
 * Finds hosts' records in a stored DNSEndpoint. The records are read once, so that looking up each of many hosts costs
 * the same as looking up one.
 */
export function storedHosts(records: readonly DnsEndpointRecord[]): (host: string) => StoredHost {
  const byName = new Map<string, DnsEndpointRecord[]>();
  for (const record of records) {
    const name = canonicalName(record.dnsName ?? "");
    const named = byName.get(name);
    if (named === undefined) byName.set(name, [record]);
    else if (named.length < recordsPerNameMax) named.push(record);
  }
  return (host) => ({
    answers: byName.get(canonicalName(host)) ?? [],
    // The second name is the one used if the host is a zone apex.
    published: [localTargetsName(host), localTargetsName(host, host)]
      .flatMap((name) => byName.get(canonicalName(name)) ?? [])
      .flatMap((record) => record.targets ?? []),
  });
}

/**
 * Returns a host's stored answers without the local targets that are known to be down. They are served while no
 * decision can be made.
 *
 * @param alive this cluster's current targets; empty if it is unhealthy
 * @param unpublished its other addresses that may have been answered, although they were not published
 */
export function heldRecords(
  stored: StoredHost,
  alive: FamilyTargets,
  unpublished: readonly string[] = [],
): readonly DnsEndpointRecord[] {
  const living = new Set([...alive.A, ...alive.AAAA]);
  const dead = new Set([...stored.published, ...unpublished].filter((target) => !living.has(target)));
  return stored.answers.map((record) => withoutTargets(record, (target) => dead.has(target)));
}

/**
 * Removes the targets that neither this cluster nor any peer's latest answer lists. Removes nothing while a peer's
 * targets are unknown.
 */
export function withoutWithdrawnTargets(
  records: readonly DnsEndpointRecord[],
  by: { readonly published: FamilyTargets; readonly views: readonly PeerView[] },
): readonly DnsEndpointRecord[] {
  if (by.views.some(({ state, targets }) => state !== "empty" && targets.length === 0)) return records;
  const named = by.views.flatMap(({ targets }) => targets);
  const current = new Set([...by.published.A, ...by.published.AAAA, ...named]);
  return records.map((record) => withoutTargets(record, (target) => !current.has(target)));
}

export function withoutTargets(
  record: DnsEndpointRecord,
  shouldRemove: (target: string) => boolean,
): DnsEndpointRecord {
  const { labels } = record;
  const targets = record.targets ?? [];
  if (!targets.some(shouldRemove) && labels?.[internalLabel] === undefined) return record;
  return {
    ...record,
    targets: targets.filter((target) => !shouldRemove(target)),
    ...(labels && { labels: withoutAddressLabels(labels, shouldRemove) }),
  };
}

export function haveTargets(records: readonly DnsEndpointRecord[]): boolean {
  return records.some(
    (record) => (record.targets ?? []).length > 0 || Boolean(record.labels?.[internalLabel]),
  );
}
