import { deepEqual, isConflict, isNotFound } from "@meridian/kube";
import { Wakeup } from "@meridian/runtime";
import { storedUsage } from "../admission/quota/stored-usage.ts";
import { limitedNames, type ResourceQuota } from "../admission/quota/usage.ts";
import { listInNamespace } from "../admission/stored-objects.ts";
import type { ApiContext } from "../context/api-context.ts";
import { listAndWatch } from "../context/list-and-watch.ts";
import { collectionPrefix, refOf, rootKey } from "../objects/object-store.ts";
import { asObject, type ServedResource } from "../resource/definition.ts";
import { formatAmount, sum, zero } from "../resource/resource-amounts.ts";
import { updateObject } from "../verbs/update-object.ts";

/** The pause after each round, so that a burst of writes causes one recount. */
const throttleMs = 100;
const retryMs = 1_000;

/**
 * Keeps the status of ResourceQuotas current. Runs until the server closes. It computes the same values as
 * kube-controller-manager, so both can run together.
 */
export async function runQuotaStatus(context: ApiContext): Promise<void> {
  const quotas = context.registry.builtIn("", "resourcequotas");
  const prefix = collectionPrefix(quotas.definition);
  // Until the first quota exists, other writes need not be watched.
  for await (const step of listAndWatch(context, prefix))
    if (step.kind === "changes" || step.records.length > 0) break;

  const { closing, registry, runtime } = context;
  /** The namespaces that have quotas. */
  const namespaces = new Set<string>();
  const queue = new Set<string>();
  const wakeup = new Wakeup();
  const enqueue = (namespace: string): void => {
    if (!namespaces.has(namespace)) return;
    queue.add(namespace);
    wakeup.wake();
  };
  // A new CRD can make a `count/` name known.
  registry.onChange(() => namespaces.forEach(enqueue));

  const follow = async (): Promise<void> => {
    for await (const step of listAndWatch(context, rootKey)) {
      const changed =
        step.kind === "state"
          ? step.records
          : step.events.map((event) => (event.type === "put" ? event.record : event));
      for (const { key } of changed) {
        const namespace = key.split("/")[4] ?? "";
        if (key.startsWith(prefix)) namespaces.add(namespace);
        enqueue(namespace);
      }
    }
  };
  const work = async (): Promise<void> => {
    while (!closing.aborted) {
      await wakeup.wait(closing);
      let failed = false;
      for (const namespace of [...queue]) {
        queue.delete(namespace);
        try {
          const found = await listInNamespace<ResourceQuota>(context, quotas.definition, namespace);
          if (found.length === 0 && !queue.has(namespace)) namespaces.delete(namespace);
          for (const quota of found) await updateStatus(context, quotas, quota);
        } catch (error) {
          if (closing.aborted) return;
          enqueue(namespace);
          if (isConflict(error) || isNotFound(error)) continue;
          failed = true;
          runtime.log.warn("failed to update ResourceQuota status; retrying", { namespace, error });
        }
      }
      await runtime.clock.sleep(failed ? retryMs : throttleMs, closing).catch(() => {});
    }
  };
  await Promise.all([follow(), work()]);
}

/** @throws StatusError 409 if the quota has changed since it was read. */
async function updateStatus(
  context: ApiContext,
  quotas: ServedResource,
  quota: ResourceQuota,
): Promise<void> {
  const hard = quota.spec?.hard ?? {};
  // Keep the values that only kube-controller-manager measures, such as devices.
  const used = Object.fromEntries(
    Object.entries(quota.status?.used ?? {}).filter(([name]) => Object.hasOwn(hard, name)),
  );
  for (const definition of context.registry.all()) {
    const names = definition.namespaced ? limitedNames(quota, definition) : [];
    if (names.length === 0) continue;
    const total = sum((await storedUsage(context, quota, { definition })).values());
    for (const name of names) used[name] = formatAmount(total.get(name) ?? zero);
  }
  if (deepEqual(hard, quota.status?.hard ?? {}) && deepEqual(used, quota.status?.used ?? {})) return;
  const updated = asObject({ ...quota, status: { hard, used } });
  await updateObject(context, quotas, {
    ref: refOf(updated),
    target: "status",
    change: () => updated,
    fieldManager: "kube-apiserver",
  });
}
