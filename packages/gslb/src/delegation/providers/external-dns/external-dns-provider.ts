import { absentIfNotFound, createOrUpdate, type KubeClient, type Lister } from "@meridian/controller";
import { deepEqual } from "@meridian/kube";
import { canonicalName } from "../../../names/dns-name.ts";
import { hashedZoneObjectName, zoneObjectName } from "../../../names/zone-names.ts";
import type { DnsEndpoint } from "../../../resources/dns-endpoint.ts";
import { dnsEndpointType } from "../../../resources/resource-types.ts";
import type { DelegatedZone, DelegationProvider } from "../delegation-provider.ts";
import {
  delegatedZoneOf,
  delegationLabels,
  delegationRecords,
  withDelegation,
  withoutNameServer,
} from "./delegation-endpoint.ts";

export interface ExternalDnsProviderOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "update" | "delete">;
  /** The DNSEndpoint informer cache. It may be stale; a write that conflicts reads the object again. */
  readonly endpoints: Pick<Lister<DnsEndpoint>, "get">;
  readonly namespace: string;
}

/**
 * Delegates through external-dns. Each zone gets a DNSEndpoint `k8gb-ns-extdns-<zone>` with the NS set and this
 * cluster's glue.
 *
 * external-dns allows one owner per name, so the first cluster to write the NS set owns it and lists the clusters that
 * it knows. Every cluster adds its own glue.
 */
export class ExternalDnsProvider implements DelegationProvider {
  readonly name: string = "external-dns";
  readonly #options: ExternalDnsProviderOptions;
  /** The zone that owns each object name, because the cache may not show a newly created object yet. */
  readonly #zones = new Map<string, string>();

  constructor(options: ExternalDnsProviderOptions) {
    this.#options = options;
  }

  async ensure(zone: DelegatedZone, signal: AbortSignal): Promise<void> {
    const { client, namespace } = this.#options;
    const { name, stored } = this.#find(zone.loadBalancedZone);
    this.#zones.set(name, canonicalName(zone.loadBalancedZone));
    await createOrUpdate<DnsEndpoint>(client, dnsEndpointType, {
      desired: {
        apiVersion: `${dnsEndpointType.group}/${dnsEndpointType.version}`,
        kind: dnsEndpointType.kind,
        metadata: { name, namespace, labels: delegationLabels },
        spec: { endpoints: delegationRecords(zone, []) },
      },
      mutate: (current) => withDelegation(current, delegationRecords(zone, current.spec?.endpoints ?? [])),
      current: stored,
      signal,
    });
  }

  /**
   * Removes this cluster's records. If other clusters remain, their NS set is kept and annotated, because this
   * cluster's external-dns may own it and would delete it for all. `FormerDelegations` deletes it after the last has
   * gone.
   */
  async withdraw(zone: DelegatedZone, signal: AbortSignal): Promise<"withdrawn"> {
    const { client, namespace } = this.#options;
    const { name } = this.#find(zone.loadBalancedZone);
    const stored = await absentIfNotFound(
      client.get<DnsEndpoint>(dnsEndpointType, { namespace, name }, { signal }),
    );
    if (stored === undefined) return "withdrawn";
    const present = stored.spec?.endpoints ?? [];
    const records = zone.isLast ? [] : withoutNameServer(present, zone.ownNameServer);
    this.#zones.delete(name);
    if (records.length === 0) {
      await absentIfNotFound(client.delete(dnsEndpointType, { namespace, name }, { signal }));
      return "withdrawn";
    }
    const next = withDelegation(stored, records, canonicalName(zone.parentZone));
    if (!deepEqual(next, stored)) await client.update<DnsEndpoint>(dnsEndpointType, next, { signal });
    return "withdrawn";
  }

  /** Finds a zone's DNSEndpoint. It has k8gb's name, or a hashed one if that collides with another zone's. */
  #find(zone: string): { readonly name: string; readonly stored: DnsEndpoint | undefined } {
    const { endpoints, namespace } = this.#options;
    const read = (name: string): DnsEndpoint | undefined => endpoints.get(`${namespace}/${name}`);
    const plain = `k8gb-ns-extdns-${zoneObjectName(zone)}`;
    const hashed = `k8gb-ns-extdns-${hashedZoneObjectName(zone)}`;
    const [atPlain, atHashed] = [read(plain), read(hashed)];
    const holder = this.#zones.get(plain) ?? (atPlain === undefined ? undefined : delegatedZoneOf(atPlain));
    const isTaken = holder !== undefined && holder !== canonicalName(zone);
    // Keep a hashed name once it is in use, because a rename would briefly remove the records.
    return isTaken || atHashed !== undefined
      ? { name: hashed, stored: atHashed }
      : { name: plain, stored: atPlain };
  }
}
