import type { Controller } from "../controller/controller.ts";
import type { SourceInformer } from "../controller/source.ts";
import type { LeaderElector } from "../leader/leader-elector.ts";

/** How stale an informer cache may be before the process reports that it is not ready. */
export interface StalenessOptions {
  /** Maximum lag without an open watch, in milliseconds. Default 60,000. */
  readonly cutMsMax?: number;
  /**
   * Maximum lag with an open watch, in milliseconds. Default 720,000, because a watch without bookmarks can be idle
   * until it times out. Three minutes is enough with bookmarks, which arrive once a minute.
   */
  readonly silentMsMax?: number;
}

/**
 * A readiness check for `/readyz`. Returns true if all caches are synced and within their lag limit, and otherwise
 * describes the problems. A cache can be stale even if its watch is open.
 */
export function freshness(
  informers: readonly SourceInformer[],
  { cutMsMax = 60_000, silentMsMax = 720_000 }: StalenessOptions = {},
): true | string {
  const problems = informers.flatMap((informer) => {
    const { plural } = informer.type;
    if (!informer.hasSynced) return [`${plural} cache has not synced`];
    const lagMs = informer.lagMs();
    if (lagMs <= (informer.connected ? silentMsMax : cutMsMax)) return [];
    const seconds = Math.round(lagMs / 1000);
    return [`${plural} cache is ${seconds} s stale${informer.connected ? "" : " and has no open watch"}`];
  });
  return problems.length === 0 ? true : problems.join("; ");
}

/** A liveness check for `/healthz`. Returns true, or describes the problems that need a restart. */
export function liveness(
  controllers: readonly Pick<Controller, "name" | "counts">[],
  election?: Pick<LeaderElector, "name" | "status">,
): true | string {
  const problems = controllers
    .filter(({ counts }) => counts.stuck > 0)
    .map(({ name, counts }) => `controller ${name} has ${counts.stuck} reconcile(s) stuck past the timeout`);
  const overdueMs = election?.status.overdueMs ?? 0;
  if (overdueMs > overdueMsMax)
    problems.push(
      `lease ${election?.name} was lost ${Math.round(overdueMs / 1000)} s ago, but the leader's work is still running`,
    );
  return problems.length === 0 ? true : problems.join("; ");
}

/** How long the leader's work may keep running after the Lease is lost. */
const overdueMsMax = 10_000;
