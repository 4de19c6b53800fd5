import type { UpdateChange, UpdatePrerequisite } from "@meridian/dns";
import { addressFamilies, splitFamilies, type AddressFamily } from "../../../names/address-family.ts";
import type { DelegatedZone } from "../delegation-provider.ts";

/** A record set in the parent zone. Names in `data` are canonical. */
export interface ParentSet {
  readonly data: readonly string[];
  /** In seconds; 0 for an empty set. */
  readonly ttl: number;
}

/** A delegation's records in the parent zone. A set is `undefined` if the server does not reveal it. */
export interface ParentRecords {
  /** The names of the servers that the zone is delegated to. */
  readonly NS?: ParentSet | undefined;
  /** This cluster's glue. */
  readonly A?: ParentSet | undefined;
  readonly AAAA?: ParentSet | undefined;
}

/** One atomic UPDATE message. */
export interface ParentUpdate {
  readonly prerequisites: readonly UpdatePrerequisite[];
  readonly changes: readonly UpdateChange[];
}

/**
 * The update that makes the parent delegate to this cluster, or `undefined` if none is needed. Other clusters' records
 * are never removed. Only the alphabetically first name server sets the shared NS TTL, so that clusters with different
 * settings do not keep overwriting it.
 */
export function ensureUpdate(zone: DelegatedZone, present: ParentRecords): ParentUpdate | undefined {
  const { loadBalancedZone: child, ownNameServer: own } = zone;
  const glue = addressFamilies.flatMap((family) => glueChanges(zone, family, present[family]));
  const servers = (zone.isDrained === true ? drainChanges : serverChanges)(zone, present.NS);
  const changes = [...glue, ...servers.changes];
  if (changes.length === 0) return undefined;
  return {
    // Servers silently ignore records added next to a CNAME (RFC 2136 §3.4.2.2).
    prerequisites: [
      { kind: "setAbsent", name: own, type: "CNAME" },
      { kind: "setAbsent", name: child, type: "CNAME" },
      ...servers.prerequisites,
    ],
    changes,
  };
}

/** The update that removes this cluster, or `undefined` if none is needed. Glue that another zone shares is kept. */
export function withdrawUpdate(zone: DelegatedZone, present: ParentRecords): ParentUpdate | undefined {
  const { loadBalancedZone: child, ownNameServer: own } = zone;
  const changes: UpdateChange[] = [];
  if (present.NS === undefined || present.NS.data.includes(own))
    changes.push({ kind: "deleteRecord", name: child, type: "NS", data: `${own}.` });
  for (const family of zone.isNameServerShared === true ? [] : addressFamilies)
    if (present[family] === undefined || present[family].data.length > 0)
      changes.push({ kind: "deleteSet", name: own, type: family });
  return changes.length === 0 ? undefined : { prerequisites: [], changes };
}

/** This cluster owns the whole glue set. It is replaced in one message, so it is never missing. */
function glueChanges(
  { ownNameServer, ownAddresses, unknownFamily, ttlSeconds }: DelegatedZone,
  family: AddressFamily,
  present: ParentSet | undefined,
): readonly UpdateChange[] {
  const kept = family === unknownFamily ? (present?.data ?? []) : [];
  const wanted = splitFamilies([...ownAddresses[family], ...kept]).targets[family];
  const isRight =
    present !== undefined &&
    present.data.toSorted().join() === wanted.toSorted().join() &&
    (wanted.length === 0 || present.ttl === ttlSeconds);
  if (isRight) return [];
  const added = wanted.map(
    (data) => ({ kind: "add", name: ownNameServer, type: family, ttl: ttlSeconds, data }) as const,
  );
  // Delete nothing if both this cluster's addresses and the parent's records are unknown for the family.
  if (family === unknownFamily && present === undefined) return added;
  return [{ kind: "deleteSet", name: ownNameServer, type: family }, ...added];
}

/** Removes this cluster's NS record. The prerequisite keeps clusters that do so at once from emptying the set. */
function drainChanges(zone: DelegatedZone, present: ParentSet | undefined): ParentUpdate {
  const { loadBalancedZone: name, ownNameServer: own } = zone;
  const changes = [{ kind: "deleteRecord", name, type: "NS", data: `${own}.` }] as const;
  if (present === undefined) return { prerequisites: [], changes };
  // An empty set is left alone too, because `NameServerTracker` decides which drained cluster restores its record.
  if (!present.data.includes(own)) return { prerequisites: [], changes: [] };
  if (present.data.length === 1) return serverChanges(zone, present);
  const data = present.data.map((server) => `${server}.`);
  return { prerequisites: [{ kind: "setEquals", name, type: "NS", data }], changes };
}

function serverChanges(zone: DelegatedZone, present: ParentSet | undefined): ParentUpdate {
  const { loadBalancedZone: child, ownNameServer: own } = zone;
  const add = (name: string, ttl: number): UpdateChange => ({
    kind: "add",
    name: child,
    type: "NS",
    ttl,
    data: `${name}.`,
  });
  if (present === undefined || present.data.length === 0)
    return { prerequisites: [], changes: [add(own, zone.ttlSeconds)] };
  if (!present.data.includes(own)) return { prerequisites: [], changes: [add(own, present.ttl)] };
  const ownsTtl = present.data.toSorted()[0] === own;
  if (!ownsTtl || present.ttl === zone.ttlSeconds) return { prerequisites: [], changes: [] };
  return {
    // Re-adding the records must not restore a server that has been removed since the read.
    prerequisites: [
      { kind: "setEquals", name: child, type: "NS", data: present.data.map((name) => `${name}.`) },
    ],
    changes: present.data.map((name) => add(name, zone.ttlSeconds)),
  };
}
