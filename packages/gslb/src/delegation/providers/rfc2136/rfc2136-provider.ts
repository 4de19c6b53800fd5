import { findPrimary, updateZone, type DnsClient, type TsigKey, type UpdateVerdict } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import type { ServerAddress } from "../../../config/environment-reader.ts";
import { familyOf, hasTargets } from "../../../names/address-family.ts";
import { canonicalName } from "../../../names/dns-name.ts";
import type { ZonePair } from "../../../names/zone-names.ts";
import { lookUpAddresses } from "../../../references/addresses/address-cache.ts";
import type { DelegatedZone, DelegationProvider } from "../delegation-provider.ts";
import { delegationSet, parentRecords, type ParentQuery } from "./parent-records.ts";
import { ensureUpdate, withdrawUpdate, type ParentRecords, type ParentUpdate } from "./parent-update.ts";
import type { UpdateKeys } from "./update-keys.ts";

export interface Rfc2136ProviderOptions {
  readonly dnsClient: DnsClient;
  /** The parent zones' primaries. If empty, the primary is taken from the parent's SOA. */
  readonly servers: readonly ServerAddress[];
  /** The resolvers or parent servers used to look up SOA records and server names. */
  readonly edgeServers: () => readonly Endpoint[];
  readonly keys: Pick<UpdateKeys, "keyFor">;
}

/** The timeout of each query and update, allowing for the server's disk write. */
const deadlineMs = 5_000;
/** Limit on attempts when other clusters update the same delegation concurrently. */
const maxAttempts = 4;
const primaryPort = 53;

/**
 * Writes delegations with TSIG-signed dynamic updates. Each cluster adds and removes only its own NS record and glue,
 * so clusters join and leave without coordination. The records of a dead cluster must be removed manually.
 */
export class Rfc2136Provider implements DelegationProvider {
  readonly name: string = "RFC 2136";
  readonly #options: Rfc2136ProviderOptions;

  constructor(options: Rfc2136ProviderOptions) {
    this.#options = options;
  }

  async ensure(zone: DelegatedZone, signal: AbortSignal): Promise<void> {
    // An NS record without glue would be a lame delegation. While the addresses are unknown, keep the existing records.
    if (!hasTargets(zone.ownAddresses)) return;
    await this.#change(zone, ensureUpdate, signal);
  }

  async withdraw(zone: DelegatedZone, signal: AbortSignal): Promise<"withdrawn" | "waiting"> {
    await this.#change(zone, withdrawUpdate, signal);
    return "withdrawn";
  }

  async members(zone: ZonePair, signal: AbortSignal): Promise<readonly string[]> {
    const query = await this.#queryFor(zone.parentZone, signal);
    const set = await delegationSet(zone, query);
    if (set === undefined)
      throw new Error(
        `the primary of parent zone ${zone.parentZone} did not return the delegation of ${zone.loadBalancedZone}; allow queries from this cluster`,
      );
    return set.data.toSorted();
  }

  async #change(
    zone: DelegatedZone,
    plan: (zone: DelegatedZone, present: ParentRecords) => ParentUpdate | undefined,
    signal: AbortSignal,
  ): Promise<void> {
    const query = await this.#queryFor(zone.parentZone, signal);
    for (let round = 1; ; round++) {
      const update = plan(zone, await parentRecords(zone, query));
      if (update === undefined) return;
      const verdict = await updateZone(this.#options.dnsClient, {
        ...update,
        zone: zone.parentZone,
        primary: { servers: query.servers },
        key: query.key,
        deadlineMs,
        signal,
      });
      if (verdict.state === "applied") return;
      const isConflict = verdict.state === "unmet" && verdict.rcode === "NXRRSET";
      if (!isConflict || round === maxAttempts) throw new Error(failureMessage(zone, verdict, query.key));
    }
  }

  async #queryFor(parentZone: string, signal: AbortSignal): Promise<ParentQuery> {
    const { dnsClient, keys } = this.#options;
    const [servers, key] = await Promise.all([this.#serversOf(parentZone, signal), keys.keyFor(parentZone)]);
    return { dnsClient, servers, key, deadlineMs, signal };
  }

  async #serversOf(parentZone: string, signal: AbortSignal): Promise<readonly Endpoint[]> {
    const { dnsClient, servers } = this.#options;
    const edgeServers = this.#options.edgeServers();
    if (servers.length === 0) {
      const found = await findPrimary(dnsClient, {
        zone: parentZone,
        servers: edgeServers,
        port: primaryPort,
        deadlineMs,
        signal,
      });
      if (found.servers !== undefined) return found.servers;
      throw new Error(`failed to find the primary of parent zone ${parentZone}: ${found.reason}`);
    }
    const request = { dnsClient, servers: edgeServers, deadlineMs, signal };
    const found = await Promise.all(
      servers.map(async ({ host, port }) => {
        if (familyOf(host) !== undefined) return [{ address: host, port }];
        const answer = await lookUpAddresses(canonicalName(host), request);
        if (answer.state === "failed") return `failed to resolve ${host}: ${answer.verdict}`;
        return [...answer.targets.A, ...answer.targets.AAAA].map((address) => ({ address, port }));
      }),
    );
    const usable = found.flatMap((each) => (typeof each === "string" ? [] : each));
    if (usable.length > 0) return usable;
    const problems = found.filter((each) => typeof each === "string");
    throw new Error(
      `failed to reach the primary of parent zone ${parentZone}: ${problems.join("; ") || "its name has no address"}`,
    );
  }
}

function failureMessage(
  zone: DelegatedZone,
  verdict: Exclude<UpdateVerdict, { state: "applied" }>,
  key: TsigKey | undefined,
): string {
  const { parentZone, loadBalancedZone, ownNameServer } = zone;
  const by = key === undefined ? "without a TSIG key" : `with TSIG key ${key.name}`;
  const what = `failed to update parent zone ${parentZone} ${by}`;
  if (verdict.state === "unreachable") return `${what}: ${verdict.reason}`;
  const at = `${verdict.server.address}:${verdict.server.port}`;
  const records = `${loadBalancedZone} NS and ${ownNameServer} A and AAAA`;
  switch (verdict.state) {
    case "unproved": {
      // Knot DNS also returns BADKEY if the key is not authorized for the update.
      const claim = verdict.error === undefined ? "" : ` (${verdict.error})`;
      return `${what}: the response from ${at} failed TSIG verification: ${verdict.reason}${claim}; check that the server has the same key and allows it to update ${records}`;
    }
    case "unmet":
      return verdict.rcode === "YXRRSET"
        ? `${what}: ${at} has a CNAME at ${ownNameServer} or ${loadBalancedZone}; remove it`
        : `${what}: concurrent updates keep changing the delegation of ${loadBalancedZone} (${verdict.rcode} from ${at})`;
    case "refused": {
      if (verdict.rcode === "REFUSED") return `${what}: ${at} returned REFUSED; allow updates of ${records}`;
      const remedy = verdict.rcode === "NOTAUTH" ? "; the server must be the primary of that zone" : "";
      return `${what}: ${at} returned ${verdict.rcode}${remedy}`;
    }
  }
}
