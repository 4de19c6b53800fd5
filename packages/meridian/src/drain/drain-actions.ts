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
import { canonicalName, isSameTag } from "@meridian/gslb/decide";
import { withDrainAuthor } from "@meridian/gslb/internal/commands";
import { configMapType, type ConfigMap } from "@meridian/kube";
import { parseChoice } from "@meridian/runtime";
import type { Terminal } from "../cli/terminal.ts";
import { MeridianError } from "../meridian-error.ts";
import {
  drainsElsewhere,
  isActive,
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

/** Stores a drain, in the drained cluster if possible. Each host gets its own object, and so its own expiry. */
export async function drain(request: DrainSpec, session: DrainSession): Promise<void> {
  const { fleet, terminal, now } = session;
  const { hosts, until } = request;
  const cluster = knownCluster(request.cluster, fleet);
  const store = fleet.stores.find(({ geoTag }) => geoTag === cluster) ?? firstStore(fleet);
  const { client, namespace } = store;
  const scopes = hosts?.map((host) => [host]) ?? [undefined];
  const author = { by: await userOf(client), since: now };
  const objects = scopes.map((scope) =>
    withDrainAuthor(drainConfigMap({ ...request, cluster, hosts: scope }, namespace), author),
  );
  checkAccepted(objects, store, session);

  // A context's name is rarely its geo tag, so any unreachable one may be the drained cluster's.
  const down = fleet.unreachable.includes(cluster) ? [cluster] : fleet.unreachable;
  if (store.geoTag !== cluster && down.length > 0)
    terminal.print(
      `The API server of ${down.join(", ")} is unreachable, so the drain goes through ${store.geoTag ?? "another cluster"}.`,
    );
  for (const [index, desired] of objects.entries()) {
    await createOrUpdate(client, configMapType, { desired, mutate: (current) => replaced(current, desired) });
    const end = until === undefined ? "it is undrained" : untilText(until);
    terminal.print(`Drained ${cluster} for ${hostsText(scopes[index])} until ${end}.`);
    terminal.print(`Stored as ${placeOf(store, desired)}.`);
  }

  if (store.geoTag !== undefined && store.geoTag !== cluster && until === undefined)
    terminal.printError(
      `warning: this drain cannot be removed while ${store.geoTag}, which stores it, is down; drain again with --for to give it an expiry`,
    );

  const others: FoundDrain[] = [...drainsElsewhere(fleet)];
  for (const stored of storedDrains(fleet)) {
    if (!hasName(objects, stored.object)) others.push(stored);
    // An earlier drain went through another cluster, and would keep its old expiry.
    else if (stored.store !== store) await remove(stored, session);
  }
  for (const other of overlapping(others, request, now))
    if ((other.spec.until ?? Infinity) > (until ?? Infinity))
      terminal.printError(`warning: ${stillDrained(other)}`);
  const { peersWithoutDrains = [] } = store.state ?? {};
  if (peersWithoutDrains.length > 0)
    terminal.printError(`warning: ${ignoredDrainText(cluster, peersWithoutDrains)}`);
  if (hosts !== undefined) await warnOfUnknownHosts(hosts, session);
}

/** Removes a cluster's drains, or some hosts from them. @returns whether nothing in the scope is drained any more */
export async function undrain(scope: DrainScope, session: DrainSession): Promise<boolean> {
  const { fleet, terminal, now } = session;
  const { hosts } = scope;
  const stored = overlapping(storedDrains(fleet), scope, -Infinity);
  // The drain of a cluster that has left the fleet can still be removed.
  const cluster = stored.length > 0 ? scope.cluster : knownCluster(scope.cluster, fleet);
  firstStore(fleet);
  const wider = stored.filter(({ spec }) => hosts !== undefined && spec.hosts === undefined);
  for (const each of stored.filter((candidate) => !wider.includes(candidate))) {
    const kept = hosts === undefined ? [] : (each.spec.hosts ?? []).filter((host) => !hosts.includes(host));
    await (kept.length === 0 ? remove(each, session) : narrow(each, kept, session));
  }

  const widerActive = overlapping(wider, scope, now);
  const elsewhere = overlapping(drainsElsewhere(fleet), scope, now);
  for (const each of widerActive)
    terminal.printError(`meridian: ${stillDrained(each)}; run "meridian undrain ${cluster}" without --host`);
  for (const each of elsewhere)
    terminal.printError(
      `meridian: ${stillDrained(each)}; run "meridian undrain ${cluster}" against that cluster, whose API server must be reachable`,
    );
  for (const name of fleet.unreachable)
    terminal.printError(
      `warning: the API server of ${name} is unreachable or slow, so its drains were not checked`,
    );
  if (widerActive.length + elsewhere.length > 0) return false;
  terminal.print(`${cluster} is not drained${hosts === undefined ? "" : ` for ${hostsText(hosts)}`}.`);
  return true;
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
  if (state === undefined) {
    terminal.printError(
      `warning: the namespace ${namespace} has no valid ConfigMap ${fleetStateName}, so the cluster name cannot be checked; the drain has no effect until an operator that supports drains runs there`,
    );
    return;
  }
  const kept = store.objects.filter((object) => !hasName(objects, object));
  for (const local of localDrains([...kept, ...objects], { ...state, now }))
    if (local.state === "refused" && objects.includes(local.object))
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

/** The drains of the scope's cluster that affect one of its hosts and last beyond `now`. */
function overlapping<T extends FoundDrain>(
  drains: readonly T[],
  { cluster, hosts }: DrainScope,
  now: number,
): readonly T[] {
  return drains.filter(
    (each) =>
      isSameTag(each.spec.cluster, cluster) &&
      isActive(each, now) &&
      (each.spec.hosts?.some((host) => hosts?.includes(host) ?? true) ?? true),
  );
}

function stillDrained({ spec: { cluster, hosts, until }, place }: FoundDrain): string {
  return `${cluster} stays drained for ${hostsText(hosts)} until ${untilText(until)}, because of ${place}`;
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
