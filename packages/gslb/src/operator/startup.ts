import { isForbidden } from "@meridian/kube";
import { whileWaiting } from "@meridian/runtime";
import type { Runtime } from "@meridian/runtime";
import type { OperatorConfig } from "../config/operator-config.ts";
import { watchCluster } from "../reconcile/triggers.ts";
import { registerInitialClaims } from "../reconcile/initial-claims.ts";
import { ensureNamespace } from "./own-namespace.ts";
import { withStoredSpelling } from "../config/dns-zones.ts";
import { applyConfiguredZones } from "../delegation/configured-zones.ts";
import { canonicalName } from "../decide/dns-name.ts";
import { waitAtMost } from "../tasks/wait-at-most.ts";
import type { OperatorOptions } from "./options.ts";
import type { OperatorParts } from "./wiring.ts";

/** How long the zones wait for what the first round of reconciles needs from elsewhere. */
const firstRoundMs = 15_000;
/** How often a start-up step is retried while RBAC forbids it. */
const forbiddenRetryMs = 15_000;
/** An API server answers 403 until it has loaded its roles. That must not make a signed zone start unsigned. */
const forbiddenGraceMs = 2_000;
/** After so long a configured ZoneDelegation that was deleted is made again; its zone is answered meanwhile. */
const restoreAfterMs = 1_000;

/**
 * Starts an operator's parts in the order in which they need each other, and resolves when its zones answer. Rejects with the
 * signal's reason when the operator is stopped before that.
 */
export async function startUp(
  runtime: Runtime,
  parts: OperatorParts,
  options: OperatorOptions,
): Promise<void> {
  const { config } = options;
  const { tasks, cache, publisher } = parts;
  const { keyExchanges } = parts.signing;
  for (const message of config.deprecations)
    runtime.log.warn("a deprecated setting is in use", { setting: message });
  await readCluster(runtime, parts, options);
  await readKeys(runtime, parts, config);
  if (config.peerProof === "required" && parts.peers.key === undefined)
    runtime.log.warn(
      "MERIDIAN_PEER_PROOF=required has no effect until a Secret holds the key meridian-peers",
    );
  await observeCluster(runtime, parts, options);
  startReconciling(runtime, parts, options);
  await untilDecided(runtime, parts, config);
  for (const key of cache.endpoints.lister.keys()) if (!parts.gslbs.plans.has(key)) publisher.touch(key);
  publisher.flush();
  publisher.open();
  tasks.start("lease", (signal) => parts.lease.run(signal));
  parts.delegation.start();
  if (keyExchanges !== undefined) tasks.start("DNSSEC key exchange", (signal) => keyExchanges.run(signal));
  runtime.log.info("the operator is ready", {
    geoTag: config.geoTag,
    gslbs: cache.gslbs.lister.size,
    zones: parts.servedZones.zones,
  });
}

/** Copies the cluster, and reads what was kept over the restart. */
async function readCluster(
  runtime: Runtime,
  { tasks, cache, events, geo, viewStore }: OperatorParts,
  { client, config }: OperatorOptions,
): Promise<void> {
  const { signal } = tasks;
  tasks.start("events", (ending) => events.run(ending));
  tasks.start("geo sources", (ending) => geo.run(ending));
  await whileWaiting(cache.start(tasks), signal);
  await retrying(runtime, signal, () => ensureNamespace(client, config.podNamespace, signal));
  await retrying(runtime, signal, () => viewStore.load(signal).catch(ignoreForbidden));
  tasks.start("persist peer state", (ending) => viewStore.run(ending));
}

/**
 * Reads the keys in Secrets before any peer is queried, so that a peer with the key costs one transfer and not a query per
 * host. If RBAC forbids it, the operator starts without keys and picks them up once it is allowed to.
 */
async function readKeys(
  runtime: Runtime,
  { tasks, keys, signing: { knownKeys } }: OperatorParts,
  { peerProof }: OperatorConfig,
): Promise<void> {
  const { signal } = tasks;
  const loading = new Promise<"loaded" | "forbidden">((resolve) => {
    tasks.start("watch key Secrets", async () => {
      // Loaded first, so that a zone is never signed without the known keys of its peers.
      await retrying(runtime, signal, () =>
        knownKeys.load(signal).catch((error: unknown) => {
          if (isForbidden(error)) resolve("forbidden");
          throw error;
        }),
      );
      resolve("loaded");
      await keys.run(signal);
    });
  });
  // Starting without the peer key would trust peers that do not authenticate.
  if (peerProof === "required") return whileWaiting(keys.synced, signal);
  if ((await whileWaiting(loading, signal)) === "loaded")
    await waitAtMost(runtime, { ms: firstRoundMs, signal }, Promise.race([keys.synced, keys.forbidden]));
  await waitAtMost(runtime, { ms: forbiddenGraceMs, signal }, keys.synced);
}

/** Takes note of every zone and every claim before the first reconcile: what is decided must not depend on the order. */
async function observeCluster(
  runtime: Runtime,
  parts: OperatorParts,
  { client, config, authority }: OperatorOptions,
): Promise<void> {
  const { tasks, cache, viewStore, gslbs, peerOnlyHosts, notifyRelay } = parts;
  const { zones } = parts.delegation;
  const { signal } = tasks;
  await parts.edgeServers.open(signal);
  await createZones(runtime, parts, { client, config });
  await untilZonesAreThere(runtime, parts, config);
  // Before any peer is asked: what changes after its answer is told only once.
  if (config.notify) authority.onNotify = (hint) => notifyRelay.take(hint);
  for (const zone of cache.zones.lister.list()) zones.observe(zone);
  viewStore.retainPeers((zone) => parts.members.of(zone));
  const observed = registerInitialClaims(cache, gslbs);
  await waitAtMost(runtime, { ms: firstRoundMs, signal }, observed);
  peerOnlyHosts.load();
  // However long that takes: until all claims are known, any host may be a Gslb's.
  tasks.start("prune persisted peer state", async () => {
    await whileWaiting(observed, signal);
    viewStore.retain((host) => gslbs.claims.holder(host) !== undefined || peerOnlyHosts.has(host));
  });
}

function startReconciling(runtime: Runtime, parts: OperatorParts, options: OperatorOptions): void {
  const { tasks, cache, gslbs, peerOnlyHosts, publisher } = parts;
  const { zones } = parts.delegation;
  parts.instrumentation.watch(cache, gslbs);
  watchCluster({ tasks, cache, gslbs, zones, publisher }, async () => {
    // Not at once: kubectl waits for ever for an object to be gone that is there again before it looks.
    await runtime.clock.sleep(restoreAfterMs, tasks.signal);
    await createZones(runtime, parts, options);
  });
  zones.enqueueAll();
  gslbs.enqueueAll();
  tasks.start("zone delegations", (signal) => zones.controller.run(signal));
  cache.endpoints.addHandler({
    onAdd: (object) => peerOnlyHosts.touchEndpoint(object),
    onUpdate: (_old, object) => peerOnlyHosts.touchEndpoint(object),
    onDelete: (object) => peerOnlyHosts.touchEndpoint(object),
  });
  parts.election.start("leader election", (signal) => parts.leadership.run(signal));
  tasks.start("hosts that only peers declare", (signal) => peerOnlyHosts.controller.run(signal));
  parts.migration.start();
  tasks.start(
    "gslbs",
    parts.lease.vital("the Gslb controller", (signal) => gslbs.run(signal)),
  );
  tasks.start("annotated ingresses", (signal) => parts.annotatedIngresses.controller.run(signal));
}

/** Until everything was decided once, so that nothing known dead is answered; peers, keys and places are not waited for without end. */
async function untilDecided(runtime: Runtime, parts: OperatorParts, config: OperatorConfig): Promise<void> {
  const known = Promise.all([parts.geo.opened, firstKeys(runtime, parts, config)]);
  const decided = known.then(() => parts.gslbs.controller.idle());
  await waitAtMost(runtime, { ms: firstRoundMs, signal: parts.tasks.signal }, decided);
  // However long it takes, since it waits for nobody: the hosts of a Gslb without plan and DNSEndpoint would be denied.
  for (const key of [...parts.cache.gslbs.lister.keys()])
    while (parts.gslbs.isUnseen(key)) await runtime.clock.sleep(20, parts.tasks.signal);
}

function createZones(
  runtime: Runtime,
  { cache, tasks: { signal } }: OperatorParts,
  { client, config }: Pick<OperatorOptions, "client" | "config">,
): Promise<void> {
  const present = () => cache.zones.lister.list();
  const zones = () =>
    withStoredSpelling(
      config.zones,
      present().map(({ spec }) => spec?.loadBalancedZone ?? ""),
    );
  return retrying(runtime, signal, () =>
    applyConfiguredZones({ client, zones: zones(), present, log: runtime.log, signal }).catch(
      (error: unknown) => {
        // A ZoneDelegation that may not be updated is served as it is.
        if (!isForbidden(error) || !configuredZonesExist(cache, config)) throw error;
      },
    ),
  );
}

/** Waits until peers have reported their signing keys and their hosts. */
async function firstKeys(
  { clock }: Pick<Runtime, "clock">,
  { tasks: { signal }, signing: { keyExchanges }, peers }: OperatorParts,
  { peerDeadlineMs }: OperatorConfig,
): Promise<void> {
  await Promise.all([
    keyExchanges?.round(signal),
    // A name that peers carry must not be denied before they could tell of it.
    Promise.race([peers.heard(), clock.sleep(2 * peerDeadlineMs, signal).catch(() => {})]),
  ]);
}

/** Waits until the copy shows the ZoneDelegations that were just created, so that no host looks homeless meanwhile. */
async function untilZonesAreThere(
  runtime: Runtime,
  { cache, tasks }: OperatorParts,
  config: OperatorConfig,
): Promise<void> {
  for (let waitedMs = 0; waitedMs < firstRoundMs && !configuredZonesExist(cache, config); waitedMs += 20) {
    await runtime.clock.sleep(20, tasks.signal);
  }
}

function configuredZonesExist(cache: OperatorParts["cache"], config: OperatorConfig): boolean {
  const names = new Set(
    cache.zones.lister.list().map((zone) => canonicalName(zone.spec?.loadBalancedZone ?? "")),
  );
  return config.zones.every(({ loadBalancedZone }) => names.has(canonicalName(loadBalancedZone)));
}

function ignoreForbidden(error: unknown): void {
  if (!isForbidden(error)) throw error;
}

/** Runs what an API server that is not up yet makes fail, until it succeeds or the signal aborts. */
async function retrying(runtime: Runtime, signal: AbortSignal, attempt: () => Promise<void>): Promise<void> {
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
