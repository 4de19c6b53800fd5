import type { Authority, RecordSet } from "@meridian/dns";

type SetsChange = (sets: readonly RecordSet[]) => readonly RecordSet[];

/** Changes the record sets of each name on their way into the zones that an authority gets from now on. */
export function changingZones(change: SetsChange): (authority: Authority) => void {
  return (authority) => {
    const setZone = authority.setZone.bind(authority);
    authority.setZone = (zone) => {
      const replace = zone.replace.bind(zone);
      zone.replace = (changes, step) =>
        replace(new Map([...changes].map(([name, sets]) => [name, change(sets)])), step);
      setZone(zone);
    };
  };
}

/** Leaves a host without targets out, as k8gb does. */
export const withoutEmptyHosts: SetsChange = (sets) => sets.filter(({ data }) => data.length > 0);

/** Forgets that answers go by the client's place. */
export const withoutPlaces: SetsChange = (sets) =>
  sets.map((set) => (set.policy?.kind === "geo" ? { ...set, policy: { kind: "fixed" } } : set));

/** Gives a cluster that has the weight 0 the weight 1. */
export const withoutZeroWeights: SetsChange = (sets) =>
  sets.map((set) => {
    if (set.policy?.kind !== "weighted") return set;
    const groups = set.policy.groups.map((group) => ({ ...group, weight: Math.max(1, group.weight) }));
    return { ...set, policy: { kind: "weighted", groups } };
  });
