import type { DrainScope } from "@meridian/console";
import { absentIfNotFound, isApiError } from "@meridian/controller";
import { dnsEndpointType, localDrains, parseDrain, type DnsEndpoint } from "@meridian/gslb";
import { canonicalName, isInZone, isSameTag } from "@meridian/gslb/decide";
import { drainAuthor, moveStep, moveStepsMax, parseDrainMove } from "@meridian/gslb/internal/commands";
import { configMapType, deepEqual, type ConfigMap } from "@meridian/kube";
import { messageOf, type Clock } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import { nameServerTtl, pendingNameServer } from "./drain-name-server.ts";
import {
  isActive,
  overlapping,
  storedDrains,
  type DrainFleet,
  type DrainStore,
  type StoredDrain,
} from "./drain-store.ts";

/** A drain or an undrain that has been stored. */
export interface StoredChange extends DrainScope {
  readonly action: "drain" | "undrain";
  /** Whether the change removes or restores the cluster's NS records too. */
  readonly nameServer?: boolean;
  /** The drains as the command wrote them. Empty after an undrain that took effect at once. */
  readonly written: readonly StoredDrain[];
}

export interface WaitSession {
  readonly clock: Clock;
  readonly read: () => Promise<DrainFleet>;
  readonly progress: (line: string) => void;
  readonly printError: (line: string) => void;
  readonly signal: AbortSignal;
}

const pollMs = 1_000;
/** How long the operators may lag. They publish their state at least every 10 s. */
const lagMsMax = 60_000;
/** How much longer the parent zone may take. external-dns syncs once a minute by default. */
const parentLagMsMax = 120_000;
const defaultTtlSeconds = 30;

/**
 * Waits until the operators report the end state, and then for the TTL.
 *
 * @returns false if the signal aborted first
 * @throws MeridianError `RequestFailed` if the change is undone, or if an operator does not follow it
 */
export async function waitForMove(change: StoredChange, session: WaitSession): Promise<boolean> {
  const { clock, progress, printError, signal } = session;
  const { action, cluster, written, nameServer = false } = change;
  const start = clock.now();
  const end = Math.max(start, ...written.map(({ object, spec }) => moveEndOf(change, object, spec.until)));
  const stepMs = (end - start) / moveStepsMax;
  const unchecked = new Set<string>();
  let last = { line: "", at: start };
  let expiresAt: number | undefined;
  while (!signal.aborted) {
    const fleet = await session.read().catch(messageOf);
    const now = clock.now();
    let line = typeof fleet === "string" ? `Waiting for the API server: ${fleet}` : undefined;
    if (typeof fleet !== "string") {
      const isMoving = checkStored(change, fleet, now);
      for (const { geoTag = "a cluster", published } of fleet.stores)
        if (published === undefined && !unchecked.has(geoTag) && unchecked.add(geoTag))
          printError(`warning: the operator of ${geoTag} publishes no state, so it cannot be checked`);
      line = pendingText(change, fleet) ?? (isMoving ? "Waiting for the end of the move." : undefined);
      if (line === undefined && expiresAt === undefined) {
        const nsTtl = nameServer && action === "drain" ? nameServerTtl(fleet.stores) : 0;
        const ttl = Math.max(nsTtl, await largestTtl(change, fleet, printError));
        expiresAt = clock.monotonicMs() + ttl * 1000;
        progress(`The move is complete. Waiting ${ttl} s for cached answers to expire.`);
      }
      if (line === undefined && clock.monotonicMs() >= expiresAt!) {
        if (action === "undrain") await removeEnded(change, fleet, now);
        progress(`${cluster} is ${action}ed, and the TTL has passed.`);
        return true;
      }
      if (line !== undefined) expiresAt = undefined;
    }
    if (line !== undefined && line !== last.line) progress(line);
    if (line !== last.line) last = { line: line ?? "", at: now };
    else if (now > Math.max(end, last.at + stepMs) + lagMsMax + (nameServer ? parentLagMsMax : 0))
      fail(`the ${action} is stored, but has made no progress. ${line} See "meridian status"`);
    await clock.sleep(pollMs, signal).catch(() => {});
  }
  printError(`meridian: stopped waiting; the ${action} of ${cluster} continues, see "meridian status"`);
  return false;
}

function moveEndOf({ action }: StoredChange, object: ConfigMap, until: number | undefined): number {
  if (action === "undrain") return until ?? 0;
  return (drainAuthor(object).since ?? 0) + (parseDrainMove(object, until).move.drainMs ?? 0);
}

function fail(message: string): never {
  throw new MeridianError("RequestFailed", message);
}

/** @returns whether the move lasts by this machine's clock. Until then, a published end state may be an outdated one. */
function checkStored(change: StoredChange, fleet: DrainFleet, now: number): boolean {
  const { action, cluster, written } = change;
  const content = (object: ConfigMap): unknown => [
    object.metadata.uid,
    { ...parseDrain(object).spec, reason: "" },
    parseDrainMove(object, Infinity),
  ];
  if (action === "undrain") {
    const active = overlapping(storedDrains(fleet), change, now);
    for (const { object, place } of active)
      if (!written.some((each) => deepEqual(content(each.object), content(object))))
        fail(`the undrain of ${cluster} was replaced: ${place} has changed meanwhile`);
    return active.length > 0;
  }
  const moving = written.filter((drain) => {
    const { store, object, spec, place } = drain;
    const { objects, state } = fleet.stores.find(({ geoTag }) => geoTag === store.geoTag) ?? store;
    const current = objects.find(({ metadata }) => metadata.name === object.metadata.name);
    if (current === undefined) fail(`the drain of ${cluster} was removed: ${place} no longer exists`);
    if (!deepEqual(content(current), content(object)))
      fail(`the drain of ${cluster} was replaced: ${place} has changed meanwhile`);
    if (!isActive(drain, now)) fail(`the drain of ${cluster} has expired; drain again with a longer --for`);
    const local = state && localDrains(objects, { ...state, now }).find((each) => each.object === current);
    if (state !== undefined && local === undefined) fail(`the drain of ${cluster} was removed: ${place}`);
    if (local?.state === "refused") fail(`${place} has no effect: ${local.problem}`);
    return moveStep(object, spec.until, now).share !== undefined;
  });
  return moving.length > 0;
}

/** What the operators have yet to do, or `undefined` if all of them report the end state. */
function pendingText(change: StoredChange, { stores }: DrainFleet): string | undefined {
  const { action, cluster, written } = change;
  const lost = written.find(({ store }) => !stores.some(({ geoTag }) => geoTag === store.geoTag));
  if (lost !== undefined) return `Waiting for the API server that has ${lost.place}.`;
  const goal = action === "drain" ? 0 : 100;
  // The state of a stopped operator is outdated.
  const isDown = ({ geoTag }: DrainStore): boolean => {
    const links = stores.flatMap(({ published }) => published?.zones ?? []).flatMap(({ peers }) => peers);
    const inbound = links.filter((link) => link.geoTag === geoTag);
    return inbound.length > 0 && inbound.every(({ reachability }) => reachability === "unreachable");
  };
  const isAuthor = ({ geoTag }: DrainStore): boolean => written.some(({ store }) => store.geoTag === geoTag);
  const running = stores.filter((store) => isAuthor(store) || !isDown(store) || stores.every(isDown));
  const pending = running
    .map((store) => ({ store, shares: reportedShares(change, store).filter((share) => share !== goal) }))
    .filter(({ shares }) => shares.length > 0);
  if (pending.length === 0)
    return change.nameServer === true ? pendingNameServer(change, running) : undefined;
  const steps = pending.filter(({ store }) => isAuthor(store)).flatMap(({ shares }) => shares);
  const step = steps.find((share) => share !== 100 - goal);
  if (step !== undefined) return `${cluster} gets ${step}% of its usual traffic.`;
  return `Waiting for ${pending.map(({ store }) => store.geoTag).join(", ")} to apply the ${action}.`;
}

/** The percentages of its usual traffic that one operator gives the cluster, for the hosts of the scope. */
function reportedShares(
  { action, cluster, hosts }: StoredChange,
  { published }: DrainStore,
): readonly number[] {
  return (published?.zones ?? []).flatMap(({ zone, peers, drains }) => {
    if (![published!, ...peers].some(({ geoTag }) => isSameTag(geoTag, cluster))) return [];
    const own = drains.filter(({ geoTag }) => isSameTag(geoTag, cluster));
    // "" stands for the hosts that no drain names.
    const named = action === "undrain" ? own.flatMap((drain) => drain.hosts ?? []) : [];
    return (hosts?.filter((host) => isInZone(host, zone)) ?? ["", ...named]).map((host) =>
      Math.min(
        100,
        ...own.flatMap((drain) => ((drain.hosts?.includes(host) ?? true) ? (drain.share ?? 0) : [])),
      ),
    );
  });
}

/** In seconds. Only a Gslb's DNSEndpoint counts, because a drain changes no other records. */
async function largestTtl(
  { hosts }: DrainScope,
  { stores }: DrainFleet,
  printError: WaitSession["printError"],
): Promise<number> {
  const ttls = await Promise.all(
    stores.map(async ({ client, geoTag = "a cluster" }) => {
      try {
        const { items } = await client.list<DnsEndpoint>(dnsEndpointType);
        return items
          .filter(({ metadata }) => metadata.ownerReferences?.some(({ kind }) => kind === "Gslb"))
          .flatMap(({ spec }) => spec?.endpoints ?? [])
          .filter(({ dnsName = "" }) => hosts?.includes(canonicalName(dnsName)) ?? true)
          .map(({ recordTTL }) => recordTTL || defaultTtlSeconds);
      } catch (error) {
        printError(
          `warning: assuming a TTL of ${defaultTtlSeconds} s, because the DNSEndpoints of ${geoTag} cannot be listed: ${messageOf(error)}`,
        );
        return [defaultTtlSeconds];
      }
    }),
  );
  return ttls.flat().reduce((a, b) => Math.max(a, b), 0);
}

/** Deletes the drains that the undrain has let expire, unless one is being made again. */
async function removeEnded({ written }: StoredChange, fleet: DrainFleet, now: number): Promise<void> {
  for (const each of storedDrains(fleet)) {
    const { name = "", uid = "", resourceVersion = "" } = each.object.metadata;
    if (isActive(each, now) || !written.some(({ object }) => object.metadata.uid === uid)) continue;
    const { client, namespace } = each.store;
    await absentIfNotFound(
      client.delete(configMapType, { namespace, name }, { preconditions: { uid, resourceVersion } }),
    ).catch((error: unknown) => {
      if (!isApiError(error) || error.code !== 409) throw error;
    });
  }
}
