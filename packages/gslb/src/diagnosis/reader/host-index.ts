import type { GslbFault, LocalHost } from "../local-hosts.ts";

/** One cluster's hosts, updated one Gslb or DNSEndpoint at a time. Keys are `namespace/name`. */
export class HostIndex {
  /** The hosts of each key, and each host's entries by key. Several Gslbs can name a host. */
  readonly #byKey = new Map<string, readonly string[]>();
  readonly #byHost = new Map<string, Map<string, LocalHost>>();
  readonly #faults = new Map<string, readonly GslbFault[]>();

  keys(): Iterable<string> {
    return new Set([...this.#byKey.keys(), ...this.#faults.keys()]);
  }

  hosts(): Iterable<string> {
    return this.#byHost.keys();
  }

  /** The geo tag in the published decisions, if there are any. */
  decidingGeoTag(): string | undefined {
    for (const entries of this.#byHost.values())
      for (const { record } of entries.values()) if (record !== undefined) return record.geoTag;
    return undefined;
  }

  get hasHosts(): boolean {
    return this.#byHost.size > 0;
  }

  hasHostsFor(key: string): boolean {
    return this.#byKey.has(key);
  }

  faults(): readonly GslbFault[] {
    return [...this.#faults.values()].flat();
  }

  /** The entry whose records are served. */
  get(host: string): LocalHost | undefined {
    let best: LocalHost | undefined;
    for (const entry of this.#byHost.get(host)?.values() ?? [])
      if (best === undefined || rankOf(entry) > rankOf(best)) best = entry;
    return best;
  }

  /** Replaces what a key contributes. @returns the hosts that may have changed */
  set(
    key: string,
    { hosts, faults }: { readonly hosts: readonly LocalHost[]; readonly faults: readonly GslbFault[] },
  ): readonly string[] {
    const names = new Set(hosts.map(({ host }) => host));
    const changed = (this.#byKey.get(key) ?? []).filter((host) => !names.has(host));
    for (const host of changed) {
      const entries = this.#byHost.get(host)!;
      entries.delete(key);
      if (entries.size === 0) this.#byHost.delete(host);
    }
    for (const entry of hosts) {
      const entries = this.#byHost.get(entry.host) ?? new Map<string, LocalHost>();
      changed.push(entry.host);
      this.#byHost.set(entry.host, entries.set(key, entry));
    }
    if (names.size > 0) this.#byKey.set(key, [...names]);
    else this.#byKey.delete(key);
    if (faults.length > 0) this.#faults.set(key, faults);
    else this.#faults.delete(key);
    return changed;
  }
}

function rankOf({ answer, record, gslb }: LocalHost): number {
  const isServed = answer !== undefined && record?.local?.refusal === undefined;
  return 4 * Number(isServed) + 2 * Number(gslb !== undefined) + Number(record !== undefined);
}
