import type { ApiContext } from "../verbs/api-context.ts";
import { runClusterRoleAggregation } from "../auth/rbac/aggregation.ts";
import { reconcileDefaultRoles } from "../auth/rbac/reconcile-default-roles.ts";
import { runTokenSecrets } from "../auth/service-accounts/token-secrets.ts";
import { startCrdController } from "../crd/crd-controller.ts";
import { createPermanentNamespaces } from "./permanent-namespaces.ts";
import { runEventExpiry } from "./event-expiry.ts";
import { runGarbageCollection } from "./garbage-collection.ts";
import { runNamespaceDeletion } from "./namespace-deletion.ts";

/** The name of a controller that runs inside the API server. */
export type BackgroundController =
  "garbage-collection" | "namespaces" | "event-expiry" | "clusterrole-aggregation" | "serviceaccount-token";

const controllers: Readonly<Record<BackgroundController, (context: ApiContext) => Promise<void>>> = {
  "garbage-collection": runGarbageCollection,
  namespaces: runNamespaceDeletion,
  "event-expiry": runEventExpiry,
  "clusterrole-aggregation": runClusterRoleAggregation,
  "serviceaccount-token": runTokenSecrets,
};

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
