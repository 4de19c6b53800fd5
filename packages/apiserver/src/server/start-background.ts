import type { Endpoint } from "@meridian/runtime";
import { serviceAccountUser } from "../access/identity.ts";
import { clusterRoleAggregation } from "../auth/rbac/aggregation.ts";
import { reconcileDefaultRoles } from "../auth/rbac/reconcile-default-roles.ts";
import { tokenSecrets } from "../auth/service-accounts/token-secrets.ts";
import { runAllocationRepair } from "../background/allocation-repair.ts";
import { runEventExpiry } from "../background/event-expiry.ts";
import { runGarbageCollection } from "../background/garbage-collection.ts";
import { runNamespaceDeletion } from "../background/namespace-deletion.ts";
import { defaultServiceAccounts, rootCaConfigMaps } from "../background/namespace-objects.ts";
import { createPermanentNamespaces } from "../background/permanent-namespaces.ts";
import { runQuotaStatus } from "../background/quota-status.ts";
import { storageProtection } from "../background/storage-protection.ts";
import { systemObjects } from "../background/system-objects.ts";
import type { ApiContext } from "../context/api-context.ts";
import { reconcileAtStart, type Reconciler, runReconciler } from "../context/reconciler.ts";
import { startCrdController } from "../crd/crd-controller.ts";

/** The name of a controller that runs inside the API server. */
export type BackgroundController =
  | "garbage-collection"
  | "namespaces"
  | "event-expiry"
  | "clusterrole-aggregation"
  | "serviceaccount-token"
  | "resourcequota"
  | "system-objects"
  | "serviceaccount"
  | "root-ca"
  | "storage-protection"
  | "service-allocations";

interface BackgroundOptions {
  readonly disabledControllers?: readonly BackgroundController[];
  readonly rootCaPem?: string | undefined;
  readonly advertise?: Endpoint | undefined;
}

type Controller = Reconciler | ((context: ApiContext) => Promise<void>);

function enabledControllers(
  context: ApiContext,
  options: BackgroundOptions,
): (readonly [string, Controller])[] {
  const { advertise, disabledControllers = [], rootCaPem } = options;
  const controllers: Readonly<Record<BackgroundController, Controller | undefined>> = {
    "garbage-collection": (context) => runGarbageCollection(actingAs(context, "generic-garbage-collector")),
    namespaces: (context) => runNamespaceDeletion(actingAs(context, "namespace-controller")),
    "event-expiry": runEventExpiry,
    "clusterrole-aggregation": clusterRoleAggregation(context),
    "serviceaccount-token": tokenSecrets(context),
    resourcequota: runQuotaStatus,
    "system-objects": systemObjects(context, advertise),
    serviceaccount: defaultServiceAccounts(context),
    "root-ca": rootCaPem === undefined ? undefined : rootCaConfigMaps(context, rootCaPem),
    "storage-protection": storageProtection(context),
    "service-allocations": runAllocationRepair,
  };
  return Object.entries(controllers).flatMap(([name, controller]) =>
    controller === undefined || disabledControllers.includes(name as BackgroundController)
      ? []
      : [[name, controller] as const],
  );
}

/** Subjects a controller's writes to webhooks and policies, under the ServiceAccount that it has in Kubernetes. */
function actingAs(context: ApiContext, name: string): ApiContext {
  return { ...context, requester: { user: serviceAccountUser({ namespace: "kube-system", name }) } };
}

/** Starts the background controllers. They stop when `context.closing` aborts. */
export function startBackground(
  context: ApiContext,
  options: BackgroundOptions,
): { readonly ready: Promise<void>; readonly stopped: Promise<void> } {
  const controllers = enabledControllers(context, options);
  const definitions = startCrdController(context);
  const ready = definitions.ready
    .then(() => createPermanentNamespaces(context))
    .then(() => reconcileDefaultRoles(context))
    .then(async () => {
      // In order, because `system-objects` creates a namespace.
      for (const [, controller] of controllers)
        if (typeof controller !== "function") await reconcileAtStart(controller);
    });
  const running = controllers.map(([name, controller]) =>
    ready
      .then(() =>
        typeof controller === "function" ? controller(context) : runReconciler(context, controller),
      )
      .catch((error: unknown) => {
        if (!context.closing.aborted)
          context.runtime.log.error("background controller failed and has stopped", {
            controller: name,
            error,
          });
      }),
  );
  return { ready, stopped: Promise.allSettled([definitions.stopped, ...running]).then(() => {}) };
}
