import type { ApiContext } from "../verbs/api-context.ts";
import { serviceAccountUser } from "../auth/identity.ts";
import { runClusterRoleAggregation } from "../auth/rbac/aggregation.ts";
import { reconcileDefaultRoles } from "../auth/rbac/reconcile-default-roles.ts";
import { runTokenSecrets } from "../auth/service-accounts/token-secrets.ts";
import { startCrdController } from "../crd/crd-controller.ts";
import { createPermanentNamespaces } from "./permanent-namespaces.ts";
import { runEventExpiry } from "./event-expiry.ts";
import { runGarbageCollection } from "./garbage-collection.ts";
import { runNamespaceDeletion } from "./namespace-deletion.ts";
import { runQuotaStatus } from "./quota-status.ts";

/** The name of a controller that runs inside the API server. */
export type BackgroundController =
  | "garbage-collection"
  | "namespaces"
  | "event-expiry"
  | "clusterrole-aggregation"
  | "serviceaccount-token"
  | "resourcequota";

const controllers: Readonly<Record<BackgroundController, (context: ApiContext) => Promise<void>>> = {
  "garbage-collection": (context) => runGarbageCollection(actingAs(context, "generic-garbage-collector")),
  namespaces: (context) => runNamespaceDeletion(actingAs(context, "namespace-controller")),
  "event-expiry": runEventExpiry,
  "clusterrole-aggregation": runClusterRoleAggregation,
  "serviceaccount-token": runTokenSecrets,
  resourcequota: runQuotaStatus,
};

/** Subjects a controller's writes to webhooks and policies, under the ServiceAccount that it has in Kubernetes. */
function actingAs(context: ApiContext, name: string): ApiContext {
  return { ...context, requester: { user: serviceAccountUser({ namespace: "kube-system", name }) } };
}

/** Starts the background controllers. They stop when `context.closing` aborts. */
export function startBackground(
  context: ApiContext,
  options: { readonly disabled: readonly BackgroundController[] },
): { readonly ready: Promise<void>; readonly stopped: Promise<void> } {
  const definitions = startCrdController(context);
  const ready = definitions.ready
    .then(() => createPermanentNamespaces(context))
    .then(() => reconcileDefaultRoles(context));
  const running = Object.entries(controllers)
    .filter(([name]) => !options.disabled.includes(name as BackgroundController))
    .map(([name, run]) =>
      ready
        .then(() => run(context))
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
