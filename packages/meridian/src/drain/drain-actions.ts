import type { DrainScope } from "@meridian/console";
import { absentIfNotFound, createOrUpdate } from "@meridian/controller";
import {
  dnsEndpointType,
  drainConfigMap,
  fleetStateName,
  ignoredDrainText,
  localDrains,
  type DnsEndpoint,
  type DrainSpec,
} from "@meridian/gslb";
import { canonicalName } from "@meridian/gslb/decide";
import {
  moveStep,
  parseNameServerDrain,
  withDrainAuthor,
  withDrainMove,
  withNameServerDrain,
} from "@meridian/gslb/internal/commands";
import { configMapType, formatTime, type ConfigMap } from "@meridian/kube";
import { parseChoice } from "@meridian/runtime";
import type { Terminal } from "../cli/terminal.ts";
import { MeridianError } from "../meridian-error.ts";
import { checkNameServerDrain } from "./drain-name-server.ts";
import {
  drainsElsewhere,
  drainsInForce,
  overlapping,
  placeOf,
  storedDrains,
  type DrainFleet,
  type DrainStore,
  type FoundDrain,
  type StoredDrain,
} from "./drain-store.ts";
import { hostsText, untilText } from "./drain-text.ts";
import { userOf } from "./drain-user.ts";

export interface DrainSession {
  readonly fleet: DrainFleet;
  readonly terminal: Pick<Terminal, "print" | "printError">;
  /** Wall-clock milliseconds. */
  readonly now: number;
}

/** The value of `--over`. Without it, traffic moves at once. */
interface Gradual {
  readonly overMs?: number | undefined;
}

const listedDrainsMax = 3;

/** Stores a drain, in the drained cluster if possible. Each host gets its own object, and so its own expiry. */
export async function drain(
  {
    overMs,
    nameServer = false,
    isStrict,
    ...request
  }: DrainSpec & Gradual & { readonly nameServer?: boolean; readonly isStrict?: boolean },
  session: DrainSession,
): Promise<readonly StoredDrain[]> {
  const { fleet, terminal, now } = session;
  const { hosts, until } = request;
  const cluster = knownCluster(request.cluster, fleet);
  const store = fleet.stores.find(({ geoTag }) => geoTag === cluster) ?? firstStore(fleet);
  const { client, namespace } = store;
  const scopes = hosts?.map((host) => [host]) ?? [undefined];
  const author = { by: await userOf(client), since: now };
  const inForce = drainsInForce(fleet, now);
  const elsewhere = drainsElsewhere(fleet);
  const steps = [
    ...inForce.map((each) => ({ ...each, share: moveStep(each.object, each.spec.until, now).share })),
    ...elsewhere,
  ];
  const moves = scopes.map((scope) => {
    const share = overMs === undefined ? 0 : currentShare(steps, { cluster, hosts: scope ?? [] }, now);
    return share === 0 ? {} : { drainMs: overMs, startShare: share === 100 ? undefined : share };
  });
  const objects = scopes.map((scope, index) =>
    withDrainMove(
      withDrainAuthor(
        withNameServerDrain(drainConfigMap({ ...request, cluster, hosts: scope }, namespace), nameServer),
        author,
      ),
      moves[index]!,
    ),
  );
  checkAccepted(objects, store, session);
  const drains = inForce.map(({ spec }) => ({ geoTag: spec.cluster, hosts: spec.hosts }));
  const effect = nameServer
    ? checkNameServerDrain(cluster, fleet.stores, { stored: drains, isStrict })
    : undefined;

  // A context's name is rarely its geo tag, so any unreachable one may be the drained cluster's.
  const down = fleet.unreachable.includes(cluster) ? [cluster] : fleet.unreachable;
  if (store.geoTag !== cluster && down.length > 0)
    terminal.print(
      `The API server of ${down.join(", ")} is unreachable, so the drain goes through ${store.geoTag ?? "another cluster"}.`,
    );
  const written: StoredDrain[] = [];
  for (const [index, desired] of objects.entries()) {
    const mutate = (current: ConfigMap): ConfigMap =>
      withDrainMove(withNameServerDrain(replaced(current, desired), nameServer), moves[index]!);
    const { object } = await createOrUpdate(client, configMapType, { desired, mutate });
    const spec = { ...request, cluster, hosts: scopes[index] };
    written.push({ store, object, spec, place: placeOf(store, desired) });
    const { moveEnd } = moveStep(desired, until, now);
    const end = until === undefined ? "it is undrained" : untilText(until);
    const subject = `${cluster} for ${hostsText(spec.hosts)}`;
    if (moves[index]!.drainMs === undefined) terminal.print(`Drained ${subject} until ${end}.`);
    else
      terminal.print(
        `Draining ${subject} gradually. It is fully drained from ${formatTime(moveEnd ?? now)} until ${end}.`,
      );
    if (overMs !== undefined && moves[index]!.drainMs === undefined)
      terminal.print("It was already drained, so --over has no effect.");
    terminal.print(`Stored as ${placeOf(store, desired)}.`);
  }

  for (const line of effect?.lines ?? []) terminal.print(line);
  for (const warning of effect?.warnings ?? []) terminal.printError(`warning: ${warning}`);
  if (
    !nameServer &&
    inForce.some(({ object }) => hasName(objects, object) && parseNameServerDrain(object).isRequested)
  )
    terminal.printError(
      `warning: the name server of ${cluster} returns to the NS records; to keep it drained, drain again with --name-server`,
    );
  if (store.geoTag !== undefined && store.geoTag !== cluster && until === undefined)
    terminal.printError(
      `warning: this drain cannot be removed while ${store.geoTag}, which stores it, is down; drain again with --for to give it an expiry`,
    );

  // An earlier drain went through another cluster, and would keep its old expiry.
  for (const stored of storedDrains(fleet))
    if (stored.store !== store && hasName(objects, stored.object)) await remove(stored, session);
  const others = [...elsewhere, ...inForce.filter(({ object }) => !hasName(objects, object))];
  for (const text of stillDrained(overlapping(others, request, until ?? Infinity)))
    terminal.printError(`warning: ${text}`);
  const { peersWithoutDrains = [] } = store.state ?? {};
  if (peersWithoutDrains.length > 0)
    terminal.printError(`warning: ${ignoredDrainText(cluster, peersWithoutDrains)}`);
  if (moves.some(({ drainMs }) => drainMs !== undefined))
    warnOfOlderVersions([store], "apply the whole drain at once", session);
  if (hosts !== undefined) await warnOfUnknownHosts(hosts, session);
  return written;
}

/**
 * Removes a cluster's drains, or some hosts from them. A gradual undrain lets them expire instead.
 *
 * @returns whether nothing in the scope stays drained, and the drains that are ending gradually
 */
export async function undrain(
  { overMs, ...scope }: DrainScope & Gradual,
  session: DrainSession,
): Promise<{ readonly done: boolean; readonly written: readonly StoredDrain[] }> {
  const { fleet, terminal, now } = session;
  const { hosts } = scope;
  const stored = overlapping(storedDrains(fleet), scope, -Infinity);
  // The drain of a cluster that has left the fleet can still be removed.
  const cluster = stored.length > 0 ? scope.cluster : knownCluster(scope.cluster, fleet);
  firstStore(fleet);
  const inForce = new Set(drainsInForce(fleet, now).map(({ object }) => object));
  const isWider = ({ spec }: StoredDrain): boolean => hosts !== undefined && spec.hosts === undefined;
  const changes = stored
    .filter((each) => !isWider(each))
    .map((each) => ({
      each,
      kept: hosts === undefined ? [] : (each.spec.hosts ?? []).filter((host) => !hosts.includes(host)),
      isGradual: overMs !== undefined && inForce.has(each.object),
    }));
  for (const { each, kept, isGradual } of changes)
    if (isGradual && kept.length > 0)
      throw new MeridianError(
        "RequestFailed",
        `${each.place} also drains ${hostsText(kept)}, and its hosts can only move together; add them with --host, or omit --over`,
      );
  const written: StoredDrain[] = [];
  for (const { each, kept, isGradual } of changes) {
    if (isGradual) written.push(await endGradually(each, overMs!, session));
    else await (kept.length === 0 ? remove(each, session) : narrow(each, kept, session));
  }
  warnOfOlderVersions(
    written.map(({ store }) => store),
    `keep ${cluster} fully drained until the move ends`,
    session,
  );

  const widerActive = stored.filter((each) => isWider(each) && inForce.has(each.object));
  const elsewhere = overlapping(drainsElsewhere(fleet), scope, now);
  for (const text of stillDrained(widerActive))
    terminal.printError(`meridian: ${text}; run "meridian undrain ${cluster}" without --host`);
  for (const text of stillDrained(elsewhere))
    terminal.printError(
      `meridian: ${text}; run "meridian undrain ${cluster}" against that cluster, whose API server must be reachable`,
    );
  for (const name of fleet.unreachable)
    terminal.printError(
      `warning: the API server of ${name} is unreachable or slow, so its drains were not checked`,
    );
  if (widerActive.length + elsewhere.length > 0) return { done: false, written };
  if (written.length === 0)
    terminal.print(`${cluster} is not drained${hosts === undefined ? "" : ` for ${hostsText(hosts)}`}.`);
  return { done: true, written };
}

/** Makes the drain expire at the end of the move, which needs no running command and works in released versions too. */
async function endGradually(
  stored: StoredDrain,
  overMs: number,
  { terminal, now }: DrainSession,
): Promise<StoredDrain> {
  const { store, object, spec, place } = stored;
  const { share, isRising } = moveStep(object, spec.until, now);
  const start = Math.floor(now / 1000) * 1000;
  // An undrain must not prolong a drain, but it may slow down an earlier undrain.
  const until = Math.min(
    start + Math.ceil(overMs / 1000) * 1000,
    isRising ? Infinity : (spec.until ?? Infinity),
  );
  const ending = { ...spec, until };
  const desired = withDrainMove(replaced(object, drainConfigMap(ending, store.namespace)), {
    undrainMs: until - start,
    startShare: share,
  });
  const updated = await store.client.update(configMapType, desired);
  const why = until < start + overMs ? ", when the drain expires anyway" : "";
  terminal.print(
    `Undraining ${spec.cluster} for ${hostsText(spec.hosts)} gradually. It has its full share from ${formatTime(until)}${why}.`,
  );
  terminal.print(`Updated ${place}, which has no effect after that.`);
  return { ...stored, object: updated, spec: ending };
}

/** The percentage of its usual traffic that the drains leave a cluster for one host, or for the hosts that none names. */
function currentShare(drains: readonly FoundDrain[], scope: DrainScope, now: number): number {
  return Math.min(100, ...overlapping(drains, scope, now).map(({ share = 0 }) => share));
}

/** Names the clusters that run 0.2.0, which has drains but neither failback requests nor gradual moves. */
function warnOfOlderVersions(
  authors: readonly DrainStore[],
  effect: string,
  { terminal }: DrainSession,
): void {
  for (const { state } of new Set(authors)) {
    if (state === undefined) continue;
    const { geoTag, peersWithoutDrains, peersWithoutFailbacks } = state;
    const older = peersWithoutFailbacks?.filter((peer) => !peersWithoutDrains.includes(peer));
    if (older?.length === 0) continue;
    const who = older === undefined ? "all clusters" : `the DNS servers of ${older.join(", ")}`;
    terminal.printError(
      `warning: ${who} ${effect}, because Meridian 0.2.0 has no gradual moves; upgrade ${older?.join(", ") ?? geoTag}`,
    );
  }
}

/** @throws MeridianError `Usage` */
export function knownCluster(cluster: string, { geoTags }: DrainFleet): string {
  const known = geoTags === undefined ? cluster : parseChoice(cluster, geoTags);
  if (known !== undefined) return known;
  throw new MeridianError("Usage", `CLUSTER ${cluster}: must be one of ${geoTags?.join(", ")}`);
}

/** @throws MeridianError if there is none */
export function firstStore({ stores: [store] }: DrainFleet): DrainStore {
  if (store !== undefined) return store;
  throw new MeridianError(
    "RequestFailed",
    'no API server of the playground is reachable; see "meridian status"',
  );
}

/** Applies the operator's own rules, so that a drain that it would refuse is not stored. */
function checkAccepted(
  objects: readonly ConfigMap[],
  store: DrainStore,
  { terminal, now }: DrainSession,
): void {
  const { state, namespace } = store;
  const terminating = store.objects.find(
    (object) => object.metadata.deletionTimestamp !== undefined && hasName(objects, object),
  );
  if (terminating !== undefined)
    throw new MeridianError(
      "RequestFailed",
      `the drain would have no effect: ${placeOf(store, terminating)} is being deleted; remove its metadata.finalizers, and drain again`,
    );
  if (state === undefined) {
    terminal.printError(
      `warning: the namespace ${namespace} has no valid ConfigMap ${fleetStateName}, so the cluster name cannot be checked; the drain has no effect until an operator that supports drains runs there`,
    );
    return;
  }
  const stored = new Map(store.objects.map((object) => [object.metadata.name, object]));
  // A replaced drain keeps its creation time, and so its place within the size limit.
  const desired = objects.map((object) => {
    const { creationTimestamp } = stored.get(object.metadata.name)?.metadata ?? {};
    return { ...object, metadata: { ...object.metadata, ...(creationTimestamp && { creationTimestamp }) } };
  });
  for (const object of desired) stored.set(object.metadata.name, object);
  for (const local of localDrains([...stored.values()], { ...state, now }))
    if (local.state === "refused" && desired.includes(local.object))
      throw new MeridianError("RequestFailed", `the drain would have no effect: ${local.problem}`);
}

function hasName(objects: readonly ConfigMap[], { metadata: { name } }: ConfigMap): boolean {
  return objects.some(({ metadata }) => metadata.name === name);
}

function replaced(current: ConfigMap, { metadata, data = {} }: ConfigMap): ConfigMap {
  const labels = { ...current.metadata.labels, ...metadata.labels };
  const annotations = { ...current.metadata.annotations, ...metadata.annotations };
  return { ...current, metadata: { ...current.metadata, labels, annotations }, data };
}

async function remove({ store, object, place }: StoredDrain, { terminal }: DrainSession): Promise<void> {
  const { client, namespace } = store;
  await absentIfNotFound(client.delete(configMapType, { namespace, name: object.metadata.name ?? "" }));
  terminal.print(`Deleted ${place}.`);
}

async function narrow(
  { store, object, spec, place }: StoredDrain,
  hosts: readonly string[],
  { terminal }: DrainSession,
): Promise<void> {
  await store.client.update(
    configMapType,
    replaced(object, drainConfigMap({ ...spec, hosts }, store.namespace)),
  );
  terminal.print(`Updated ${place}, which still drains ${hostsText(hosts)}.`);
}

/** One message for each of the first few drains. The last message counts the rest. */
function stillDrained(drains: readonly FoundDrain[]): readonly string[] {
  const rest = drains.length - listedDrainsMax;
  return drains.slice(0, listedDrainsMax).map(({ spec: { cluster, hosts, until }, place }, index) => {
    const more = rest > 0 && index === listedDrainsMax - 1 ? ` ("meridian status" lists ${rest} more)` : "";
    return `${cluster} stays drained for ${hostsText(hosts)} until ${untilText(until)}, because of ${place}${more}`;
  });
}

/** Prints nothing if the DNSEndpoints cannot be listed, because draining must not need that permission. */
async function warnOfUnknownHosts(
  hosts: readonly string[],
  { fleet, terminal }: DrainSession,
): Promise<void> {
  const lists = await Promise.all(
    fleet.stores.map(({ client }) => client.list<DnsEndpoint>(dnsEndpointType)),
  ).catch(() => undefined);
  if (lists === undefined) return;
  const records = lists.flatMap(({ items }) => items).flatMap(({ spec }) => spec?.endpoints ?? []);
  const known = new Set(records.map(({ dnsName = "" }) => canonicalName(dnsName)));
  for (const host of hosts.filter((each) => !known.has(each)))
    terminal.printError(
      `warning: no Gslb has the host ${host}; check the spelling, and name a wildcard host as *.DOMAIN`,
    );
}
