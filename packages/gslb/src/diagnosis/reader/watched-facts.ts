import { isApiError } from "@meridian/controller";
import { findCondition, objectKey } from "@meridian/kube";
import { messageOf } from "@meridian/runtime";
import { fleetStateName, operatorLeaseName } from "../../fleet/cluster-state.ts";
import { parseFleetState } from "../../fleet/fleet-state-object.ts";
import { omitUndefined } from "../../resources/omit-undefined.ts";
import type { ClusterFacts } from "../cluster-facts.ts";
import type { Problem } from "../fleet-model.ts";
import type { ClusterWatch } from "./cluster-watch.ts";
import type { Denial } from "./collection.ts";

/** A cluster's facts, with the watch that they come from. */
export interface WatchedFacts extends ClusterFacts {
  readonly watch?: ClusterWatch;
}

const viewerRemedy = "Ask for the chart's viewer ClusterRole.";

/** The requests that RBAC forbids and that the model needs. */
export function denials(
  { objects, lease, isSearchDenied }: ClusterWatch,
  isLive: boolean,
): readonly Denial[] {
  if (objects === undefined) return [];
  const { gslbs, legacyGslbs, endpoints, zoneDelegations, state } = objects;
  // RBAC is checked before the CRD, so a denial of the legacy group does not mean that it exists.
  const needed = [gslbs, gslbs.isListed ? undefined : legacyGslbs, endpoints, zoneDelegations, state];
  return [
    ...needed
      .flatMap((collection) => collection?.denials ?? [])
      .filter(({ verb }) => isLive || verb !== "watch"),
    ...(isSearchDenied ? [{ verb: "list", resource: "configmaps" }] : []),
    ...(lease.isDenied ? [{ verb: "get", resource: "leases.coordination.k8s.io" }] : []),
  ];
}

/** The permissions that the operator lacks. */
export function missingPermissions({ watch, published }: WatchedFacts): readonly string[] {
  const isPublishing = published !== undefined && watch?.liveness?.alive !== false;
  const reported = watch?.reportedPermissions ?? [];
  return isPublishing && reported.length === 0 ? published.missingPermissions : reported;
}

export function watchedFacts(watch: ClusterWatch, isLive: boolean): WatchedFacts {
  const { source, objects, index } = watch;
  const [object] = objects?.state?.list() ?? [];
  const parsed = watch.published;
  const published = typeof parsed === "string" ? undefined : parsed;
  const stored = object && parseFleetState(object);
  const geoTag =
    published?.geoTag ?? stored?.geoTag ?? source.geoTag ?? index.decidingGeoTag() ?? reportedGeoTag(watch);
  const name = geoTag ?? source.name;
  const subject = geoTag ?? `context ${source.name}`;
  const denied = denials(watch, isLive);
  const { problem, ...condition } = conditionOf(watch, subject, denied);
  const facts: WatchedFacts = {
    watch,
    name,
    isNamedByContext: geoTag === undefined,
    contexts: [source.name],
    ...condition,
    detail: detailOf(watch),
    ...omitUndefined({
      published,
      namespace: objects?.namespaces.length === 1 ? objects.namespaces[0] : source.namespace,
    }),
    isConnected: objects !== undefined && watch.failure === undefined,
    isComplete:
      hasCrds(watch) &&
      objects?.legacyGslbs.failure === undefined &&
      !denied.some(({ verb, resource }) => verb === "list" && /^(gslbs|dnsendpoints)\./.test(resource)),
    peersWithoutDrains: stored?.peersWithoutDrains ?? [],
    zoneDelegations: objects?.zoneDelegations.list() ?? [],
    gslbFaults: index.faults(),
    gslbsWithoutHosts: () => gslbsWithoutHosts(watch),
    problems: [],
    host: (host) => index.get(host),
  };
  const missing = facts.isConnected ? missingPermissions(facts) : [];
  const problems = problem === undefined ? [] : [problem];
  if (missing.length > 0)
    problems.push({
      severity: "error",
      reason: "MissingPermissions",
      message: `the operator in ${subject} lacks RBAC permissions: ${missing.join(", ")}`,
      remedy: "Upgrade the Helm release, or add them to the operator's roles.",
    });
  if (facts.state === "reachable") problems.push(...setupProblems(watch, subject, denied));
  return { ...facts, problems: problems.map((each) => ({ ...each, cluster: name })) };
}

/** What is missing from a cluster that could be read. */
function* setupProblems(watch: ClusterWatch, subject: string, denied: readonly Denial[]): Generator<Problem> {
  const { objects, partialFailures, published, reportedPermissions } = watch;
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
  else if (!hasCrds(watch) && partialFailures.length === 0)
    yield warning(
      "NotInstalled",
      `${subject} has no Gslb or DNSEndpoint CRD`,
      "Check the context, or install the Helm chart.",
    );
  else if (reportedPermissions.length === 0 && isUnreconciled(watch))
    yield {
      severity: "error",
      reason: "NoOperator",
      message: `no operator has reconciled the Gslbs in ${subject}`,
      remedy: "Check the operator's Pods and logs.",
    };
  if (objects!.namespaces.length > 1)
    yield warning(
      "SeveralOperators",
      `an operator has run in each of the namespaces ${objects!.namespaces.join(", ")} of ${subject}`,
      "Choose one with --namespace.",
    );
  if (typeof published === "string" && published !== "missing")
    yield warning(
      "StateUnreadable",
      `the state in the ConfigMap ${fleetStateName} of ${subject} is ${published === "newer" ? "in a newer format" : published}`,
      "Use the same version of meridian as the operator.",
    );
}

function hasCrds({ objects }: ClusterWatch): boolean {
  return [objects?.gslbs, objects?.legacyGslbs, objects?.endpoints].some((each) => each?.isListed);
}

/** `basic` needs evidence: a ConfigMap without the published state, or hosts without decisions. */
function detailOf({ objects, published, index }: ClusterWatch): ClusterFacts["detail"] {
  if (published !== "missing" || index.decidingGeoTag() !== undefined) return "full";
  const hasOldState = objects?.state?.list()[0] !== undefined;
  return hasOldState || (index.hasHosts && objects?.endpoints.isListed === true) ? "basic" : "none";
}

/** Whether there are Gslbs, but neither an operator's state nor a status, which k8gb writes too. */
function isUnreconciled(watch: ClusterWatch): boolean {
  if (watch.objects?.state?.list()[0] !== undefined || watch.index.hasHosts) return false;
  const gslbs = [...watch.gslbs()];
  return gslbs.length > 0 && gslbs.every(({ status }) => status === undefined);
}

/** Only an operator resolves a Gslb's reference to its hosts. */
function gslbsWithoutHosts(watch: ClusterWatch): readonly string[] {
  return Array.from(
    watch.gslbs((key) => !watch.index.hasHostsFor(key)),
    ({ metadata, status }) => {
      const failed = ["ResolvedRefs", "Accepted"]
        .map((type) => findCondition(status?.conditions ?? [], type))
        .find((condition) => condition?.status === "False");
      return `${objectKey(metadata)} (${status === undefined ? "no operator has reconciled it" : (failed?.message ?? "its status lists none")})`;
    },
  ).sort();
}

/** k8gb records its geo tag only in the status of its Gslbs. */
function reportedGeoTag(watch: ClusterWatch): string | undefined {
  for (const { status } of watch.gslbs())
    if (typeof status?.geoTag === "string" && status.geoTag !== "") return status.geoTag;
  return undefined;
}

type Condition = Pick<ClusterFacts, "state" | "stateReason"> & { readonly problem?: Problem };

function conditionOf(watch: ClusterWatch, subject: string, denied: readonly Denial[]): Condition {
  const { objects, failure, liveness } = watch;
  const broken = (
    reason: "ClusterUnreadable" | "ClusterStale" | "OperatorDown",
    stateReason: string,
    remedy: string,
  ): Condition => {
    const state = reason === "ClusterUnreadable" ? "failed" : "stale";
    const message = `${subject} ${state === "failed" ? "cannot be read" : "has stale data"}: ${stateReason}`;
    return { state, stateReason, problem: { severity: "error", reason, message, remedy } };
  };
  if (failure !== undefined)
    return broken(
      objects ? "ClusterStale" : "ClusterUnreadable",
      failureText(failure),
      failureRemedy(failure),
    );
  if (objects === undefined) return { state: "connecting", stateReason: "it has not been read yet" };
  if (!hasCrds(watch) && typeof watch.published === "string" && denied.length > 0)
    return broken("ClusterUnreadable", deniedText(denied), viewerRemedy);
  if (liveness?.alive === false)
    return broken(
      "OperatorDown",
      liveness.holder === ""
        ? "its operator has stopped"
        : `its operator has not renewed its Lease since ${liveness.renewTime.replace(/\.\d+/, "")}`,
      `Check the operator's Pods and logs. After a rollback to k8gb or an older version, delete the Lease ${operatorLeaseName} and the ConfigMap ${fleetStateName}.`,
    );
  if (watch.isUndecided)
    return {
      state: "stale",
      stateReason: "a peer cannot reach it, and its operator has not renewed its Lease since then",
    };
  const unwatched = denied.filter(({ verb }) => verb === "watch");
  return unwatched.length > 0
    ? broken("ClusterStale", deniedText(unwatched), viewerRemedy)
    : { state: "reachable" };
}

function deniedText(denied: readonly Denial[]): string {
  return `RBAC forbids you to ${denied.map(({ verb, resource }) => `${verb} ${resource}`).join(", ")}`;
}

/** Leaves out which request failed first, which is arbitrary if the API server is down, and a system error that only repeats the message. */
function failureText(error: unknown): string {
  const text = messageOf(error);
  return isApiError(error) && (error.code === 0 || error.code === 401)
    ? text.replace(/^cannot .*?: /, "").replace(/ \(connect ECONNREFUSED .*/, "")
    : text;
}

function failureRemedy(error: unknown): string {
  if (!isApiError(error)) return "Check the kubeconfig and the name of the context.";
  if (error.code === 401 || error.reason === "CredentialUnavailable")
    return "Log in again, or check the kubeconfig's credentials.";
  return "Check that its API server is running and reachable from this machine.";
}
