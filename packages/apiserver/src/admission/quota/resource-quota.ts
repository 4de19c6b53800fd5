import { forbidden } from "@meridian/kube";
import { type AdmissionPlugin, type AdmissionRequest, isFor } from "../../context/admission-plugin.ts";
import type { ApiContext } from "../../context/api-context.ts";
import { objectKeyOf, refOf } from "../../objects/object-store.ts";
import { type ApiObject, groupResourceOf } from "../../resource/definition.ts";
import {
  type Amounts,
  amountsOf,
  formatAmount,
  max,
  resourceListOf,
  sum,
  zero,
} from "../../resource/resource-amounts.ts";
import type { Revision } from "../../storage/storage.ts";
import { listInNamespace } from "../stored-objects.ts";
import { earlierReservations, type Reservation, reserve } from "./reservations.ts";
import { storedUsage } from "./stored-usage.ts";
import { inScope, limitedNames, type ResourceQuota, unspecifiedResources, usageOf } from "./usage.ts";

/**
 * Rejects writes that would exceed a ResourceQuota.
 *
 * Usage is measured from the stored objects, not taken from `status.used`, which a controller may overwrite with a stale
 * count. A write first stores a reservation and then counts the objects and all earlier reservations in one snapshot. Of
 * two concurrent writes, on any servers, the later one therefore always counts the earlier one.
 */
export function resourceQuota(context: ApiContext): AdmissionPlugin {
  return async (request) => {
    if (request.internal || request.namespace === "" || !canRaiseUsage(request)) return undefined;
    const all = await listInNamespace<ResourceQuota>(
      context,
      { plural: "resourcequotas" },
      request.namespace,
    );
    const quotas = all.filter((quota) => limitedNames(quota, request.resource.definition).length > 0);
    if (quotas.length === 0) return undefined;
    return { validate: (object) => enforce(context, request, { quotas, object }) };
  };
}

function canRaiseUsage(request: AdmissionRequest): boolean {
  if (request.operation === "CREATE") return request.subresource === "";
  const resources = ["pods", "pods/resize", "services", "persistentvolumeclaims"];
  return request.operation === "UPDATE" && resources.some((resource) => isFor(request, "", resource));
}

/** What a write adds to one quota. */
interface Charge {
  readonly quota: ResourceQuota;
  readonly requested: Amounts;
}

async function enforce(
  context: ApiContext,
  request: AdmissionRequest,
  { object, quotas }: { readonly quotas: readonly ResourceQuota[]; readonly object: ApiObject },
): Promise<void> {
  const { definition } = request.resource;
  const { namespace, oldObject } = request;
  const refuse = (problem: string): Error =>
    forbidden(groupResourceOf(definition), object.metadata.name ?? "", problem);
  const now = context.runtime.clock.now();
  const usage = usageOf(definition, object, now);

  const charges: Charge[] = [];
  for (const quota of quotas.filter((candidate) => inScope(candidate, definition, object))) {
    const names = limitedNames(quota, definition);
    const wasInScope = oldObject !== undefined && inScope(quota, definition, oldObject);
    const problem = wasInScope ? undefined : unspecifiedResources(object, names);
    if (problem !== undefined) throw refuse(`failed quota: ${quota.metadata.name}: ${problem}`);
    const requested = increase(names, usage, wasInScope ? usageOf(definition, oldObject, now) : new Map());
    if (requested.size > 0) charges.push({ quota, requested });
  }
  if (charges.length === 0) return;

  const check = async (pending: {
    readonly reservations: readonly Reservation[];
    readonly revision?: Revision;
  }): Promise<void> => {
    for (const charge of charges) {
      const byKey = await storedUsage(context, charge.quota, { definition, ...pending });
      for (const { key, quotas: names, usage: reserved } of pending.reservations) {
        // The reserved write may already be stored, so the object must not count twice.
        if (names.includes(charge.quota.metadata.name ?? ""))
          byKey.set(key, max([amountsOf(reserved), byKey.get(key) ?? new Map()]));
      }
      const problem = excess(charge, sum(byKey.values()));
      if (problem !== undefined) throw refuse(problem);
    }
  };
  // A write that cannot fit must not hold a reservation, which would count against others.
  await check({ reservations: [] });
  if (request.dryRun) return;

  const { release, revision } = await reserve(context, namespace, {
    key: objectKeyOf(definition, refOf(object)),
    usage: resourceListOf(usage),
    quotas: charges.map(({ quota }) => quota.metadata.name ?? ""),
  });
  request.onFailure(release);
  request.onSuccess(release);
  await check(await earlierReservations(context, namespace, revision));
}

/** Returns by how much each named resource grows. */
function increase(names: readonly string[], usage: Amounts, before: Amounts): Amounts {
  return new Map(
    names.flatMap((name) => {
      const amount = usage.get(name) ?? zero;
      const nanos = amount.nanos - (before.get(name) ?? zero).nanos;
      return nanos > 0n ? [[name, { ...amount, nanos }]] : [];
    }),
  );
}

/** Returns the error message if the charge does not fit. */
function excess({ quota, requested }: Charge, used: Amounts): string | undefined {
  const hard = amountsOf(quota.spec?.hard);
  const total = sum([used, requested]);
  const exceeded = [...hard]
    .filter(([name, limit]) => requested.has(name) && (total.get(name) ?? zero).nanos > limit.nanos)
    .map(([name]) => name)
    .sort();
  if (exceeded.length === 0) return undefined;
  const text = (amounts: Amounts): string =>
    exceeded.map((name) => `${name}=${formatAmount(amounts.get(name) ?? zero)}`).join(",");
  return `exceeded quota: ${quota.metadata.name}, requested: ${text(requested)}, used: ${text(used)}, limited: ${text(hard)}`;
}
