import { findCondition, objectKey } from "@meridian/kube";
import { parseFleetState } from "../../src/fleet/fleet-state-object.ts";
import { canonicalName } from "../../src/names/dns-name.ts";
import type { Gslb } from "../../src/resources/gslb.ts";
import { omitUndefined } from "../../src/resources/omit-undefined.ts";
import { rejectedWritesText } from "../../src/status/rejected-writes.ts";
import { permissionsIn } from "../../src/text/stored-messages.ts";
import type { ClusterFacts } from "../cluster-facts.ts";
import type { Problem } from "../fleet-model.ts";
import type { ClusterWatch } from "./cluster-watch.ts";
import type { Denial } from "./collection.ts";
import { isWrongNamespace, readStatusOf, setupProblems } from "./read-problems.ts";
import { recordedHistory } from "./recorded-history.ts";

/** A cluster's facts, with the watch that they come from. */
export interface WatchedFacts extends ClusterFacts {
  readonly watch?: ClusterWatch;
}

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

/** The permissions that the operator lacks: from its Event if that applies, or else from its current state. */
export function missingPermissions({ watch, published }: WatchedFacts): readonly string[] {
  const isPublishing = published !== undefined && watch?.liveness?.alive !== false;
  const event = watch?.publishFailure;
  if (event?.reason === "MissingPermissions") return permissionsIn(event.note);
  return isPublishing ? published.missingPermissions : [];
}

export function watchedFacts(watch: ClusterWatch, isLive: boolean): WatchedFacts {
  const { source, objects, index, published } = watch;
  const configMap = objects?.configMap;
  const stored = configMap && parseFleetState(configMap);
  const geoTag =
    published?.geoTag ?? stored?.geoTag ?? source.geoTag ?? index.decidingGeoTag() ?? reportedGeoTag(watch);
  const name = geoTag ?? source.name;
  const subject = geoTag ?? `context ${source.name}`;
  const denied = denials(watch, isLive);
  const { problem, ...readStatus } = readStatusOf(watch, subject, denied);
  const areHostsHidden = denied.some(
    ({ verb, resource }) => verb === "list" && /^(gslbs|dnsendpoints)\./.test(resource),
  );
  const facts: WatchedFacts = {
    watch,
    name,
    isNamedByContext: geoTag === undefined,
    contexts: [source.name],
    ...readStatus,
    detail: detailOf(watch),
    ...omitUndefined({ published, namespace: objects?.namespace ?? source.namespace }),
    ...recordedHistory(watch),
    isConnected: objects !== undefined && watch.failure === undefined,
    isComplete: objects?.hasCrds === true && objects.legacyGslbs.failure === undefined && !areHostsHidden,
    peersWithoutDrains: stored?.peersWithoutDrains ?? [],
    withoutFailbacks:
      stored === undefined ? [] : (stored.peersWithoutFailbacks ?? [name, ...stored.peersWithoutDrains]),
    zoneDelegations: objects?.zoneDelegations.list() ?? [],
    gslbFaults: index.faults(),
    gslbsWithoutHosts: () => gslbsWithoutHosts(watch),
    problems: [],
    host: (host) => index.get(host),
    ignoredGslbOf: (host) => published?.ignoredGslbs?.find((key) => listsHost(objects?.gslb(key), host)),
    hasStaticRecords: (host) => index.hasStaticRecords(host),
    staticSources: (host) => index.staticSources(host),
  };
  const missing = facts.isConnected ? missingPermissions(facts) : [];
  const problems = problem === undefined ? [] : [problem];
  if (missing.length > 0)
    problems.push({
      severity: "error",
      reason: "MissingPermissions",
      message: `the operator in ${subject} lacks RBAC permissions: ${missing.join(", ")}`,
      remedy:
        "Upgrade the Helm release, or add them to the operator's roles. The operator retries with backoff, so this can be reported for up to 90 s after the fix.",
    });
  // Missing permissions cause rejected writes too.
  else if (facts.state === "reachable") problems.push(...rejectionProblems(watch, subject));
  if (facts.state === "reachable") problems.push(...setupProblems(watch, subject, denied));
  return { ...facts, problems: problems.map((each) => ({ ...each, cluster: name })) };
}

function rejectionProblems({ published, publishFailure }: ClusterWatch, subject: string): readonly Problem[] {
  const problem = (text: string): Problem => ({
    severity: "error",
    reason: "WritesRejected",
    message: `the report for ${subject} may be out of date, because ${text}`,
    remedy:
      "Exempt the operator from the quota, admission policy or webhook, or repair the webhook. This can be reported for up to 90 s after the fix.",
  });
  if (publishFailure?.reason === "WritesRejected")
    return [
      {
        ...problem(publishFailure.note ?? ""),
        ...omitUndefined({ since: publishFailure.metadata.creationTimestamp }),
      },
    ];
  return (published?.rejectedWrites ?? []).map((writes) => problem(rejectedWritesText(writes)));
}

/** `basic` needs evidence: a ConfigMap without the published state, or hosts without decisions. */
function detailOf(watch: ClusterWatch): ClusterFacts["detail"] {
  const { objects, parsedState, index } = watch;
  if (isWrongNamespace(watch)) return "none";
  if (parsedState !== "missing" || index.decidingGeoTag() !== undefined) return "full";
  const hasOldState = objects?.configMap !== undefined;
  return hasOldState || (index.hasHosts && objects?.endpoints.isListed === true) ? "basic" : "none";
}

function gslbsWithoutHosts({ objects, index, published }: ClusterWatch): readonly string[] {
  if (objects === undefined) return [];
  const ignored = new Set(published?.ignoredGslbs);
  const keys = [...objects.gslbKeys()].filter((key) => !index.hasHostsFor(key) && !ignored.has(key));
  return Array.from(
    objects.effectiveGslbs(keys),
    (gslb) => `${objectKey(gslb.metadata)} (${whyNoHosts(gslb)})`,
  ).sort();
}

function listsHost(gslb: Gslb | undefined, host: string): boolean {
  return Object.keys(gslb?.status?.serviceHealth ?? {}).some((name) => canonicalName(name) === host);
}

/** Only an operator resolves a Gslb's reference to its hosts. */
function whyNoHosts({ metadata, status }: Gslb): string {
  if (metadata.deletionTimestamp !== undefined) return "it is being deleted";
  if (status === undefined) return "no operator has reconciled it";
  const failed = ["ResolvedRefs", "Accepted"]
    .map((type) => findCondition(status.conditions ?? [], type))
    .find((condition) => condition?.status === "False");
  return failed?.message ?? "its status lists none";
}

/** k8gb records its geo tag only in the status of its Gslbs. */
function reportedGeoTag({ objects }: ClusterWatch): string | undefined {
  for (const { status } of objects?.effectiveGslbs() ?? [])
    if (typeof status?.geoTag === "string" && status.geoTag !== "") return status.geoTag;
  return undefined;
}
