import { deepEqual, isJsonObject } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import { isAddressUnconfirmed } from "../../../names/address-family.ts";
import { canonicalName } from "../../../names/dns-name.ts";
import { defaultNameServerPrefix, geoTagsOfNameServers, type ZonePair } from "../../../names/zone-names.ts";
import type { DelegatedZone, DelegationProvider } from "../delegation-provider.ts";
import { WapiError, type WapiClient, type WapiRequest, type WapiSession } from "./wapi-client.ts";

export interface InfobloxProviderOptions {
  readonly client: Pick<WapiClient, "session">;
  /** `INFOBLOX_DNS_VIEW`: the view that is read and written. */
  readonly dnsView: string;
  /** `MERIDIAN_INFOBLOX_IGNORE_OTHER_VIEWS`: do not read the other views. */
  readonly ignoreOtherViews?: boolean;
  /** `GLUEA_PREFIX`, to recognize the name servers of other clusters. */
  readonly nameServerPrefix?: string;
  readonly log?: Pick<Logger, "warn">;
}

interface NameServer {
  readonly name: string;
  readonly address: string;
}

/** The relevant fields of a WAPI `zone_delegated` object. */
interface DelegatedObject {
  readonly ref: string;
  readonly delegateTo: readonly NameServer[];
  /** `undefined` if the TTL is inherited, in which case it is left unchanged. */
  readonly ttlSeconds: number | undefined;
  readonly isDisabled: boolean;
}

/** An enabled delegation of the same zone in another view. It is never modified. */
interface OtherView {
  readonly view: string;
  readonly delegateTo: readonly NameServer[];
}

interface Delegations {
  /** The one in the configured view. */
  readonly stored: DelegatedObject | undefined;
  readonly otherViews: readonly OtherView[];
}

/** Limit on write attempts when other clusters' writes overwrite this one. */
const maxAttempts = 4;

/**
 * Stores delegations as `zone_delegated` objects in an Infoblox grid that all clusters share. Each cluster replaces
 * only its own entries. The WAPI has no conditional write, so each write is read back and repeated if it was lost.
 *
 * A failed read is never treated as a missing object, and leaves the grid unchanged.
 */
export class InfobloxProvider implements DelegationProvider {
  readonly name: string = "Infoblox";
  readonly #options: InfobloxProviderOptions;
  /** Zones whose shared TTL has been set. It is set once per start, so that differing settings do not fight. */
  readonly #ttlEnsured = new Set<string>();

  constructor(options: InfobloxProviderOptions) {
    this.#options = options;
  }

  async ensure(zone: DelegatedZone, signal: AbortSignal): Promise<"unsettled" | undefined> {
    const { hasWritten, stored, otherViews } = await this.#settle(zone, signal, ({ stored, otherViews }) => {
      const present = stored?.delegateTo ?? [];
      const others = present.filter((entry) => !isOwn(zone, entry));
      const wanted = zone.isDrained === true && others.length > 0 ? others : withOwn(zone, present);
      if (stored === undefined) {
        this.#checkBeforeCreating(zone, otherViews);
        return this.#creation(zone);
      }
      if (!sameServers(stored.delegateTo, wanted)) return update(stored, { delegate_to: wanted });
      const isTtlDue =
        !this.#ttlEnsured.has(zone.loadBalancedZone) &&
        (stored.ttlSeconds ?? zone.ttlSeconds) !== zone.ttlSeconds;
      return isTtlDue ? update(stored, { delegated_ttl: zone.ttlSeconds }) : undefined;
    });
    this.#ttlEnsured.add(zone.loadBalancedZone);
    // An administrator disabled it, so it is kept up to date but not enabled again.
    if (stored?.isDisabled === true)
      throw new Error(
        `the delegation of ${zone.loadBalancedZone} in view "${this.#options.dnsView}" is disabled; enable it in the grid`,
      );
    this.#rejectOtherViews(
      zone,
      otherViews.filter(
        (other) => hasOwn(zone, other) && !sameServers(other.delegateTo, stored?.delegateTo ?? []),
      ),
    );
    // Another cluster that read before this write may still overwrite it after the read-back.
    return hasWritten ? "unsettled" : undefined;
  }

  async withdraw(zone: DelegatedZone, signal: AbortSignal): Promise<"withdrawn"> {
    const { otherViews } = await this.#settle(zone, signal, ({ stored }) => {
      if (stored === undefined) return undefined;
      const others = stored.delegateTo.filter((entry) => !isOwn(zone, entry));
      if (others.length === 0) return { method: "DELETE", path: stored.ref };
      return others.length === stored.delegateTo.length ? undefined : update(stored, { delegate_to: others });
    });
    this.#rejectOtherViews(
      zone,
      otherViews.filter((other) => hasOwn(zone, other)),
    );
    return "withdrawn";
  }

  members(zone: ZonePair, signal: AbortSignal): Promise<readonly string[]> {
    return this.#options.client.session(signal, async (send) => {
      const { stored } = await this.#find(send, zone);
      return [...new Set((stored?.delegateTo ?? []).map(({ name }) => canonicalName(name)))].sort();
    });
  }

  /**
   * k8gb updates a delegation in whichever view it finds it, so its users may never have set the view. A second delegation
   * would then hide that theirs goes stale.
   */
  #checkBeforeCreating(zone: DelegatedZone, otherViews: readonly OtherView[]): void {
    const { dnsView, nameServerPrefix = defaultNameServerPrefix, log } = this.#options;
    const hasPeer = ({ delegateTo }: OtherView): boolean =>
      geoTagsOfNameServers(
        zone,
        delegateTo.map(({ name }) => name),
        nameServerPrefix,
      ).length > 0;
    this.#rejectOtherViews(
      zone,
      otherViews.filter((other) => hasOwn(zone, other) || (dnsView === "default" && hasPeer(other))),
    );
    if (otherViews.length > 0)
      log?.warn("creating an Infoblox delegation for a zone that other views also delegate", {
        zone: zone.loadBalancedZone,
        view: dnsView,
        otherViews: otherViews.map(({ view }) => view),
      });
  }

  #rejectOtherViews({ loadBalancedZone }: ZonePair, conflicts: readonly OtherView[]): void {
    if (conflicts.length === 0) return;
    const views = conflicts.map(({ view }) => `"${view}"`).join(", ");
    throw new Error(
      `${loadBalancedZone} is delegated in view ${views}, but only view "${this.#options.dnsView}" is updated; ` +
        "correct INFOBLOX_DNS_VIEW, or set MERIDIAN_INFOBLOX_IGNORE_OTHER_VIEWS=true if this is intended",
    );
  }

  /** Reads and writes in turn until no write is needed. @returns the last state read, and whether anything was written */
  #settle(
    zone: ZonePair,
    signal: AbortSignal,
    writeFor: (found: Delegations) => WapiRequest | undefined,
  ): Promise<Delegations & { readonly hasWritten: boolean }> {
    return this.#options.client.session(signal, async (send) => {
      let found = await this.#find(send, zone);
      for (let attempts = 0; ; attempts += 1) {
        const write = writeFor(found);
        if (write === undefined) return { ...found, hasWritten: attempts > 0 };
        if (attempts === maxAttempts) throw conflictError(zone);
        const refusal = await refusalOf(send(write));
        const before = found.stored;
        found = await this.#find(send, zone);
        // Retry a rejected write only if another cluster created or deleted the object meanwhile.
        if (refusal !== undefined && found.stored?.ref === before?.ref) throw refusal;
      }
    });
  }

  async #find(send: WapiSession, zone: ZonePair): Promise<Delegations> {
    const { dnsView, ignoreOtherViews } = this.#options;
    const fqdn = canonicalName(zone.loadBalancedZone);
    const found = await send({
      method: "GET",
      path: "zone_delegated",
      query: {
        fqdn,
        ...(ignoreOtherViews === true ? { view: dnsView } : {}),
        _return_fields: "fqdn,delegate_to,view,delegated_ttl,use_delegated_ttl,disable",
      },
    });
    if (!Array.isArray(found))
      throw new WapiError(undefined, `invalid WAPI response for ${fqdn}: expected a list of delegated zones`);
    if (!found.every(isJsonObject))
      throw new WapiError(undefined, `invalid WAPI response for ${fqdn}: a delegated zone is not an object`);
    const objects = found as readonly Readonly<Record<string, unknown>>[];
    const own = objects.find(({ view = dnsView }) => view === dnsView);
    const otherViews = objects.flatMap(({ view, delegate_to: delegateTo, disable }) =>
      typeof view === "string" && view !== dnsView && disable !== true && isServerList(delegateTo)
        ? [{ view, delegateTo }]
        : [],
    );
    return { stored: own && parseDelegation(fqdn, own), otherViews };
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

function parseDelegation(fqdn: string, object: Readonly<Record<string, unknown>>): DelegatedObject {
  const { _ref: ref, delegate_to: delegateTo, delegated_ttl: ttl, use_delegated_ttl: hasTtl } = object;
  if (typeof ref !== "string" || ref === "" || !isServerList(delegateTo))
    throw new WapiError(
      undefined,
      `invalid WAPI response for ${fqdn}: the delegated zone has no valid _ref or delegate_to`,
    );
  const ttlSeconds = hasTtl === true && typeof ttl === "number" ? ttl : undefined;
  return { ref, delegateTo, ttlSeconds, isDisabled: object["disable"] === true };
}

function update({ ref }: DelegatedObject, fields: Readonly<Record<string, unknown>>): WapiRequest {
  return { method: "PUT", path: ref, body: { ...fields, comment: "updated by k8gb" } };
}

function conflictError({ loadBalancedZone }: ZonePair): WapiError {
  return new WapiError(
    undefined,
    `concurrent updates keep overwriting the delegation of ${loadBalancedZone}; retrying`,
  );
}

/** Returns the error if it may mean that the object already exists (400) or is gone (404). Other errors are thrown. */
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

function hasOwn(zone: DelegatedZone, { delegateTo }: OtherView): boolean {
  return delegateTo.some((entry) => isOwn(zone, entry));
}

function ownEntries({ ownNameServer: name, ownAddresses }: DelegatedZone): readonly NameServer[] {
  return [...ownAddresses.A, ...ownAddresses.AAAA].map((address) => ({ name, address }));
}

/** Replaces this cluster's entries, except those of a family whose lookup failed. Sorted by address as text. */
function withOwn(zone: DelegatedZone, present: readonly NameServer[]): readonly NameServer[] {
  const { unknownFamily } = zone;
  const own = ownEntries(zone);
  const reported = own.map(({ address }) => address);
  const kept = present.filter(
    (entry) => !isOwn(zone, entry) || isAddressUnconfirmed(entry.address, unknownFamily, reported),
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
      (entry) =>
        isJsonObject(entry) && typeof entry["name"] === "string" && typeof entry["address"] === "string",
    )
  );
}
