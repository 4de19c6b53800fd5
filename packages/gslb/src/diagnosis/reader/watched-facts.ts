import { isApiError } from "@meridian/controller";
import { messageOf } from "@meridian/runtime";
import { isSameTag } from "../../decide/geo-tag.ts";
import { fleetStateName, operatorLeaseName } from "../../fleet/cluster-state.ts";
import { parseFleetState } from "../../fleet/fleet-state-object.ts";
import { omitUndefined } from "../../resources/omit-undefined.ts";
import { unreadCluster, type ClusterFacts } from "../cluster-facts.ts";
import type { ReadState, Problem } from "../fleet-model.ts";
import { knownServers } from "../fleet-summary.ts";
import { groupBy } from "../group-by.ts";
import type { ClusterWatch } from "./cluster-watch.ts";
import type { Denial } from "./collection.ts";

/** A cluster's facts, with the watch that they come from. */
export interface WatchedFacts extends ClusterFacts {
  readonly watch?: ClusterWatch;
  /** Tells two contexts of one cluster from two clusters with one geo tag. */
  readonly stateUid?: string;
}

/** From best to worst. */
const states: readonly ReadState[] = ["reachable", "stale", "connecting", "failed"];
const viewerRemedy = "Ask for the chart's viewer ClusterRole.";

/** One entry per cluster, sorted by name: contexts of the same cluster are merged, and unread peers are added. */
export function fleetFacts(watches: readonly ClusterWatch[], isLive: boolean): readonly WatchedFacts[] {
  const rankOf = ({ state, isComplete, published }: ClusterFacts): number =>
    4 * states.indexOf(state) + 2 * Number(!isComplete) + Number(published === undefined);
  const all = watches.map((watch) => watchedFacts(watch, isLive)).sort((a, b) => rankOf(a) - rankOf(b));
  const read = groupBy(all, ({ name }) => name.toLowerCase()).flatMap((group) => {
    const [best] = group;
    const others = group.filter(({ stateUid }) => stateUid && best.stateUid && stateUid !== best.stateUid);
    const contexts = group.flatMap((each) => (others.includes(each) ? [] : each.contexts));
    return [{ ...best, contexts }, ...others.map((other) => asDuplicate(other, best))];
  });
  const mentioned = groupBy(read.flatMap(knownServers), ({ geoTag }) => geoTag.toLowerCase())
    .map(([{ geoTag }]) => geoTag)
    .filter((geoTag) => !read.some(({ name }) => isSameTag(name, geoTag)));
  return [...read, ...mentioned.map(unreadCluster)].sort((a, b) => (a.name < b.name ? -1 : 1));
}

function asDuplicate({ name: geoTag, contexts }: WatchedFacts, first: WatchedFacts): WatchedFacts {
  const name = `${geoTag} (${contexts.join()})`;
  const message = `the contexts ${first.contexts.join()} and ${contexts.join()} are different clusters with the geo tag ${geoTag}`;
  const remedy = "Select the contexts of one fleet, or give each cluster its own CLUSTER_GEO_TAG.";
  const problems: Problem[] = [
    { severity: "error", reason: "DuplicateGeoTag", cluster: name, message, remedy },
  ];
  return { ...unreadCluster(name), contexts, state: "failed", stateReason: message, problems };
}

/** The requests that RBAC forbids and that the model needs. */
export function denials({ objects, lease, isSearchDenied }: ClusterWatch): readonly Denial[] {
  if (objects === undefined) return [];
  const { gslbs, legacyGslbs, endpoints, zoneDelegations, state } = objects;
  // RBAC is checked before the CRD, so a denial of the legacy group does not mean that it exists.
  const needed = [gslbs, gslbs.isListed ? undefined : legacyGslbs, endpoints, zoneDelegations, state];
  const leases = lease.isDenied ? [{ verb: "get", resource: "leases.coordination.k8s.io" }] : [];
  // A user who may read the Lease is looking in the right namespace, where the ConfigMap does not exist.
  const search = isSearchDenied && lease.isDenied ? [{ verb: "list", resource: "configmaps" }] : [];
  return [...needed.flatMap((collection) => collection?.denials ?? []), ...search, ...leases];
}

/** The permissions that the operator lacks. */
export function missingPermissions({ watch, published }: WatchedFacts): readonly string[] {
  const isPublishing = published !== undefined && watch?.liveness?.alive !== false;
  return isPublishing ? published.missingPermissions : (watch?.reportedPermissions ?? []);
}

function watchedFacts(watch: ClusterWatch, isLive: boolean): WatchedFacts {
  const { source, objects, index } = watch;
  const [object] = objects?.state?.list() ?? [];
  const parsed = watch.published;
  const published = typeof parsed === "string" ? undefined : parsed;
  const stored = object && parseFleetState(object);
  const name = published?.geoTag ?? stored?.geoTag ?? source.geoTag ?? reportedGeoTag(watch) ?? source.name;
  const hasCrds =
    objects !== undefined &&
    (objects.gslbs.isListed || objects.legacyGslbs.isListed || objects.endpoints.isListed);
  const denied = denials(watch).filter(({ verb }) => isLive || verb !== "watch");
  const { state, stateReason, problem } = condition(watch, {
    name,
    denied,
    hasData: hasCrds || published !== undefined,
  });
  const facts: WatchedFacts = {
    watch,
    name,
    contexts: [source.name],
    state,
    detail: published === undefined ? (hasCrds ? "basic" : "none") : "full",
    ...omitUndefined({
      stateReason,
      published,
      namespace: objects?.namespaces.length === 1 ? objects.namespaces[0] : source.namespace,
      stateUid: object?.metadata.uid,
    }),
    isConnected: objects !== undefined && watch.failure === undefined,
    isComplete:
      hasCrds &&
      !denied.some(({ verb, resource }) => verb === "list" && /^(gslbs|dnsendpoints)\./.test(resource)),
    peersWithoutDrains: stored?.peersWithoutDrains ?? [],
    zoneDelegations: objects?.zoneDelegations.list() ?? [],
    gslbFaults: index.faults(),
    problems: [],
    host: (host) => index.get(host),
  };
  const problems = problem === undefined ? [] : [problem];
  const add = (
    severity: Problem["severity"],
    reason: string,
    [message, remedy]: readonly [string, string],
  ): number => problems.push({ severity, reason, message, remedy });
  const missing = facts.isConnected ? missingPermissions(facts) : [];
  if (missing.length > 0)
    add("error", "MissingPermissions", [
      `the operator in ${name} lacks RBAC permissions: ${missing.join(", ")}`,
      "Upgrade the Helm release, or add them to the operator's roles.",
    ]);
  if (state === "reachable") {
    if (denied.length > 0)
      add("warning", "PartialAccess", [`${name} is shown in part: ${deniedText(denied)}`, viewerRemedy]);
    else if (!hasCrds)
      add("warning", "NotInstalled", [
        `${name} has no Gslb or DNSEndpoint CRD`,
        "Check the context, or install the Helm chart.",
      ]);
    else if (missing.length === 0 && isUnreconciled(watch))
      add("error", "NoOperator", [
        `no operator has reconciled the Gslbs in ${name}`,
        "Check the operator's Pods and logs.",
      ]);
    if (objects!.namespaces.length > 1)
      add("warning", "SeveralOperators", [
        `an operator has run in each of the namespaces ${objects!.namespaces.join(", ")} of ${name}`,
        "Choose one with --namespace.",
      ]);
    if (typeof parsed === "string" && parsed !== "missing")
      add("warning", "StateUnreadable", [
        `the state in the ConfigMap ${fleetStateName} of ${name} is ${parsed === "newer" ? "in a newer format" : parsed}`,
        "Use the same version of meridian as the operator.",
      ]);
  }
  return { ...facts, problems: problems.map((each) => ({ ...each, cluster: name })) };
}

/** Whether there are Gslbs, but neither an operator's state nor a status, which k8gb writes too. */
function isUnreconciled(watch: ClusterWatch): boolean {
  if (watch.objects?.state?.list()[0] !== undefined) return false;
  const gslbs = watch.gslbKeys().flatMap((key) => watch.gslb(key) ?? []);
  return gslbs.length > 0 && gslbs.every(({ status }) => status === undefined);
}

/** k8gb records its geo tag only in the status of its Gslbs. */
function reportedGeoTag(watch: ClusterWatch): string | undefined {
  for (const key of watch.gslbKeys()) {
    const geoTag = watch.gslb(key)?.status?.geoTag;
    if (typeof geoTag === "string" && geoTag !== "") return geoTag;
  }
  return undefined;
}

function condition(
  { objects, failure, liveness }: ClusterWatch,
  {
    name,
    denied,
    hasData,
  }: { readonly name: string; readonly denied: readonly Denial[]; readonly hasData: boolean },
): { readonly state: ReadState; readonly stateReason?: string; readonly problem?: Problem } {
  const unreadable = (
    state: "failed" | "stale",
    stateReason: string,
    remedy: string,
  ): ReturnType<typeof condition> => {
    const [reason, text] =
      state === "failed" ? ["ClusterUnreadable", "cannot be read"] : ["ClusterStale", "has stale data"];
    return {
      state,
      stateReason,
      problem: { severity: "error", reason, message: `${name} ${text}: ${stateReason}`, remedy },
    };
  };
  if (failure !== undefined)
    return unreadable(objects ? "stale" : "failed", failureText(failure), failureRemedy(failure));
  if (objects === undefined) return { state: "connecting", stateReason: "it has not been read yet" };
  if (!hasData && denied.length > 0) return unreadable("failed", deniedText(denied), viewerRemedy);
  if (liveness?.alive === false) {
    const stateReason =
      liveness.holder === ""
        ? "its operator has stopped"
        : `its operator has not renewed its Lease since ${liveness.renewTime.replace(/\.\d+/, "")}`;
    const remedy = `Check the operator's Pods and logs. After a rollback to k8gb, delete the Lease ${operatorLeaseName} and the ConfigMap ${fleetStateName}.`;
    return {
      state: "stale",
      stateReason,
      problem: {
        severity: "error",
        reason: "OperatorDown",
        message: `${name} has stale data: ${stateReason}`,
        remedy,
      },
    };
  }
  const unwatched = denied.filter(({ verb }) => verb === "watch");
  return unwatched.length > 0
    ? unreadable("stale", deniedText(unwatched), viewerRemedy)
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
