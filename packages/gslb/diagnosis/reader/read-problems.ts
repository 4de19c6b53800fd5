import { ControllerError, isApiError } from "@meridian/controller";
import { messageOf } from "@meridian/runtime";
import { fleetStateName } from "../../src/state/cluster-state.ts";
import { operatorLeaseName } from "../../src/state/leader-lease.ts";
import { listedAre } from "../../src/text/phrases.ts";
import type { ClusterFacts } from "../cluster-facts.ts";
import type { Problem } from "../fleet-model.ts";
import type { ClusterWatch } from "./cluster-watch.ts";
import type { Denial } from "./collection.ts";

const viewerRemedy = "Ask for the chart's viewer ClusterRole.";

type ReadStatus = Pick<ClusterFacts, "state" | "stateReason"> & { readonly problem?: Problem };

type BrokenReason = "ClusterUnreadable" | "ClusterStale" | "OperatorDown" | "CrdMissing";

/** The status of a cluster whose data is missing or stale. */
export function brokenStatus(
  subject: string,
  {
    reason,
    stateReason,
    remedy,
  }: { readonly reason: BrokenReason; readonly stateReason: string; readonly remedy: string },
): Required<ReadStatus> {
  const state = reason === "ClusterUnreadable" ? "failed" : "stale";
  const message = `${subject} ${state === "failed" ? "cannot be read" : "has stale data"}: ${stateReason}`;
  return { state, stateReason, problem: { severity: "error", reason, message, remedy } };
}

/**
 * Whether a cluster's data is current, and if not, why.
 *
 * @param subject what messages call the cluster
 */
export function readStatusOf(watch: ClusterWatch, subject: string, denied: readonly Denial[]): ReadStatus {
  const { objects, failure, liveness } = watch;
  const broken = (reason: BrokenReason, stateReason: string, remedy: string): Required<ReadStatus> =>
    brokenStatus(subject, { reason, stateReason, remedy });
  if (failure !== undefined)
    return broken(
      objects ? "ClusterStale" : "ClusterUnreadable",
      failureText(failure),
      failureRemedy(failure),
    );
  if (objects === undefined) return { state: "connecting", stateReason: "it has not been read yet" };
  if (!objects.hasCrds && watch.published === undefined && denied.length > 0)
    return broken("ClusterUnreadable", deniedText(denied), viewerRemedy);
  // k8gb needs other CRDs.
  const missingCrds = watch.published === undefined ? [] : objects.missingCrds;
  // An uninstall may remove all of them, but one that is missing keeps an operator from starting.
  if (missingCrds.length > 0 && (liveness?.alive !== false || objects.hasCrds))
    return broken(
      "CrdMissing",
      `the ${missingCrds.length === 1 ? "CRD" : "CRDs"} ${listedAre(missingCrds)} missing`,
      'Restore the CRDs with "meridian crds | kubectl apply -f -", and apply any Gslbs that were deleted with them.',
    );
  if (liveness?.alive === false) {
    const since = liveness.renewTime.replace(/\.\d+/, "");
    const { problem, ...status } = broken(
      "OperatorDown",
      liveness.holder === ""
        ? "its operator has stopped"
        : `its operator has not renewed its Lease since ${since}`,
      `Check the operator's Pods, and their logs for rejected writes. After a rollback to k8gb or an older version, delete the Lease ${operatorLeaseName} and the ConfigMap ${fleetStateName}.`,
    );
    return { ...status, problem: { ...problem, ...(since !== "" && { since }) } };
  }
  if (watch.isAwaitingRenewal)
    return {
      state: "stale",
      stateReason: "a peer cannot reach it, and its operator has not renewed its Lease since then",
    };
  const unwatched = denied.filter(({ verb }) => verb === "watch");
  return unwatched.length > 0
    ? broken("ClusterStale", deniedText(unwatched), viewerRemedy)
    : { state: "reachable" };
}

/** What is missing from a cluster that could be read. */
export function* setupProblems(
  watch: ClusterWatch,
  subject: string,
  denied: readonly Denial[],
): Generator<Problem> {
  const { objects, partialFailures, parsedState, publishFailure } = watch;
  if (objects === undefined) return;
  const warning = (reason: string, message: string, remedy: string): Problem => ({
    severity: "warning",
    reason,
    message,
    remedy,
  });
  if (partialFailures.length > 0)
    yield warning(
      "PartialRead",
      `${subject} is shown in part: ${partialFailures.map(messageOf).join("; ")}`,
      "Check the API server's logs, and any conversion webhook of that resource.",
    );
  if (denied.length > 0)
    yield warning("PartialAccess", `${subject} is shown in part: ${deniedText(denied)}`, viewerRemedy);
  else if (!objects.hasCrds && partialFailures.length === 0)
    yield warning(
      "NotInstalled",
      `${subject} has no Gslb or DNSEndpoint CRD`,
      "Check the context, or install the Helm chart.",
    );
  else if (publishFailure === undefined && isUnreconciled(watch))
    yield {
      severity: "error",
      reason: "NoOperator",
      message: `no operator has reconciled the Gslbs in ${subject}`,
      remedy: "Check the operator's Pods and logs.",
    };
  if (isWrongNamespace(watch))
    yield {
      severity: "error",
      reason: "WrongNamespace",
      message: `the namespace ${objects.namespace} of ${subject} has no ConfigMap ${fleetStateName}, although DNSEndpoints have a Meridian operator's decisions`,
      remedy: "Set --namespace to the operator's namespace, or omit it to search for the operator.",
    };
  if (objects.namespaces.length > 1)
    yield warning(
      "SeveralOperators",
      `an operator has run in each of the namespaces ${objects.namespaces.join(", ")} of ${subject}`,
      "Choose one with --namespace.",
    );
  if (typeof parsedState === "string" && parsedState !== "missing")
    yield warning(
      "StateUnreadable",
      `the state in the ConfigMap ${fleetStateName} of ${subject} is ${parsedState === "newer" ? "in a newer format" : parsedState}`,
      "Use the same version of meridian as the operator.",
    );
}

/** Whether an operator has published decisions, but has no state in the namespace that the user gave. */
export function isWrongNamespace({ source, objects, index }: ClusterWatch): boolean {
  return source.namespace !== undefined && objects?.configMap === undefined && index.hasIgnoredDecisions;
}

/** Whether there are Gslbs, but neither an operator's state nor a status, which k8gb writes too. */
function isUnreconciled({ objects, index }: ClusterWatch): boolean {
  if (objects === undefined || objects.configMap !== undefined || index.hasHosts) return false;
  const gslbs = [...objects.effectiveGslbs()];
  return gslbs.length > 0 && gslbs.every(({ status }) => status === undefined);
}

function deniedText(denied: readonly Denial[]): string {
  return `RBAC forbids you to ${denied.map(({ verb, resource }) => `${verb} ${resource}`).join(", ")}`;
}

/**
 * If the API server is down or rejects the credentials, every request fails, so the text does not name one. It also
 * drops the system error, which repeats the message.
 */
function failureText(error: unknown): string {
  const text = messageOf(error);
  return isApiError(error) && (error.code === 0 || error.code === 401)
    ? text.replace(/^cannot .*?: /, "").replace(/ \(connect ECONNREFUSED .*/, "")
    : text;
}

function failureRemedy(error: unknown): string {
  if (!isApiError(error)) return "Check the kubeconfig and the name of the context.";
  if (
    error.code === 401 ||
    error.reason === "CredentialUnavailable" ||
    error.cause instanceof ControllerError
  )
    return "Log in again, or check the kubeconfig's credentials.";
  return "Check that its API server is running and reachable from this machine.";
}
