import type { Json } from "@meridian/kube";

/** A host `<name>.cloud.example.com`, with the same policy in every cluster. */
export interface Host {
  readonly name: string;
  readonly strategy: Readonly<Record<string, Json>>;
  readonly annotations?: Readonly<Record<string, string>>;
}

/** The playground's clusters, in the order in which it starts them. */
export const clusterNames: readonly string[] = ["eu", "us", "za", "ap"];

/** Each cluster has one documentation address of each family (RFC 5737, RFC 3849). */
export function addressesOf(cluster: string): readonly [v4: string, v6: string] {
  const number = clusterNames.indexOf(cluster) + 1;
  return [`192.0.2.${number}`, `2001:db8::${number}`];
}

/** The cluster that has the address, or else the address itself. */
export function ownerOf(address: string): string {
  return clusterNames.find((cluster) => addressesOf(cluster).includes(address)) ?? address;
}

export function roundRobin(name: string, annotations: Host["annotations"] = {}): Host {
  return { name, strategy: { type: "roundRobin" }, annotations };
}

/** The primary is eu. */
export function failover(name: string, annotations: Host["annotations"] = {}): Host {
  return { name, strategy: { type: "failover", primaryGeoTag: "eu" }, annotations };
}

/** Fails over in the order eu, za, us, ap, and has a failback delay. */
export function ordered(name: string, clusters: number, delay: string): Host {
  const order = ["eu", "za", "us", "ap"].filter((cluster) => clusterNames.indexOf(cluster) < clusters);
  return failover(name, { "meridian/failover-order": order.join(), "meridian/failback-delay": delay });
}
