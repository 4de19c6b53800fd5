import {
  type Condition,
  findCondition,
  formatTime,
  internalError,
  notFound,
  setCondition,
  StatusError,
  tooManyRequests,
} from "@meridian/kube";
import type { ApiContext } from "../context/api-context.ts";
import { refOf } from "../objects/object-store.ts";
import type { ApiObject } from "../resource/definition.ts";
import { specOf } from "../resource/rules/workloads/object-spec.ts";
import { selects } from "../resource/rules/workloads/pod-selector.ts";
import { deleteOptionsOf } from "../verbs/delete-options.ts";
import { checkPreconditions, deleteObject } from "../verbs/delete.ts";
import { updateObject } from "../verbs/update-object.ts";
import type { VerbHandler } from "../verbs/verb-handler.ts";
import { type Pod, withPodCondition } from "./pod-conditions.ts";
import { podActionHandler } from "./serve-action.ts";

type Budget = ApiObject & {
  readonly spec?: { readonly unhealthyPodEvictionPolicy?: string };
  readonly status?: {
    readonly observedGeneration?: number;
    readonly disruptionsAllowed?: number;
    readonly currentHealthy?: number;
    readonly desiredHealthy?: number;
    readonly disruptedPods?: Readonly<Record<string, string>>;
    readonly conditions?: readonly Condition[];
  };
};

/** Deletes a Pod if its PodDisruptionBudget allows that. */
export const serveEviction: VerbHandler = podActionHandler({
  apiVersion: "policy/v1",
  kind: "Eviction",
  perform: evict,
});

const disruptionTarget = {
  type: "DisruptionTarget",
  status: "True",
  reason: "EvictionByEvictionAPI",
  message: "Eviction API: evicting",
};

async function evict(context: ApiContext, request: ApiObject, dryRunRequested: boolean): Promise<void> {
  const pods = context.registry.builtIn("", "pods");
  const ref = refOf(request);
  const options = deleteOptionsOf(request["deleteOptions"] ?? {});
  const dryRun = dryRunRequested || options.dryRun;
  const pod: Pod | undefined = (await context.objects.read(pods, ref))?.object;
  if (pod === undefined) throw notFound(pods.definition, ref.name);
  checkPreconditions(pods, pod, options.preconditions);

  const budget = await budgetOf(context, pod);
  const isCharged = budget !== undefined && !isExempt(pod, budget);
  const now = context.runtime.clock.now();
  if (isCharged) {
    // The conditional write keeps concurrent evictions, on any server, within the budget.
    await updateObject(context, context.registry.builtIn("policy", "poddisruptionbudgets"), {
      ref: refOf(budget),
      target: "status",
      change: (current) => withDisruption(current, ref.name, now),
      dryRun,
    });
  }
  const preconditions = { uid: pod.metadata.uid };
  await updateObject(context, pods, {
    ref,
    target: "status",
    change(current) {
      checkPreconditions(pods, current, preconditions);
      // The Pod may have become ready since it was found to be exempt.
      if (budget !== undefined && !isCharged && !isExempt(current, budget))
        throw violation(budget, "now covers the Pod", 10);
      return withPodCondition(current, disruptionTarget, now);
    },
    dryRun,
  });
  await deleteObject(context, pods, { ref, options: { ...options, dryRun, preconditions } });
}

async function budgetOf(context: ApiContext, pod: Pod): Promise<Budget | undefined> {
  const budgets = context.registry.builtIn("policy", "poddisruptionbudgets");
  const all = await context.objects.all(budgets, pod.metadata.namespace);
  const matching = all
    .filter((budget) => selects(specOf(budget).at("selector"), pod.metadata.labels ?? {}))
    .toArray();
  if (matching.length > 1 && isRunning(pod)) {
    const names = matching.map(({ metadata }) => metadata.name).join(", ");
    throw internalError(
      `pod ${pod.metadata.name} has more than one PodDisruptionBudget (${names}); it can be evicted only with one`,
    );
  }
  return matching[0];
}

function isRunning({ metadata, status }: Pod): boolean {
  return (
    metadata.deletionTimestamp === undefined &&
    !["Pending", "Succeeded", "Failed"].includes(status?.phase ?? "")
  );
}

/** Whether the Pod can be evicted without using up a disruption. */
function isExempt(pod: Pod, { spec, status }: Budget): boolean {
  if (!isRunning(pod)) return true;
  if (findCondition(pod.status?.conditions, "Ready")?.status === "True") return false;
  const { currentHealthy = 0, desiredHealthy = 0 } = status ?? {};
  return (
    spec?.unhealthyPodEvictionPolicy === "AlwaysAllow" ||
    (desiredHealthy > 0 && currentHealthy >= desiredHealthy)
  );
}

/** Takes one disruption from the budget, and names the Pod so that the controller does not count it as healthy. */
function withDisruption(budget: Budget, podName: string, now: number): Budget {
  const {
    observedGeneration = 0,
    disruptionsAllowed = 0,
    currentHealthy = 0,
    desiredHealthy = 0,
  } = budget.status ?? {};
  if (observedGeneration < (budget.metadata.generation ?? 0)) {
    throw violation(budget, "is still being processed by the server.", 10);
  }
  if (disruptionsAllowed <= 0) {
    throw violation(budget, `needs ${desiredHealthy} healthy pods and has ${currentHealthy} currently`, 0);
  }
  const exhausted = {
    type: "DisruptionAllowed",
    status: "False",
    reason: "InsufficientPods",
    message: "",
    observedGeneration,
  } as const;
  const status = {
    ...budget.status,
    disruptionsAllowed: disruptionsAllowed - 1,
    disruptedPods: { ...budget.status?.disruptedPods, [podName]: formatTime(now) },
    ...(disruptionsAllowed === 1 && { conditions: setCondition(budget.status?.conditions, exhausted, now) }),
  };
  return { ...budget, status };
}

function violation(budget: Budget, problem: string, retryAfterSeconds: number): StatusError {
  const { status } = tooManyRequests(
    "Cannot evict pod as it would violate the pod's disruption budget.",
    retryAfterSeconds,
  );
  const causes = [
    { reason: "DisruptionBudget", message: `The disruption budget ${budget.metadata.name} ${problem}` },
  ];
  return new StatusError({ ...status, details: { ...status.details, causes } });
}
