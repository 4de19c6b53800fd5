import type { Authority, RecordSet } from "@meridian/dns";

type SetsChange = (sets: readonly RecordSet[], name: string) => readonly RecordSet[];

/** Applies `change` to every write to the zones that are added to the authority from now on. */
export function changingZones(change: SetsChange): (authority: Authority) => void {
  return (authority) => {
    const setZone = authority.setZone.bind(authority);
    authority.setZone = (zone) => {
      const [replace, prepare] = [zone.replace.bind(zone), zone.prepare.bind(zone)];
      const changed = (changes: Parameters<typeof prepare>[0]) =>
        new Map([...changes].map(([name, sets]) => [name, change(sets, name)]));
      zone.replace = (changes, step) => replace(changed(changes), step);
      zone.prepare = (changes) => prepare(changed(changes));
      setZone(zone);
    };
  };
}

/** Omits hosts that have no targets, as k8gb does. */
export const withoutEmptyHosts: SetsChange = (sets) => sets.filter(({ data }) => data.length > 0);

/** Ignores the client's location in geoip answers. */
export const withoutGeoPolicy: SetsChange = (sets) =>
  sets.map((set) => (set.policy?.kind === "geo" ? { ...set, policy: { kind: "fixed" } } : set));

/** Raises a weight of 0 to 1. */
export const withoutZeroWeights: SetsChange = (sets) =>
  sets.map((set) => {
    if (set.policy?.kind !== "weighted") return set;
    const groups = set.policy.groups.map((group) => ({ ...group, weight: Math.max(1, group.weight) }));
    return { ...set, policy: { kind: "weighted", groups } };
  });
