import type { ClusterProcess } from "./cluster-process.ts";
import type { DynamicParent } from "./dynamic-parent.ts";

interface Endpoint {
  readonly dnsName: string;
  readonly recordType: string;
  readonly recordTTL: number;
  readonly targets: readonly string[];
}

interface EndpointList {
  readonly items: readonly { readonly spec: { readonly endpoints?: readonly Endpoint[] } }[];
}

/**
 * Models one external-dns per cluster with `--policy=sync`. Each writes its cluster's DNSEndpoints to the parent zone,
 * skips records that another cluster owns, and deletes its own records that are no longer wanted. It syncs only when
 * `round` is called, so tests control when the parent changes.
 */
export class DelegationWriter {
  readonly #parent: DynamicParent;
  readonly #key: string;
  /** The owning cluster and the last written content, by name and type. */
  readonly #owners = new Map<string, { readonly owner: string; readonly text: string }>();

  constructor(parent: DynamicParent, key: string) {
    this.#parent = parent;
    this.#key = key;
  }

  /** Syncs each cluster once, in order. */
  async round(clusters: Iterable<ClusterProcess>): Promise<void> {
    for (const cluster of clusters) {
      const wanted = await this.#wanted(cluster);
      const lines: string[] = [];
      for (const [key, { owner }] of this.#owners) {
        if (owner !== cluster.name || wanted.has(key)) continue;
        this.#owners.delete(key);
        lines.push(`update delete ${key}`);
      }
      for (const [key, endpoint] of wanted) {
        const text = JSON.stringify(endpoint);
        const present = this.#owners.get(key);
        if (present !== undefined && (present.owner !== cluster.name || present.text === text)) continue;
        this.#owners.set(key, { owner: cluster.name, text });
        lines.push(`update delete ${key}`);
        for (const target of endpoint.targets) {
          const data = endpoint.recordType === "NS" ? `${target}.` : target;
          lines.push(`update add ${endpoint.dnsName}. ${endpoint.recordTTL} ${endpoint.recordType} ${data}`);
        }
      }
      if (lines.length === 0) continue;
      const { code, stderr } = await this.#parent.update(this.#key, lines);
      if (code !== 0) throw new Error(`nsupdate: ${stderr}`);
    }
  }

  async #wanted(cluster: ClusterProcess): Promise<ReadonlyMap<string, Endpoint>> {
    const { items } = await cluster.get<EndpointList>(
      ...["dnsendpoints.externaldns.k8s.io", "-A", "-l", "k8gb.io/dnstype=extdns"],
    );
    const endpoints = items.flatMap(({ spec }) => spec.endpoints ?? []);
    return new Map(endpoints.map((endpoint) => [`${endpoint.dnsName}. ${endpoint.recordType}`, endpoint]));
  }
}
