import { deepEqual } from "@meridian/kube";
import { isUntold } from "../decide/address-family.ts";
import { canonicalName } from "../decide/dns-name.ts";
import type { ZonePair } from "../decide/zone-names.ts";
import type { DelegatedZone, DelegationProvider } from "./delegation-provider.ts";
import { WapiError, type WapiClient, type WapiRequest, type WapiSession } from "./wapi-client.ts";

/** What the provider writes with. */
export interface InfobloxProviderOptions {
  readonly client: Pick<WapiClient, "session">;
  /** `INFOBLOX_DNS_VIEW`: the view that is read and written. */
  readonly dnsView: string;
}

interface NameServer {
  readonly name: string;
  readonly address: string;
}

/** A `zone_delegated` object of the WAPI, as far as it is read. */
interface DelegatedObject {
  readonly ref: string;
  readonly delegateTo: readonly NameServer[];
  /** `undefined` where it inherits its TTL, which is left so. */
  readonly ttlSeconds: number | undefined;
}

/** How often a write is looked at and done again that another cluster's write overtook. */
const attemptsMax = 4;

/**
 * Keeps delegations as `zone_delegated` objects of an Infoblox grid, which all clusters share: each cluster replaces only the
 * entries of its own server. Since the grid knows no conditional write, each is read again and repeated where one was lost.
 *
 * What cannot be read is not absent: whatever fails leaves the grid as it is.
 */
export class InfobloxProvider implements DelegationProvider {
  readonly name: string = "Infoblox";
  readonly #options: InfobloxProviderOptions;
  /** Zones whose TTL was seen to. All clusters share it, so each sets it once for a start: those that differ do not fight. */
  readonly #ttlEnsured = new Set<string>();

  constructor(options: InfobloxProviderOptions) {
    this.#options = options;
  }

  async ensure(zone: DelegatedZone, signal: AbortSignal): Promise<"unsettled" | undefined> {
    const hasWritten = await this.#settle(zone, signal, (stored) => {
      const wanted = withOwn(zone, stored?.delegateTo ?? []);
      if (stored === undefined) return this.#creation(zone);
      if (!sameServers(stored.delegateTo, wanted)) return update(stored, { delegate_to: wanted });
      const isTtlDue =
        !this.#ttlEnsured.has(zone.loadBalancedZone) &&
        (stored.ttlSeconds ?? zone.ttlSeconds) !== zone.ttlSeconds;
      return isTtlDue ? update(stored, { delegated_ttl: zone.ttlSeconds }) : undefined;
    });
    this.#ttlEnsured.add(zone.loadBalancedZone);
    // A cluster that read before this write may write after it was read again.
    return hasWritten ? "unsettled" : undefined;
  }

  async withdraw(zone: DelegatedZone, signal: AbortSignal): Promise<"withdrawn"> {
    await this.#settle(zone, signal, (stored) => {
      if (stored === undefined) return undefined;
      const others = stored.delegateTo.filter((entry) => !isOwn(zone, entry));
      if (others.length === 0) return { method: "DELETE", path: stored.ref };
      return others.length === stored.delegateTo.length ? undefined : update(stored, { delegate_to: others });
    });
    return "withdrawn";
  }

  members(zone: ZonePair, signal: AbortSignal): Promise<readonly string[]> {
    return this.#options.client.session(signal, async (send) => {
      const stored = await this.#find(send, zone);
      return [...new Set((stored?.delegateTo ?? []).map(({ name }) => canonicalName(name)))].sort();
    });
  }

  /** Reads and writes in turn until what is read needs no write. @returns whether any was needed */
  #settle(
    zone: ZonePair,
    signal: AbortSignal,
    writeFor: (stored: DelegatedObject | undefined) => WapiRequest | undefined,
  ): Promise<boolean> {
    return this.#options.client.session(signal, async (send) => {
      let stored = await this.#find(send, zone);
      for (let attempts = 0; ; attempts += 1) {
        const write = writeFor(stored);
        if (write === undefined) return attempts > 0;
        if (attempts === attemptsMax) throw overtaken(zone);
        const refusal = await refusalOf(send(write));
        const before = stored;
        stored = await this.#find(send, zone);
        // Only where another cluster made or deleted the object meanwhile does a refusal pass.
        if (refusal !== undefined && stored?.ref === before?.ref) throw refusal;
      }
    });
  }

  async #find(send: WapiSession, zone: ZonePair): Promise<DelegatedObject | undefined> {
    const fqdn = canonicalName(zone.loadBalancedZone);
    const found = await send({
      method: "GET",
      path: "zone_delegated",
      query: {
        fqdn,
        view: this.#options.dnsView,
        _return_fields: "fqdn,delegate_to,view,delegated_ttl,use_delegated_ttl",
      },
    });
    if (!Array.isArray(found))
      throw new WapiError(
        undefined,
        `the grid answered no list of delegated zones for ${fqdn}; nothing is written`,
      );
    const [object] = found as readonly Readonly<Record<string, unknown>>[];
    if (object === undefined) return undefined;
    const { _ref: ref, delegate_to: delegateTo, delegated_ttl: ttl, use_delegated_ttl: hasTtl } = object;
    if (typeof ref !== "string" || ref === "" || !isServerList(delegateTo))
      throw new WapiError(
        undefined,
        `the grid answered a delegated zone ${fqdn} without its reference or servers; nothing is written`,
      );
    return { ref, delegateTo, ttlSeconds: hasTtl === true && typeof ttl === "number" ? ttl : undefined };
  }

  #creation(zone: DelegatedZone): WapiRequest {
    return {
      method: "POST",
      path: "zone_delegated",
      body: {
        fqdn: canonicalName(zone.loadBalancedZone),
        delegate_to: ownEntries(zone),
        comment: "created by k8gb",
        disable: false,
        locked: false,
        delegated_ttl: zone.ttlSeconds,
        use_delegated_ttl: true,
        view: this.#options.dnsView,
        zone_format: "FORWARD",
      },
    };
  }
}

function update({ ref }: DelegatedObject, fields: Readonly<Record<string, unknown>>): WapiRequest {
  return { method: "PUT", path: ref, body: { ...fields, comment: "updated by k8gb" } };
}

function overtaken({ loadBalancedZone }: ZonePair): WapiError {
  return new WapiError(
    undefined,
    `others keep changing the delegation of ${loadBalancedZone}; it is tried again`,
  );
}

/** The refusal of a write, where it may mean that the object is there already (400) or is gone (404). Others are thrown. */
async function refusalOf(writing: Promise<unknown>): Promise<WapiError | undefined> {
  try {
    await writing;
    return undefined;
  } catch (error) {
    if (error instanceof WapiError && (error.status === 400 || error.status === 404)) return error;
    throw error;
  }
}

function isOwn({ ownNameServer }: DelegatedZone, { name }: NameServer): boolean {
  return canonicalName(name) === ownNameServer;
}

function ownEntries({ ownNameServer: name, ownAddresses }: DelegatedZone): readonly NameServer[] {
  return [...ownAddresses.A, ...ownAddresses.AAAA].map((address) => ({ name, address }));
}

/** The own entries beside all others and what nobody could tell of, in the order of their addresses' text. */
function withOwn(zone: DelegatedZone, present: readonly NameServer[]): readonly NameServer[] {
  const { unknownFamily } = zone;
  const own = ownEntries(zone);
  const told = own.map(({ address }) => address);
  const kept = present.filter(
    (entry) => !isOwn(zone, entry) || isUntold(entry.address, { unknownFamily, told }),
  );
  const all = [...own, ...kept];
  return all.sort((a, b) => (a.address < b.address ? -1 : a.address > b.address ? 1 : 0));
}

function sameServers(a: readonly NameServer[], b: readonly NameServer[]): boolean {
  const texts = (entries: readonly NameServer[]): readonly string[] =>
    entries.map(({ name, address }) => `${canonicalName(name)} ${address}`).sort();
  return deepEqual(texts(a), texts(b));
}

function isServerList(value: unknown): value is readonly NameServer[] {
  return (
    Array.isArray(value) &&
    value.every(
      (entry: { readonly name?: unknown; readonly address?: unknown }) =>
        typeof entry.name === "string" && typeof entry.address === "string",
    )
  );
}
