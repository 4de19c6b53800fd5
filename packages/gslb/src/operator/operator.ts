import type { SourceInformer } from "@meridian/controller";
import type { GeoStatus, LastGoodGeo, Zone } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import { withChallenges } from "../acme/explain-challenges.ts";
import { budgetReadings } from "../budget/budget-readings.ts";
import type { Explanation } from "../decide/explanation.ts";
import { canonicalName, isInZone, matchingHost, suffixesOf } from "../names/dns-name.ts";
import { explain, type ExplainFacts } from "../observability/explain.ts";
import type { BalancerReadings } from "../observability/metric-sources.ts";
import { announceRestart, announceWhenLast } from "../replicas/announce-restart.ts";
import { TaskScope } from "../tasks/task-scope.ts";
import { waitAtMost } from "../tasks/wait-at-most.ts";
import { overBudgetObjects } from "./describe-cluster.ts";
import type { OperatorOptions } from "./options.ts";
import { startUp } from "./startup.ts";
import { assembleOperator, type OperatorParts } from "./wiring/assemble.ts";

/** How long shutdown waits for pending writes. */
const drainMs = 2_000;

/** A running operator. */
export interface Operator {
  /**
   * Resolves when the informer caches have synced, each Gslb has been reconciled once and the zones are served. Rejects
   * if the operator is stopped first.
   */
  readonly ready: Promise<void>;
  /** Explains this cluster's current answer for a host. Sends no queries. */
  explain(host: string): Explanation;
  /** The operator's informers, for metrics. */
  readonly copies: readonly SourceInformer[];
  /** Live state for metrics. */
  readonly readings: BalancerReadings;
  /** The state of the location data for `geoip` hosts, including the database's age, for metrics. */
  geo(): GeoStatus;
  /** The last usable location data, to pass to a replacement operator. */
  lastGoodGeo(): LastGoodGeo;
  /** Why the operator is unhealthy and should be restarted, or `undefined` if it is healthy. */
  readonly problem: string | undefined;
  /** Flushes pending writes for up to two seconds, then stops all tasks. Published zones remain. */
  stop(): Promise<void>;
}

/** An operator that may be one of several replicas. */
export interface OperatorReplica extends Operator {
  /**
   * Stops creating objects and delegating zones, flushes pending writes for two seconds at most, and hands leadership to
   * another replica. DNS answers stay up to date.
   */
  resign(): Promise<void>;
  /**
   * Announces to the peers a shutdown in `delayMs`, as soon as no other replica is ready. Returns how many milliseconds they
   * need to see it.
   */
  announceRestart(delayMs?: number): number;
  /** Whether the DNS Service has this Pod, and another one that is ready. */
  hasReadySibling(): boolean;
  /** The age of the local snapshot while this replica answers from it, and otherwise `undefined`. */
  snapshotAgeSeconds(): number | undefined;
  /** Whether the last attempt to write the local snapshot failed. */
  isSnapshotWriteFailing(): boolean;
}

/**
 * Starts the operator of one cluster, which turns objects in its API server into zones in its DNS server. Returns
 * immediately, and runs until `stop` is called.
 *
 *     const operator = startOperator(runtime, { client, config, authority, dnsClient });
 *     await operator.ready;
 *     operator.explain("app.cloud.example.com").decision?.picked; // ["eu"]
 *     await operator.stop();
 */
export function startOperator(runtime: Runtime, options: OperatorOptions): OperatorReplica {
  const tasks = new TaskScope(runtime.log);
  const parts = assembleOperator(runtime, options, tasks);
  const ready = startUp(runtime, parts, options);
  let startProblem: string | undefined;
  ready.catch((error: unknown) => {
    if (tasks.signal.aborted) return;
    startProblem = "the operator failed to start; see its log";
    runtime.log.error("failed to start the operator", { error });
  });
  // After a restart the stored records are served until the peers reply. The wait only rejects if the operator has
  // already stopped.
  const flushWrites = (): Promise<void> =>
    waitAtMost(
      runtime,
      { ms: drainMs, signal: tasks.signal },
      Promise.all([
        parts.gslbs.drain(),
        parts.standingStore.drain(),
        parts.history.store.drain(tasks.signal).catch(() => {}),
      ]),
    ).catch(() => {});
  return {
    ready,
    explain: (host) => explainHost(parts, { host, geoTag: options.config.geoTag, now: runtime.clock.now() }),
    copies: parts.cache.all,
    readings: parts.instrumentation.readings({
      ...parts,
      config: options.config,
      authority: options.authority,
      rejectedWrites: options.rejectedWrites,
      zones: () => parts.servedZones.zones,
    }),
    geo: () => parts.geo.status,
    lastGoodGeo: () => parts.geo.lastGood,
    get problem() {
      return startProblem ?? parts.watchdog.problem;
    },
    snapshotAgeSeconds: () => parts.snapshot.ageSeconds,
    isSnapshotWriteFailing: () => parts.snapshot.isWriteFailing,
    hasReadySibling: () => parts.siblings().length > 0,
    announceRestart(delayMs = 0) {
      const announce = (): number => {
        parts.standings.prepareRestart();
        return announceRestart({ ...options, ...parts, zones: parts.servedZones.zones });
      };
      return announceWhenLast(runtime.clock, { ...parts, delayMs, announce });
    },
    async resign() {
      const reason = new Error("this replica is shutting down");
      parts.provisioning.abort(reason);
      await flushWrites();
      parts.election.abort(reason);
    },
    async stop() {
      const reason = new Error("the operator was stopped");
      parts.provisioning.abort(reason);
      await flushWrites();
      options.authority.onNotify = undefined;
      await tasks.close(reason);
      await ready.catch(() => {});
    },
  };
}

function explainHost(
  { cache, budget, gslbs, views, peers, publisher, peerOnlyHosts, fleet }: OperatorParts,
  query: Pick<ExplainFacts, "host" | "geoTag" | "now">,
): Explanation {
  const zone = publisher.zoneOf(query.host);
  const name = canonicalName(query.host);
  const host =
    zone === undefined ? name : answeringHost(name, zone, [...gslbs.claims.hosts, ...peerOnlyHosts.hosts]);
  const holder = gslbs.claims.holder(host);
  const explanation = explain({
    ...query,
    host,
    holder,
    gslb: holder === undefined ? undefined : cache.gslbs.lister.get(holder),
    isPeerOnly: peerOnlyHosts.has(host),
    peerOnlyDecision: peerOnlyHosts.decision(host),
    hosts: gslbs.claims.hosts,
    latest: holder === undefined ? undefined : gslbs.plans.get(holder),
    plans: gslbs.plans,
    overBudget: overBudgetObjects(budgetReadings({ cache, budget })),
    views: views.of(host),
    sessions: zone === undefined ? [] : peers.sessions(zone.origin),
    dampedUntil: zone && fleet.zones.get(zone.origin)?.dampedUntil,
    zone,
  });
  return withChallenges(
    { ...explanation, host: query.host, ...(host !== name && { wildcard: host }) },
    publisher.challenges,
  );
}

/** Like `matchingHost`. The records of plain DNSEndpoints also keep a wildcard from covering the names at and below them. */
function answeringHost(name: string, zone: Zone, hosts: readonly string[]): string {
  const existing = suffixesOf(name).filter(
    (each) => isInZone(each, zone.origin) && zone.recordSetsOf(each).length > 0,
  );
  return matchingHost(name, [zone.origin], [...hosts, ...existing]);
}
