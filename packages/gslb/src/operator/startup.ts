import type { KubeClient } from "@meridian/controller";
import { isAlreadyExists, isForbidden, isNotFound, namespaceType, type Namespace } from "@meridian/kube";
import { whileWaiting, type Runtime } from "@meridian/runtime";
import { delaySecondsOf } from "../decide/traffic/failback.ts";
import { withStoredSpelling } from "../config/dns-zones.ts";
import type { OperatorConfig } from "../config/operator-config.ts";
import { applyConfiguredZones, isDelegationOf } from "../delegation/configured-zones.ts";
import { canonicalName } from "../names/dns-name.ts";
import { RelayServer } from "../peers/relay/relay-server.ts";
import { registerInitialClaims } from "../reconcile/initial-claims.ts";
import { watchCluster } from "../reconcile/triggers.ts";
import { stopUnusedInformers } from "../reconcile/unused-informers.ts";
import { renewLease } from "../replicas/renew-lease.ts";
import { pollUntil } from "../tasks/poll-until.ts";
import { waitAtMost } from "../tasks/wait-at-most.ts";
import type { OperatorOptions } from "./options.ts";
import type { OperatorParts } from "./wiring/assemble.ts";

/** The longest that a startup step waits for peers, informers or the first reconciles. */
const stepTimeoutMs = 15_000;
const relistTimeoutMs = 30_000;
/** The longest delay between retries of a step that RBAC forbids. */
const forbiddenRetryMs = 15_000;
/** An API server answers 403 until it has loaded its roles. That must not make a signed zone start unsigned. */
const forbiddenGraceMs = 2_000;
/** The delay before a deleted ZoneDelegation from the settings is recreated. Its zone is served meanwhile. */
const restoreAfterMs = 1_000;
/** How long the first reconciles wait for the peers, per 100 Gslbs. It is less than a second reconcile would take. */
const peerHeadStartMs = 15;
const pruneIntervalMs = 3_600_000;

/**
 * Starts the operator's parts in dependency order, and resolves when its zones are served. Rejects with the signal's
 * reason if the operator is stopped first.
 */
export async function startUp(
  runtime: Runtime,
  parts: OperatorParts,
  options: OperatorOptions,
): Promise<void> {
  const { config } = options;
  for (const message of config.deprecations)
    runtime.log.warn("a deprecated setting is in use", { setting: message });
  parts.fleetReporting.watchPublishing();
  await parts.snapshot.open(parts.leadership, parts.cache.budget);
  watchSerials(parts, config);
  await syncCaches(runtime, parts, options);
  await Promise.all([loadKeys(runtime, parts, config), loadFleetState(runtime, parts)]);
  if (config.peerProof === "required" && parts.peers.key === undefined)
    runtime.log.warn("MERIDIAN_PEER_AUTH=required has no effect until a Secret holds the key meridian-peers");
  await registerZonesAndHosts(runtime, parts, options);
  startRelaying(runtime, parts, options);
  parts.restartSharing.start();
  startControllers(runtime, parts, options);
  const isFirstStart = !hasServedGslb(parts.cache);
  await waitForNewHosts(runtime, parts, config);
  startPlanning(runtime, parts);
  await waitForFirstPlans(runtime, parts, config);
  if (isFirstStart) await planOmittedGslbs(runtime, parts, config);
  startServing(runtime, parts);
  parts.fleetReporting.start();
  parts.history.start();
  parts.tasks.start("store deletion grace periods", (signal) => parts.graceStore.run(signal));
  parts.watchSiblings();
  parts.tasks.startLoop("outside checks", runtime.clock, (signal) => parts.outside.run(signal));
  parts.answerMonitor.start();
  parts.snapshot.startSaving();
  runtime.log.info("the operator is ready", {
    geoTag: config.geoTag,
    gslbs: parts.cache.gslbs.lister.size,
    zones: parts.servedZones.zones,
  });
}

/** Only another replica or a snapshot makes this worth a watch. */
function watchSerials({ tasks, serials, serialWatcher }: OperatorParts, config: OperatorConfig): void {
  if (!config.leaderElection && config.snapshot === undefined) return;
  serialWatcher.on("change", () => serials.observe(serialWatcher.objects));
  tasks.start("watch the serials", (signal) => serialWatcher.run(signal));
}

async function syncCaches(
  runtime: Runtime,
  { tasks, cache, events, geo, viewStore, snapshot }: OperatorParts,
  { client, config }: OperatorOptions,
): Promise<void> {
  tasks.start("events", (signal) => events.run(signal));
  tasks.start("geo sources", (signal) => geo.run(signal));
  await whileWaiting(cache.start(tasks), tasks.signal);
  await snapshot.unlessRestored((signal) =>
    retry(runtime, signal, () => ensureNamespace(client, config.podNamespace, signal)),
  );
  await snapshot.load(viewStore, (signal) =>
    retry(runtime, signal, () => viewStore.load(signal).catch(ignoreForbidden)),
  );
  tasks.start("persist peer state", (signal) => viewStore.run(signal));
}

/**
 * Reads the keys in Secrets before any peer is queried, so that a peer with the key costs one transfer and not a query per
 * host. If RBAC forbids it, the operator starts without keys and picks them up once it is allowed to.
 */
async function loadKeys(
  runtime: Runtime,
  { tasks, keys, snapshot, signing: { knownKeys } }: OperatorParts,
  { peerProof }: OperatorConfig,
): Promise<void> {
  const { signal } = tasks;
  const loading = new Promise<"loaded" | "forbidden">((resolve) => {
    tasks.start("watch key Secrets", async () => {
      // Loaded first, so that a zone is never signed without the known keys of its peers.
      await snapshot.load(knownKeys, (step) =>
        retry(runtime, step, () =>
          knownKeys.load(step).catch((error: unknown) => {
            if (isForbidden(error)) resolve("forbidden");
            throw error;
          }),
        ),
      );
      resolve("loaded");
      await keys.run(signal);
    });
  });
  // Starting without the peer key would trust peers that do not authenticate.
  if (peerProof === "required") return whileWaiting(keys.synced, signal);
  // No timeout: an API server that fails now must not make a signed zone start unsigned.
  if ((await whileWaiting(loading, signal)) === "loaded")
    await whileWaiting(Promise.race([keys.synced, keys.forbidden]), signal);
  await waitAtMost(runtime, { ms: forbiddenGraceMs, signal }, keys.synced);
}

/** Loads this cluster's standing and requests, and its peers' last drains. If RBAC forbids it, the operator starts without them. */
async function loadFleetState(runtime: Runtime, parts: OperatorParts): Promise<void> {
  const { tasks, drains, failbackWatcher, graceWatcher, standingStore, fleetReporting } = parts;
  const { signal } = tasks;
  tasks.start("watch drains", () => drains.run(signal));
  tasks.start("watch failback requests", () => failbackWatcher.run(signal));
  tasks.start("watch deletion grace periods", () => graceWatcher.run(signal));
  tasks.start("store the standing", () => standingStore.run(signal));
  await parts.snapshot.load(fleetReporting.store, (step) =>
    retry(runtime, step, () => fleetReporting.store.load(step).catch(ignoreForbidden)),
  );
  await waitAtMost(
    runtime,
    { ms: stepTimeoutMs, signal },
    Promise.all([drains.loaded, failbackWatcher.loaded, graceWatcher.loaded, standingStore.loaded]),
  );
  tasks.startLoop("track the standing", runtime.clock, () => parts.standings.run(signal));
}

/** Registers every zone and host claim before the first reconcile, so that plans do not depend on reconcile order. */
async function registerZonesAndHosts(
  runtime: Runtime,
  parts: OperatorParts,
  { client, config, authority }: OperatorOptions,
): Promise<void> {
  const { tasks, cache, viewStore, gslbs, peerOnlyHosts } = parts;
  const { zones } = parts.delegation;
  const { signal } = tasks;
  await parts.edgeServers.open(signal);
  await parts.snapshot.unlessRestored(
    (step) => createZones(runtime, { ...parts, signal: step }, { client, config }),
    () => configuredZonesExist(cache, config),
  );
  // Until the cache has the new ZoneDelegations, their hosts would appear to be outside every zone.
  await pollUntil(runtime, { signal, timeoutMs: stepTimeoutMs }, () => configuredZonesExist(cache, config));
  // Listen before any peer is queried, because a peer sends a NOTIFY only once for each later change.
  authority.onNotify = parts.handleNotify;
  zones.observeAll();
  viewStore.retainPeers((zone) => parts.members.of(zone));
  peerOnlyHosts.reserve();
  // Objects that were listed before the Gslbs that use them may have been omitted, and must be listed again.
  await waitForOmitted(runtime, parts, relistTimeoutMs);
  for (const key of cache.endpoints.lister.keys())
    if (!cache.canonicalGslbs.lister.has(key)) parts.endpointAdmission?.reserve(key);
  const registered = registerInitialClaims(cache, gslbs, runtime.log);
  await waitAtMost(runtime, { ms: stepTimeoutMs, signal }, registered);
  peerOnlyHosts.load();
  // No timeout: until all claims are known, any host may belong to a Gslb.
  tasks.start("prune persisted peer state", async () => {
    await whileWaiting(registered, signal);
    const isInUse = (host: string): boolean =>
      gslbs.claims.holder(host) !== undefined || peerOnlyHosts.has(host);
    viewStore.retain(isInUse);
    for (;;) {
      parts.hostStates.releaseUnused(isInUse);
      await runtime.clock.sleep(pruneIntervalMs, signal);
    }
  });
}

/** Waits for the omitted objects that fit the cache budget now. @returns whether there were any */
async function waitForOmitted(
  runtime: Runtime,
  { cache, tasks: { signal } }: OperatorParts,
  timeoutMs: number,
): Promise<boolean> {
  const isComplete = cache.budget?.settle();
  if (isComplete === undefined || isComplete()) return false;
  await pollUntil(runtime, { signal, timeoutMs }, isComplete);
  return true;
}

/** Answers clusters that cannot reach a peer themselves, and outside observers, until the operator stops. */
function startRelaying(
  { clock }: Runtime,
  { tasks, peers, outside }: OperatorParts,
  { authority }: OperatorOptions,
): void {
  tasks.signal.throwIfAborted();
  const relay = new RelayServer({
    clock,
    sessions: (zone) => peers.sessions(zone),
    isWithheld: () => authority.lease?.isOver === true,
  });
  authority.onSignedQuery = (request) => relay.intercept(request) ?? outside.intercept(request);
  tasks.signal.addEventListener("abort", () => {
    authority.onSignedQuery = undefined;
    relay[Symbol.dispose]();
  });
}

function startControllers(runtime: Runtime, parts: OperatorParts, options: OperatorOptions): void {
  const { tasks, cache, gslbs, peerOnlyHosts, publisher } = parts;
  const { zones } = parts.delegation;
  parts.instrumentation.watch(cache, gslbs);
  watchCluster({ clock: runtime.clock, tasks, cache, gslbs, zones, publisher }, async () => {
    // Delayed, because `kubectl delete` hangs if the object is recreated before it sees the deletion.
    await runtime.clock.sleep(restoreAfterMs, tasks.signal);
    await createZones(runtime, { ...parts, signal: tasks.signal }, options);
  });
  zones.enqueueAll();
  gslbs.enqueueAll();
  tasks.start("stop unused informers", (signal) =>
    stopUnusedInformers({ clock: runtime.clock, cache, gslbs }, signal),
  );
  tasks.start("zone delegations", (signal) => zones.controller.run(signal));
  cache.endpoints.addHandler({ onKey: ({ key }) => peerOnlyHosts.touchEndpoint(key) });
  parts.election.start("leader election", (signal) => parts.leadership.run(signal));
  const { client, config } = options;
  if (options.renewsLease === true && !config.leaderElection)
    tasks.start("renew the Lease", (signal) =>
      renewLease(runtime, { client, namespace: config.podNamespace, holder: config.geoTag }, signal),
    );
  tasks.start("hosts that only peers declare", (signal) => peerOnlyHosts.controller.run(signal));
  parts.migration.start();
  parts.provisioning.start("annotated ingresses", (signal) =>
    parts.annotatedIngresses.controller.run(signal),
  );
}

/**
 * If most hosts have no stored answer, waits until the peers have been queried. Without the peer key that can take seconds,
 * during which a secondary would store and serve its own addresses.
 */
async function waitForNewHosts(
  runtime: Runtime,
  { tasks: { signal }, cache, gslbs, servedZones, views }: OperatorParts,
  { peerDeadlineMs }: OperatorConfig,
): Promise<void> {
  const isNew = (host: string): boolean => {
    const key = gslbs.claims.holder(host);
    return key !== undefined && !cache.endpoints.lister.has(key);
  };
  const isUnknown = (host: string): boolean => views.hasUnknown(host);
  let hosts = servedZones.zones.flatMap((zone) => views.hosts(canonicalName(zone)));
  // A few new Gslbs must not prolong a restart for all the others.
  if (hosts.filter(isNew).length <= hosts.length / 2) return;
  const endMs = runtime.clock.monotonicMs() + stepTimeoutMs;
  let countBefore = Infinity;
  while ((hosts = hosts.filter(isUnknown)).length > 0) {
    const timeoutMs = Math.min(2 * peerDeadlineMs, endMs - runtime.clock.monotonicMs());
    if (hosts.length === countBefore || timeoutMs <= 0)
      return runtime.log.warn(
        "timed out waiting for peers; the first answers for new hosts may omit their targets",
        { hosts: hosts.length },
      );
    countBefore = hosts.length;
    // From the end, because the first hosts are queried first.
    await pollUntil(runtime, { signal, timeoutMs }, () => hosts.findLast(isUnknown) === undefined);
  }
}

function startPlanning(runtime: Runtime, parts: OperatorParts): void {
  const { tasks, cache, gslbs } = parts;
  tasks.start(
    "gslbs",
    parts.watchdog.vital("the Gslb controller", async (signal) => {
      // A Gslb that is planned before the peers' targets arrive must be planned again.
      const ms = Math.floor(cache.gslbs.lister.size / 100) * peerHeadStartMs;
      if (ms > 0) await waitAtMost(runtime, { ms, signal }, parts.peers.synced());
      await gslbs.run(signal);
    }),
  );
}

/**
 * Waits until every Gslb has been planned, so that no target known to be down is served. The wait for peers, their keys
 * and GeoIP data has a timeout.
 */
async function waitForFirstPlans(
  runtime: Runtime,
  parts: OperatorParts,
  config: OperatorConfig,
): Promise<void> {
  const { tasks, cache, geo, gslbs } = parts;
  const { signal } = tasks;
  const inputsLoaded = Promise.all([geo.opened, waitForPeers(runtime, parts, config)]);
  const planned = inputsLoaded.then(() =>
    // A namespace that keeps changing can keep the queue from ever becoming empty.
    Promise.race([gslbs.controller.idle(), waitForFirstViews(runtime, parts).then(() => gslbs.caughtUp())]),
  );
  await waitAtMost(runtime, { ms: stepTimeoutMs, signal }, planned);
  // No timeout: planning needs no I/O, and the hosts of a Gslb with neither plan nor DNSEndpoint would get NXDOMAIN.
  for (const key of [...cache.gslbs.lister.keys()])
    await pollUntil(runtime, { signal }, () => !gslbs.awaitsFirstReconcile(key));
}

function hasServedGslb({ gslbs: { lister } }: OperatorParts["cache"]): boolean {
  for (const key of lister.keys()) if (lister.get(key)?.status?.servers?.length) return true;
  return false;
}

/**
 * Served Gslbs take less of the cache budget than new ones, so planning can make room for omitted ones, whose hosts would get
 * NXDOMAIN. Only a first start waits for them, so that one namespace cannot prolong a restart for the others.
 */
async function planOmittedGslbs(
  runtime: Runtime,
  parts: OperatorParts,
  config: OperatorConfig,
): Promise<void> {
  const endMs = runtime.clock.monotonicMs() + relistTimeoutMs;
  const remainingMs = (): number => endMs - runtime.clock.monotonicMs();
  while (remainingMs() > 0 && (await waitForOmitted(runtime, parts, remainingMs())))
    await waitForFirstPlans(runtime, parts, config);
}

/** Waits until every peer has been queried for the hosts that are tracked now. */
async function waitForFirstViews(
  runtime: Runtime,
  { tasks: { signal }, servedZones, views }: OperatorParts,
): Promise<void> {
  const hosts = servedZones.zones.flatMap((zone) => views.hosts(canonicalName(zone)));
  await pollUntil(runtime, { signal, timeoutMs: stepTimeoutMs }, () => {
    while (hosts.length > 0 && !views.hasUnknown(hosts.at(-1)!)) hosts.pop();
    return hosts.length === 0;
  });
}

/** Loads the remaining DNSEndpoints, starts answering, and only then delegates the zones. */
function startServing({ clock }: Runtime, parts: OperatorParts): void {
  const { tasks, cache, gslbs, publisher, standings, watchdog, delegation, signing } = parts;
  for (const key of cache.endpoints.lister.keys())
    if (!gslbs.plans.has(key) && publisher.claimsOf(key).length === 0) publisher.touch(key);
  publisher.flush();
  publisher.open();
  tasks.start("plan large Gslbs", (signal) => gslbs.slices.run(signal));
  standings.startServing();
  tasks.start("watchdog", (signal) => watchdog.run(signal));
  delegation.start();
  const { keyExchanges } = signing;
  if (keyExchanges !== undefined)
    tasks.startLoop("DNSSEC key exchange", clock, (signal) => keyExchanges.run(signal));
}

function createZones(
  runtime: Runtime,
  {
    cache,
    provisioning,
    signal,
  }: Pick<OperatorParts, "cache" | "provisioning"> & { readonly signal: AbortSignal },
  { client, config }: Pick<OperatorOptions, "client" | "config">,
): Promise<void> {
  const present = () => cache.zones.lister.list();
  const zones = () =>
    withStoredSpelling(
      config.zones,
      present().map(({ spec }) => spec?.loadBalancedZone ?? ""),
    );
  return retry(runtime, signal, async () => {
    if (provisioning.signal.aborted) return;
    await applyConfiguredZones({ client, zones: zones(), present, log: runtime.log, signal }).catch(
      (error: unknown) => {
        // A ZoneDelegation that may not be updated is served as it is.
        if (!isForbidden(error) || !configuredZonesExist(cache, config)) throw error;
      },
    );
  });
}

/** Waits until peers have reported their signing keys, their hosts, and any outage of this cluster. */
async function waitForPeers(
  { clock }: Pick<Runtime, "clock">,
  {
    tasks: { signal },
    signing: { keyExchanges },
    peers,
    gslbs,
    fleetReporting,
    restartSharing,
  }: OperatorParts,
  { peerDeadlineMs }: OperatorConfig,
): Promise<void> {
  const timeoutMs = 2 * peerDeadlineMs;
  // The answer from before a crash may name this cluster, which must now wait for its failback delay.
  const holdsDelayedHost = (): boolean =>
    [...gslbs.plans.values()].some(
      ({ plan: { policy, hosts } }) =>
        delaySecondsOf(policy.policy) !== undefined && hosts.some(({ held }) => held),
    );
  const outageKnown = gslbs
    .caughtUp()
    .then(() => fleetReporting.ownOutageKnown(signal))
    .then(() => pollUntil({ clock }, { signal, timeoutMs }, () => !holdsDelayedHost()));
  await Promise.all([
    keyExchanges?.round(signal),
    // A host that only peers declare must not get NXDOMAIN before they have had time to report it.
    Promise.race([
      Promise.all([peers.synced(), outageKnown]),
      clock.sleep(timeoutMs, signal).catch(() => {}),
    ]),
  ]);
  // Copy a restarting peer's targets first, so that this replica answers like the others.
  await restartSharing.catchUp();
}

function configuredZonesExist(cache: OperatorParts["cache"], config: OperatorConfig): boolean {
  const present = cache.zones.lister.list();
  return config.zones.every((zone) => present.some((object) => isDelegationOf(object, zone)));
}

function ignoreForbidden(error: unknown): void {
  if (!isForbidden(error)) throw error;
}

/** Retries with exponential backoff until success or abort, because the API server may still be down. */
async function retry(runtime: Runtime, signal: AbortSignal, attempt: () => Promise<void>): Promise<void> {
  for (let failures = 0; ; failures += 1) {
    try {
      return await attempt();
    } catch (error) {
      signal.throwIfAborted();
      runtime.log.warn("a startup step failed; retrying", { error });
      const waitMsMax = isForbidden(error) ? forbiddenRetryMs : 5_000;
      await runtime.clock.sleep(Math.min(waitMsMax, 100 * 2 ** failures), signal);
    }
  }
}

/**
 * Creates the namespace for the operator's own objects if it is missing. In a real cluster the operator's Pod runs in
 * it, so the operator needs no RBAC permission to read or create namespaces.
 */
async function ensureNamespace(client: KubeClient, name: string, signal: AbortSignal): Promise<void> {
  try {
    await client.get<Namespace>(namespaceType, { name }, { signal });
    return;
  } catch (error) {
    if (isForbidden(error)) return;
    if (!isNotFound(error)) throw error;
  }
  try {
    await client.create<Namespace>(
      namespaceType,
      { apiVersion: "v1", kind: "Namespace", metadata: { name } },
      { signal },
    );
  } catch (error) {
    if (!isForbidden(error) && !isAlreadyExists(error)) throw error;
  }
}
