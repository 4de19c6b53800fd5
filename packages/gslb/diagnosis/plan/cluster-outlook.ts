import type { KubeClient } from "@meridian/controller";
import { configMapType, deepEqual, isForbidden, objectKey, type ConfigMap } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import { graceLabel, graceRecordOf, parseGraceRecords } from "../../src/cache/grace-record.ts";
import { mixedAddressWarnings } from "../../src/decide/conditions/gslb-conditions.ts";
import { policyWarnings, unknownClusterProblems } from "../../src/decide/gslb-policy.ts";
import { withoutFailing } from "../../src/decide/health/health-check-plan.ts";
import { complexityProblem, planGslb, type GslbPlan } from "../../src/decide/plan-gslb.ts";
import type { LocalTargets } from "../../src/decide/decision.ts";
import { hasTargets } from "../../src/names/address-family.ts";
import { canonicalName, zoneOf } from "../../src/names/dns-name.ts";
import type { PublishedPolicy } from "../../src/policy/published-policy.ts";
import { HostClaims } from "../../src/reconcile/host-claims.ts";
import { SnapshotBuilder } from "../../src/reconcile/snapshot-builder.ts";
import { serversOf } from "../../src/budget/gslb-admission.ts";
import { referenceTarget } from "../../src/references/reference-target.ts";
import { resolveReference } from "../../src/references/resolve-reference.ts";
import type { Gslb } from "../../src/resources/gslb.ts";
import type { ClusterFacts } from "../cluster-facts.ts";
import { knownServers } from "../known-servers.ts";
import type { LocalHost } from "../local-hosts.ts";
import { findingIn, withEmbeddedIngresses, type CheckedManifests } from "./check-manifests.ts";
import type { ManifestFinding, PlanRequest } from "./plan-model.ts";
import { applied, LiveObjects, PlannedObjects } from "./planned-objects.ts";

/** A cluster that could be read. */
export interface PlannedCluster {
  readonly facts: ClusterFacts;
  readonly client: KubeClient;
  readonly gslbs: readonly Gslb[];
}

/** One cluster's own part in a host's answer. */
export interface HostOutlook {
  /** Absent if the Gslb's spec is invalid. */
  readonly policy: PublishedPolicy | undefined;
  readonly local: LocalTargets;
}

export interface ClusterOutlook {
  /** The hosts that would differ in this cluster. `undefined` for one that would lose its Gslb. */
  readonly changes: ReadonlyMap<string, HostOutlook | undefined>;
  /** The deletion grace periods of the hosts whose Gslb would be deleted, in seconds. */
  readonly graces: ReadonlyMap<string, number>;
  /** The hosts of the manifests' Gslbs. */
  readonly named: readonly string[];
  readonly findings: readonly ManifestFinding[];
  readonly warnings: readonly string[];
}

interface Context {
  readonly request: PlanRequest;
  readonly checked: CheckedManifests;
  readonly geoTags: readonly string[];
  readonly clock: Clock;
}

/** What a cluster has published for a host, or `undefined` if it has no Gslb for it. */
export function presentOutlook(local: LocalHost | undefined): HostOutlook | undefined {
  if (local?.health === undefined) return undefined;
  const targets = withoutFailing(local.exposed, local.record?.local?.check);
  return { policy: local.policy, local: { healthy: local.health === "Healthy", targets } };
}

/**
 * Plans every Gslb of a cluster as the operator does, with and without the manifests. Only the difference counts, because
 * the operator also knows what is not in the API server, such as probe results and the addresses of host names.
 */
export async function clusterOutlook(cluster: PlannedCluster, context: Context): Promise<ClusterOutlook> {
  const { request, checked } = context;
  const { facts } = cluster;
  const live = new LiveObjects(cluster.client);
  const present = new Map(cluster.gslbs.map((gslb) => [objectKey(gslb.metadata), gslb]));
  const future = new Map([...present].filter(([, gslb]) => !isPruned(gslb, context)));
  for (const [key, { gslb }] of checked.gslbs) future.set(key, applied(gslb, present.get(key)));
  const manifests = withEmbeddedIngresses(
    request.manifests,
    [...checked.gslbs.keys()].map((key) => future.get(key)!),
  );
  const zones = [...new Set(knownServers(facts).map(({ zone }) => zone))];
  const setting = { ...context, geoTag: facts.name, zones };
  const [before, after] = await live.settle(() => [
    planAll(present, new PlannedObjects(live, []), setting),
    planAll(future, new PlannedObjects(live, manifests), setting),
  ]);

  const isExact = live.unreadable.length === 0;
  const [was, will] = [outlooks(before.plans), outlooks(after.plans)];
  const changes = new Map<string, HostOutlook | undefined>();
  for (const host of new Set([...was.keys(), ...will.keys()])) {
    const [old, next, published] = [was.get(host), will.get(host), presentOutlook(facts.host(host))];
    if (deepEqual(old, next)) continue;
    if (next === undefined || old === undefined || published === undefined) changes.set(host, next);
    else {
      const hasNewHealth = isExact && old.local.healthy !== next.local.healthy;
      const hasNewTargets =
        !deepEqual(old.local.targets, next.local.targets) && (isExact || hasTargets(next.local.targets));
      const { healthy } = (hasNewHealth ? next : published).local;
      const { targets } = (hasNewTargets ? next : published).local;
      // Only the published policy has the operator's default filter.
      const hasNewFilter = !deepEqual(old.policy?.addressFilter, next.policy?.addressFilter);
      const addressFilter = (hasNewFilter ? next : published).policy?.addressFilter;
      const policy = next.policy && { ...next.policy, ...(addressFilter && { addressFilter }) };
      changes.set(host, { policy, local: { healthy, targets } });
    }
  }
  const named = [...checked.gslbs].map(([key, { source }]) => ({
    source,
    key,
    hosts: after.plans.get(key)?.hosts ?? [],
  }));
  // A grace period does not help a Gslb that goes together with its Ingress.
  const deleted = [...present].flatMap(([key, gslb]) =>
    future.has(key) ||
    referenceTarget(gslb).by === "embedded" ||
    (isGenerated(gslb) && !hasIngress(gslb, request))
      ? []
      : gslb,
  );
  const tooComplex = [...after.plans].flatMap(([key, plan]) => {
    const message = complexityProblem(plan);
    if (message === undefined) return [];
    const isNew = complexityProblem(before.plans.get(key)) === undefined;
    const source =
      checked.gslbs.get(key)?.source ?? (isNew ? referencedManifest(future.get(key)!, request) : undefined);
    return source === undefined ? [] : findingIn(source, "error", message);
  });
  return {
    changes,
    graces: await gracePeriods(deleted, cluster),
    named: named.flatMap(({ hosts }) => hosts.map(({ host }) => canonicalName(host))),
    findings: named
      .flatMap(({ source, key }) =>
        (after.problems.get(key) ?? []).map(([severity, message]) => findingIn(source, severity, message)),
      )
      .concat(tooComplex),
    warnings: isExact
      ? []
      : [
          `RBAC forbids you to list ${live.unreadable.join(", ")} in ${facts.name}, so health is assumed not to change there`,
        ],
  };
}

/** Falls back to the first manifest, because a backend or a Gateway can affect the reference too. */
function referencedManifest(
  gslb: Gslb,
  { manifests }: PlanRequest,
): PlanRequest["manifests"][number] | undefined {
  const target = referenceTarget(gslb);
  const isTarget = ({ object }: (typeof manifests)[number]): boolean =>
    target.by === "name" &&
    object.kind === target.kind.objects.kind &&
    objectKey(object.metadata) === target.key;
  return manifests.find(isTarget) ?? manifests[0];
}

/** Whether a Gslb is deleted, unless the manifests bring it back. A generated one goes with its Ingress. */
function isPruned(gslb: Gslb, { request }: Context): boolean {
  if (request.prunedNamespaces?.includes(gslb.metadata.namespace ?? "") === true) return true;
  // The operator deletes it if the Ingress loses its annotation, and generates it again otherwise.
  return isGenerated(gslb) && hasIngress(gslb, request);
}

function isGenerated({ metadata }: Gslb): boolean {
  return metadata.ownerReferences?.some(({ kind }) => kind === "Ingress") === true;
}

function hasIngress({ metadata }: Gslb, { manifests }: PlanRequest): boolean {
  return manifests.some(
    ({ object }) => object.kind === "Ingress" && objectKey(object.metadata) === objectKey(metadata),
  );
}

/** By host. The fleet's default is only in the operator's stored records, which the viewer role cannot read. */
async function gracePeriods(
  gslbs: readonly Gslb[],
  { client, facts: { namespace } }: PlannedCluster,
): Promise<ReadonlyMap<string, number>> {
  const defaults = new Map<string, number>();
  try {
    const isNeeded = gslbs.length > 0 && namespace !== undefined;
    const list = isNeeded
      ? await client.list<ConfigMap>(configMapType, { namespace, labelSelector: graceLabel })
      : undefined;
    for (const records of list?.items.map(parseGraceRecords) ?? [])
      if (typeof records !== "string")
        for (const { uid, graceSeconds } of records) defaults.set(uid, graceSeconds);
  } catch (error) {
    if (!isForbidden(error)) throw error;
  }
  return new Map(
    gslbs
      .flatMap((gslb) => graceRecordOf(gslb, defaults.get(gslb.metadata.uid ?? "") ?? 0) ?? [])
      .flatMap(({ hosts, graceSeconds }) => hosts.map((host) => [host, graceSeconds] as const)),
  );
}

type Problems = readonly (readonly [ManifestFinding["severity"], string])[];

function planAll(
  gslbs: ReadonlyMap<string, Gslb>,
  objects: PlannedObjects,
  { geoTag, geoTags, zones, clock }: Context & { readonly geoTag: string; readonly zones: readonly string[] },
): { readonly plans: ReadonlyMap<string, GslbPlan>; readonly problems: ReadonlyMap<string, Problems> } {
  const snapshots = new SnapshotBuilder(clock, {
    cache: {
      endpoints: { lister: { get: () => undefined } },
      gslbs: { lister: gslbs },
      backend: (service) => objects.backend(service),
    },
    views: { of: () => [] },
    addresses: { reading: (_key, read) => read(() => ({ state: "pending" })), forget() {} },
    geoTag,
    geoTags: () => geoTags,
    zones: () => zones,
    exposedOverride: [],
    addressGraceSeconds: 0,
  });
  const claims = new HostClaims();
  const all = [...gslbs].map(([key, gslb]) => {
    const resolved = resolveReference(gslb, objects);
    const hosts = serversOf(gslb, resolved).flatMap(({ host }) => host ?? []);
    const held = (gslb.status?.servers ?? []).flatMap(({ host }) => host ?? []);
    const isCanary = resolved.outcome.kind === "resolved" && resolved.outcome.isCanary === true;
    // A new Gslb is younger than every stored one.
    claims.set(key, { since: gslb.metadata.creationTimestamp ?? "9999", isCanary, hosts, held });
    return { key, gslb, resolved, hosts, isCanary };
  });
  const [plans, problems] = [new Map<string, GslbPlan>(), new Map<string, Problems>()];
  for (const { key, gslb, resolved, hosts, isCanary } of all) {
    const { outcome: reference } = resolved;
    if (reference.kind === "pending") continue;
    const state = {
      reference,
      claims,
      stored: undefined,
      endpointRefusal: undefined,
      previousExposed: undefined,
    };
    const plan = planGslb(snapshots.build({ gslb, resolved }, state));
    const { policy } = plan.policy;
    const errors = [
      ...hosts.flatMap((host) => {
        if (zoneOf(host, zones) === undefined)
          return `host ${host} is not in a delegated zone (${zones.join(", ")}); change the host`;
        const holder = claims.holder(host);
        return holder === key || isCanary
          ? []
          : `host ${host} is also used by Gslb ${holder}; remove it from one of the two`;
      }),
      ...plan.hosts.flatMap(({ aliasProblem }) => aliasProblem ?? []),
      ...(policy ? unknownClusterProblems(policy, { geoTags, gslb }) : []),
      ...(policy && gslb.spec?.strategy?.primaryGeoTag ? policyWarnings(policy, geoTags) : []),
    ];
    const isMissing = reference.kind === "failed" && reference.gone;
    plans.set(key, plan);
    problems.set(key, [
      ...errors.map((text) => ["error", text] as const),
      ...(policy ? mixedAddressWarnings(policy, plan.hosts) : []).map((text) => ["warning", text] as const),
      ...(isMissing ? [["warning", reference.message] as const] : []),
    ]);
  }
  return { plans, problems };
}

function outlooks(plans: ReadonlyMap<string, GslbPlan>): ReadonlyMap<string, HostOutlook> {
  return new Map(
    [...plans.values()].flatMap(({ hosts, policy: { policy } }) =>
      hosts.map(
        ({ host, health, exposed }) =>
          [
            canonicalName(host),
            { policy, local: { healthy: health === "Healthy", targets: exposed } },
          ] as const,
      ),
    ),
  );
}
