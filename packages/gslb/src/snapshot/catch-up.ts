import type { ObservedInformer } from "@meridian/controller";
import { configMapType, secretType } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { gslbType } from "../resources/resource-types.ts";
import { pollUntil } from "../tasks/poll-until.ts";

export interface CatchUpOptions {
  readonly isApiServerBack: () => Promise<boolean>;
  /** The informers that still hold the snapshot's objects. */
  readonly outdated: () => readonly ObservedInformer[];
  /** Informers that start during the startup are restored too. */
  readonly isStarting: () => boolean;
  readonly signal: AbortSignal;
}

const checkMs = 1_000;
/** Longer than an informer's backoff and a list. A cache that takes longer may never be listed, as when RBAC forbids it. */
const catchUpMs = 60_000;

/**
 * Resolves when a replica that started from its snapshot may become the leader. Before that, it would overwrite what was
 * stored after the snapshot, such as a running failback delay.
 */
export async function catchUp(
  { clock, log }: Pick<Runtime, "clock" | "log">,
  { isApiServerBack, outdated, isStarting, signal }: CatchUpOptions,
): Promise<void> {
  while (!(await isApiServerBack())) await clock.sleep(checkMs, signal);
  for (const informer of outdated()) informer.retryNow();

  const polling = { signal, intervalMs: checkMs };
  await pollUntil({ clock }, polling, () => !isStarting());
  await pollUntil({ clock }, { ...polling, timeoutMs: catchUpMs }, () => outdated().length === 0);

  const unlisted = (): readonly ObservedInformer[] => outdated().filter(isRequired);
  if (unlisted().length > 0)
    log.warn("this replica started from the snapshot, and cannot lead until it has listed these resources", {
      resources: unlisted().map(({ type }) => type.plural),
      problem: unlisted()[0]?.status.lastFailure?.message,
      remedy: "check that RBAC allows the operator to list and watch them",
    });
  await pollUntil({ clock }, polling, () => unlisted().length === 0);
  if (outdated().length > 0)
    log.warn("timed out waiting for a list; this replica may lead with objects from the snapshot", {
      resources: outdated().map(({ type }) => type.plural),
    });
}

/**
 * ConfigMaps and Secrets hold state that cannot be computed again, and outdated Gslbs would get new grace records. The wait
 * for these has no limit.
 */
function isRequired({ type }: ObservedInformer): boolean {
  return [configMapType, secretType, gslbType].some(
    ({ group, kind }) => group === type.group && kind === type.kind,
  );
}
