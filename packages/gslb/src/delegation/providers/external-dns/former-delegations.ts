import type { KubeClient } from "@meridian/controller";
import { deepEqual } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { canonicalName } from "../../../names/dns-name.ts";
import type { AddressLookupState } from "../../../references/addresses/exposed-addresses.ts";
import type { DnsEndpoint } from "../../../resources/dns-endpoint.ts";
import { dnsEndpointType } from "../../../resources/resource-types.ts";
import { isStaleWrite } from "../../../status/api-errors.ts";
import {
  delegatedZoneOf,
  leftDelegationAnnotation,
  withDelegation,
  withoutNameServer,
} from "./delegation-endpoint.ts";

export interface FormerDelegationsOptions {
  readonly client: Pick<KubeClient, "update" | "delete">;
  readonly endpoints: () => readonly DnsEndpoint[];
  /** Whether a zone is delegated by this cluster again. */
  readonly isServed: (zone: string) => boolean;
  readonly lookUp: (name: string, signal: AbortSignal) => Promise<AddressLookupState>;
  readonly periodMs: number;
}

/**
 * Prunes the NS sets that this cluster's external-dns may still own for zones that the cluster has left. A name server
 * without an address is removed, and the DNSEndpoint is deleted with the last one.
 */
export class FormerDelegations {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: FormerDelegationsOptions;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: FormerDelegationsOptions) {
    this.#runtime = runtime;
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      await this.#runtime.clock.sleep(this.#options.periodMs, signal).catch(() => {});
      if (!signal.aborted) await this.round(signal);
    }
  }

  /** Prunes each such delegation once. */
  async round(signal: AbortSignal): Promise<void> {
    for (const endpoint of this.#options.endpoints()) {
      const zone = delegatedZoneOf(endpoint);
      const parent = endpoint.metadata.annotations?.[leftDelegationAnnotation];
      if (parent === undefined || (zone !== undefined && this.#options.isServed(zone))) continue;
      try {
        await this.#prune(endpoint, parent, signal);
      } catch (error) {
        if (signal.aborted) return;
        if (!isStaleWrite(error))
          this.#runtime.log.warn(
            "failed to update the NS records of a zone that this cluster has left; retrying",
            { endpoint: endpoint.metadata.name, error },
          );
      }
    }
  }

  async #prune(endpoint: DnsEndpoint, parent: string, signal: AbortSignal): Promise<void> {
    const { client, lookUp } = this.#options;
    const present = endpoint.spec?.endpoints ?? [];
    const servers = new Set(
      present
        .flatMap(({ recordType, targets }) => (recordType === "NS" ? (targets ?? []) : []))
        .map(canonicalName),
    );
    let records = present;
    for (const server of servers) {
      const found = await lookUp(server, signal);
      const isGone = found.state === "known" && found.targets.A.length + found.targets.AAAA.length === 0;
      if (isGone) records = withoutNameServer(records, server);
    }
    const { name = "", namespace = "" } = endpoint.metadata;
    if (records.length === 0) await client.delete(dnsEndpointType, { namespace, name }, { signal });
    else {
      const next = withDelegation(endpoint, records, parent);
      if (!deepEqual(next, endpoint)) await client.update<DnsEndpoint>(dnsEndpointType, next, { signal });
    }
  }
}
