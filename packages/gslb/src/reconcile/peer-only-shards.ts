import { absentIfNotFound, withDesired, type KubeClient, type Lister } from "@meridian/controller";
import { deepEqual, objectKey, parseObjectKey } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import type { DecisionRecord } from "../decide/decision-record.ts";
import type { PublishedPolicy } from "../policy/published-policy.ts";
import { canonicalName } from "../names/dns-name.ts";
import type { IndexedEndpoint } from "../publish/indexed-endpoint.ts";
import { isPeerOnlyEndpoint, type DnsEndpoint, type DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { dnsEndpointType } from "../resources/resource-types.ts";
import { withDecisions } from "../status/decision-annotation.ts";
import { EndpointClient } from "../status/endpoint-client.ts";
import { textHash } from "../text/text-hash.ts";
import { peerOnlyEndpoint, storedPeerOnlyHosts } from "./peer-only-endpoint.ts";

export interface PeerOnlyShardsOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "update" | "delete">;
  readonly namespace: string;
  readonly endpoints: Pick<Lister<DnsEndpoint>, "get" | "list">;
}

export interface PeerOnlyHost {
  readonly zone: string;
  /** The DNSEndpoint that stores it. */
  readonly key: string;
  readonly policy: PublishedPolicy | undefined;
  records: readonly DnsEndpointRecord[];
  decision?: DecisionRecord;
}

export type StoredShard = ReturnType<typeof storedPeerOnlyHosts> & { readonly key: string };

const namePrefix = "meridian-fleet-";
/** Later than any real creation time, so that every other object wins a conflict over a name. */
const youngest = "9999-12-31T23:59:59Z";
/** DNSEndpoints per zone, until one is full. Sharding keeps each write small. */
const shards = 16;
/** A DNSEndpoint must fit in etcd's 1.5 MiB, and a weighted host with 57 addresses takes 4 KiB. */
const hostsPerShardMax = 200;

/** Assigns peer-only hosts to DNSEndpoints, and writes those. A key is a DNSEndpoint's `namespace/name`. */
export class PeerOnlyShards {
  readonly #options: PeerOnlyShardsOptions;
  readonly #client: EndpointClient;
  readonly #hosts: ReadonlyMap<string, PeerOnlyHost>;
  readonly #shards = new Map<string, Set<string>>();

  constructor(
    runtime: Pick<Runtime, "clock" | "log">,
    options: PeerOnlyShardsOptions,
    hosts: ReadonlyMap<string, PeerOnlyHost>,
  ) {
    this.#options = options;
    this.#client = new EndpointClient(options.client, runtime);
    this.#hosts = hosts;
  }

  keys(): Iterable<string> {
    return this.#shards.keys();
  }

  has(key: string): boolean {
    return this.#shards.has(key);
  }

  /** Whether the key may name a peer-only DNSEndpoint, including a deleted one or one in another namespace. */
  mayBeShard(key: string): boolean {
    if (this.has(key)) return true;
    const { namespace, name } = parseObjectKey(key);
    // This saves decoding the tenants' DNSEndpoints.
    if (namespace !== this.#options.namespace && !name.startsWith(namePrefix)) return false;
    const object = this.#options.endpoints.get(key);
    return object === undefined || isPeerOnlyEndpoint(object);
  }

  hostsOf(key: string): Iterable<string> {
    return this.#shards.get(key) ?? [];
  }

  stored(): readonly StoredShard[] {
    const objects = this.#options.endpoints.list(this.#options.namespace).filter(isPeerOnlyEndpoint);
    return objects.map((object) => ({ key: objectKey(object.metadata), ...storedPeerOnlyHosts(object) }));
  }

  storedShard(key: string): StoredShard | undefined {
    const object = this.#storedObject(key);
    return object && { key, ...storedPeerOnlyHosts(object) };
  }

  storedHostsOf(key: string): readonly string[] {
    const records = this.#storedObject(key)?.spec?.endpoints;
    return [...new Set(records?.map(({ dnsName = "" }) => canonicalName(dnsName)))];
  }

  add(key: string, host: string): void {
    this.#shards.set(key, (this.#shards.get(key) ?? new Set<string>()).add(host));
  }

  remove(key: string, host: string): void {
    this.#shards.get(key)?.delete(host);
  }

  /** A host stays where it is stored, so that a restart rewrites nothing. A full shard overflows into further ones. */
  choose(zone: string, host: string, storedKey: string | undefined): string {
    const prefix = `${this.#options.namespace}/${namePrefix}${textHash(zone).toString(16)}-`;
    const hasRoom = (key: string): boolean => (this.#shards.get(key)?.size ?? 0) < hostsPerShardMax;
    if (storedKey?.startsWith(prefix) === true && hasRoom(storedKey)) return storedKey;
    let index = firstShardOf(host);
    while (!hasRoom(`${prefix}${index}`)) index += shards;
    return `${prefix}${index}`;
  }

  /** The planned records of a peer-only DNSEndpoint, stored or not. `undefined` if there are none. */
  read(key: string): IndexedEndpoint | undefined {
    const { endpoints } = this.#options;
    const records = this.#recordsOf(key);
    if (records.length === 0) return undefined;
    const desired = (): DnsEndpoint => this.#desired(key, records);
    return {
      source: { key, since: youngest, isOwn: false, isPeerOnly: true, records },
      // Only events need it, and decoding it costs as much as indexing the records.
      get object() {
        return endpoints.get(key) ?? desired();
      },
    };
  }

  isUpToDate(key: string): boolean {
    const stored = this.#options.endpoints.get(key);
    const records = this.#recordsOf(key);
    if (stored === undefined) return records.length === 0;
    return (
      isPeerOnlyEndpoint(stored) &&
      deepEqual(stored.spec?.endpoints ?? [], records) &&
      withDecisions(stored, this.#decisionsOf(key)) === stored
    );
  }

  async write(key: string, signal: AbortSignal): Promise<void> {
    const records = this.#recordsOf(key);
    if (records.length === 0) {
      this.#shards.delete(key);
      this.#client.forget(key);
      await absentIfNotFound(this.#options.client.delete(dnsEndpointType, parseObjectKey(key), { signal }));
      return;
    }
    const desired = this.#desired(key, records);
    await this.#client.write({
      desired,
      mutate: (current) => withDesired(current, desired),
      current: this.#options.endpoints.get(key),
      decisions: this.#decisionsOf(key),
      signal,
    });
  }

  /** `undefined` outside the operator's namespace, where anyone could have written the label. */
  #storedObject(key: string): DnsEndpoint | undefined {
    const object = this.#options.endpoints.get(key);
    return object?.metadata.namespace === this.#options.namespace && isPeerOnlyEndpoint(object)
      ? object
      : undefined;
  }

  #decisionsOf(key: string): readonly DecisionRecord[] {
    return [...this.hostsOf(key)].sort().flatMap((host) => this.#hosts.get(host)?.decision ?? []);
  }

  #recordsOf(key: string): readonly DnsEndpointRecord[] {
    return [...this.hostsOf(key)].sort().flatMap((host) => this.#hosts.get(host)?.records ?? []);
  }

  #desired(key: string, records: readonly DnsEndpointRecord[]): DnsEndpoint {
    const [host = ""] = this.hostsOf(key);
    return peerOnlyEndpoint(parseObjectKey(key), this.#hosts.get(host)?.zone ?? "", records);
  }
}

/** The shard that a new host is stored in, unless it is full. */
export function firstShardOf(host: string): number {
  return textHash(host) % shards;
}
