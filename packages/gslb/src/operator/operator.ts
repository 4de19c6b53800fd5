import type { SourceInformer } from "@meridian/controller";
import type { GeoStatus, LastGoodGeo } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import type { Explanation } from "../decide/explanation.ts";
import { explain, type ExplainFacts } from "../observability/explain.ts";
import { coveringWildcard } from "../observability/covering-wildcard.ts";
import type { BalancerReadings } from "../observability/balancer-readings.ts";
import { waitAtMost } from "../tasks/wait-at-most.ts";
import { TaskScope } from "../tasks/task-scope.ts";
import type { OperatorOptions } from "./options.ts";
import { assembleOperator, type OperatorParts } from "./wiring.ts";
import { startUp } from "./startup.ts";

/** How long a stop waits for what was decided to be written. */
const drainMs = 2_000;

/** A running operator. */
export interface Operator {
  /**
   * Resolves when every copy is complete, each Gslb was looked at once and the zones answer. Rejects when the operator is
   * stopped before that.
   */
  readonly ready: Promise<void>;
  /** How this cluster answers for a host now, and why. Asks nobody. */
  explain(host: string): Explanation;
  /** The copies of what is in the cluster, for metrics. */
  readonly copies: readonly SourceInformer[];
  /** What can be read of it at any time, for metrics. */
  readonly readings: BalancerReadings;
  /** What answers of `geoip` hosts go by, for metrics: the age of the database above all. */
  geo(): GeoStatus;
  /** For the operator that takes its place. */
  lastGoodGeo(): LastGoodGeo;
  /** Why it does not do its work, and is to be started again; `undefined` while it does. */
  readonly problem: string | undefined;
  /** Writes what was decided, for two seconds at most, and stops all loops; resolves when none is left. What was published stays. */
  stop(): Promise<void>;
}

/** An operator that may be one of several replicas. */
export interface OperatorReplica extends Operator {
  /** Flushes pending writes, for two seconds at most, and hands leadership to another replica. DNS answers stay up to date. */
  resign(): Promise<void>;
}

/**
 * Starts the balancer of one cluster: everything between its API server and its DNS server. Returns at once; the work goes
 * on until `stop`.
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
  ready.catch((error: unknown) => {
    if (!tasks.signal.aborted) runtime.log.error("failed to start the operator", { error });
  });
  // The next start answers what is stored until it has heard the peers. Rejects only where it is stopped already.
  const flushWrites = (): Promise<void> =>
    waitAtMost(runtime, { ms: drainMs, signal: tasks.signal }, parts.gslbs.drain()).catch(() => {});
  return {
    ready,
    explain: (host) => explainHost(parts, { host, geoTag: options.config.geoTag, now: runtime.clock.now() }),
    copies: parts.cache.all,
    readings: parts.instrumentation.readings({
      ...parts,
      config: options.config,
      zones: () => parts.servedZones.zones,
    }),
    geo: () => parts.geo.status,
    lastGoodGeo: () => parts.geo.lastGood,
    get problem() {
      return parts.lease.problem;
    },
    async resign() {
      await flushWrites();
      parts.election.abort(new Error("this replica is shutting down"));
    },
    async stop() {
      await flushWrites();
      options.authority.onNotify = undefined;
      await tasks.close(new Error("the operator was stopped"));
      await ready.catch(() => {});
    },
  };
}

function explainHost(
  { gslbs, views, peers, publisher, peerOnlyHosts }: OperatorParts,
  asked: Pick<ExplainFacts, "host" | "geoTag" | "now">,
): Explanation {
  const { host } = asked;
  const holder = gslbs.claims.holder(host);
  const zone = publisher.zoneOf(host);
  return explain({
    ...asked,
    holder,
    isPeerOnly: peerOnlyHosts.has(host),
    wildcard: zone === undefined ? undefined : coveringWildcard(host, zone.origin, gslbs.claims),
    hosts: gslbs.claims.hosts,
    latest: holder === undefined ? undefined : gslbs.latest(holder),
    views: views.of(host),
    sessions: zone === undefined ? [] : peers.sessions(zone.origin),
    zone,
  });
}
