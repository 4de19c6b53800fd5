import { deepEqual } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import { answeredPicks, sharesOf, weightsOf } from "../../src/decide/answer-shares.ts";
import { withoutGslb } from "../../src/decide/decision-record.ts";
import type { Deferral } from "../../src/decide/decision.ts";
import { peerHasGslb, usableTargets, type PeerView } from "../../src/decide/peer-view.ts";
import { decisionFor, decide } from "../../src/decide/strategy.ts";
import { activeDrains, drainDeferral } from "../../src/decide/traffic/traffic-state.ts";
import { addressesOf, addressFamilies } from "../../src/names/address-family.ts";
import { isSameTag } from "../../src/names/geo-tag.ts";
import {
  changedSettings,
  comparedSettings,
  ownSettings,
  settingChangeText,
} from "../../src/policy/policy-table.ts";
import { settingsOf } from "../../src/policy/published-policy.ts";
import { fallbackNameOf } from "../../src/policy/when-all-down.ts";
import { moveClause } from "../../src/reports/drain-move.ts";
import { groupBy } from "../../src/text/group-by.ts";
import type { ClusterFacts, KnownClusters } from "../cluster-facts.ts";
import { checkManifests } from "./check-manifests.ts";
import { clusterOutlook, presentOutlook, type HostOutlook, type PlannedCluster } from "./cluster-outlook.ts";
import type { ManifestPlan, PlannedDifference, PlannedHostChange, PlanRequest } from "./plan-model.ts";

interface PlannedFleet {
  /** Those whose data is current. */
  readonly clusters: readonly PlannedCluster[];
  readonly facts: KnownClusters;
  readonly hosts: Iterable<string>;
  readonly clock: Clock;
}

/** A host in each cluster that was read. `outlook` is absent where it has no Gslb. */
type HostInFleet = readonly { readonly facts: ClusterFacts; readonly outlook: HostOutlook | undefined }[];

/** Runs the operator's own planning and decision on the clusters as they are, and as they would be. @throws ApiError */
export async function planManifests(
  request: PlanRequest,
  { clusters, facts, hosts: served, clock }: PlannedFleet,
): Promise<ManifestPlan> {
  const checked = checkManifests(request.manifests, clock.now());
  const geoTags = facts.clusters.map(({ name }) => name);
  const targets = clusters.filter((cluster) => request.applyTo?.includes(cluster.facts.name) ?? true);
  const outlooks = await Promise.all(
    targets.map(async (cluster) => ({
      name: cluster.facts.name,
      ...(await clusterOutlook(cluster, { request, checked, geoTags, clock })),
    })),
  );

  const touched = new Set(outlooks.flatMap(({ changes, named }) => [...changes.keys(), ...named]));
  const drainsOf = (host: string): readonly Deferral[] =>
    activeDrains({ drains: checked.drains, flapping: [] }, host, clock.now()).map((drain) => {
      const geoTag = geoTags.find((tag) => isSameTag(tag, drain.geoTag)) ?? drain.geoTag;
      const deferral = drainDeferral({ ...drain, geoTag });
      const { move = {} } = checked.drains.find(({ source }) => source === drain.source) ?? {};
      return { ...deferral, text: deferral.text + moveClause(move) };
    });
  const hosts = [...new Set([...touched, ...[...served].filter((host) => drainsOf(host).length > 0)])].sort();
  const planned = hosts.map((host) => {
    const before = clusters.map(({ facts: each }) => ({
      facts: each,
      outlook: presentOutlook(each.host(host)),
    }));
    const after = before.map((each) => {
      const changes = outlooks.find(({ name }) => name === each.facts.name)?.changes;
      return changes?.has(host) === true ? { ...each, outlook: changes.get(host) } : each;
    });
    const graceSeconds = Math.max(0, ...outlooks.map(({ graces }) => graces.get(host) ?? 0));
    return { host, before, after, others: unreadViews(host, before), drains: drainsOf(host), graceSeconds };
  });

  const known = new Set(checked.findings.map(({ origin, message }) => `${origin} ${message}`));
  const findings = outlooks.flatMap(({ name, findings: own }) => own.map((finding) => ({ finding, name })));
  const differences = planned.filter(({ host }) => touched.has(host)).flatMap(policyDifferences);
  return {
    clusters: outlooks.map(({ name }) => name),
    findings: [
      ...checked.findings,
      ...groupBy(findings, ({ finding }) => `${finding.origin} ${finding.message}`)
        .filter(([{ finding }]) => !known.has(`${finding.origin} ${finding.message}`))
        .map((group) => ({ ...group[0].finding, clusters: group.map(({ name }) => name) })),
    ],
    hosts: planned.flatMap((each) => hostChange(each, clock.now()) ?? []),
    policyDifferences: groupBy(differences, ({ setting, values }) => JSON.stringify([setting, values])).map(
      (group) => ({
        ...group[0],
        hosts: group.flatMap((each) => each.hosts),
      }),
    ),
    warnings: [
      ...outlooks.flatMap(({ warnings }) => warnings),
      ...drainWarnings(planned),
      ...[...facts.clusters, ...facts.unmatched].flatMap(({ name, state, stateReason }) =>
        state === "reachable"
          ? []
          : `${name} is assumed to stay as its peers see it, because ${state === "unread" ? "it has no --context" : stateReason}`,
      ),
    ],
  };
}

/** The shares include the drains and slow starts that are in force, which no manifest explains. */
function drainWarnings(hosts: readonly HostComparison[]): readonly string[] {
  const deferrals = hosts.flatMap(({ host, before }) =>
    before.flatMap(({ facts }) => facts.host(host)?.record?.deferrals ?? []),
  );
  return groupBy(deferrals, ({ geoTag, rule }) => `${geoTag} ${rule}`).map(
    ([{ geoTag, text }]) => `the plan assumes that ${geoTag} stays as it is: it ${text}`,
  );
}

/** What the clusters that were read know of the others. */
function unreadViews(host: string, read: HostInFleet): readonly PeerView[] {
  const views = read.flatMap(({ facts }) => facts.host(host)?.record?.views ?? []);
  const unread = views.filter(({ geoTag }) => !read.some(({ facts }) => facts.name === geoTag));
  return groupBy(unread, ({ geoTag, family }) => `${geoTag} ${family}`).map(([view]) => view);
}

function hasHost(view: PeerView): boolean {
  return peerHasGslb(view) === true || usableTargets(view).length > 0;
}

interface HostComparison {
  readonly host: string;
  readonly before: HostInFleet;
  readonly after: HostInFleet;
  readonly others: readonly PeerView[];
  /** The drains in the manifests. */
  readonly drains: readonly Deferral[];
  /** 0 if no Gslb with a grace period would be deleted. */
  readonly graceSeconds: number;
}

function hostChange(comparison: HostComparison, now: number): PlannedHostChange | undefined {
  const { host, before, after, others, drains, graceSeconds } = comparison;
  const existsElsewhere = others.some(hasHost);
  const exists = (fleet: HostInFleet): boolean => existsElsewhere || fleet.some(({ outlook }) => outlook);
  const [from, to] = [
    answersOf(before, { ...comparison, drains: [] }, now),
    answersOf(after, comparison, now),
  ];
  const shares = { from: from.shares, to: to.shares };
  if (exists(after) && !exists(before)) return { host, change: "appear", ...shares };
  if (exists(before) && !exists(after))
    return { host, change: "vanish", ...shares, ...(graceSeconds > 0 && { graceSeconds }) };
  const isSame = deepEqual(from, to);
  const isMove = Object.keys(from.shares).sort().join() !== Object.keys(to.shares).sort().join();
  const wasInternalOnly = from.addresses.length === 0 && to.internal.length > 0;
  const isFailure = !isSame && to.addresses.length === 0 && !wasInternalOnly;
  const name = after.map(({ outlook }) => fallbackNameOf(outlook?.policy?.whenAllDown)).find(Boolean);
  const details = [
    ...settingChanges(comparison),
    ...(isSame ? [] : drains.map(({ geoTag, text }) => `${geoTag} ${text}`)),
    ...(isMove ? [] : addressChanges(from, to)),
    ...(isFailure && name !== undefined ? [`the fallback name ${name} would be answered`] : []),
  ];
  if (isSame && details.length === 0) return undefined;
  const change = isFailure ? "fail" : isMove ? "move" : "change";
  return { host, change, ...shares, ...(details.length > 0 && { details }) };
}

function settingChanges({ before, after }: HostComparison): readonly string[] {
  const changes = after.flatMap(({ outlook }, index) => {
    const [old, next] = [before[index]!.outlook?.policy, outlook?.policy];
    return old && next ? changedSettings(ownSettings(settingsOf(old)), ownSettings(settingsOf(next))) : [];
  });
  return [...new Set(changes.map(settingChangeText))];
}

function addressChanges(from: Answers, to: Answers): readonly string[] {
  const hasAudiences = [from, to].some(({ addresses, internal }) => !deepEqual(addresses, internal));
  const valuesOf = ({ addresses, internal }: Answers): Record<string, string> => ({
    addresses: addresses.join(),
    ...(hasAudiences && { "addresses for internal clients": internal.join() }),
  });
  return changedSettings(valuesOf(from), valuesOf(to)).map(settingChangeText);
}

interface Answers {
  readonly shares: PlannedHostChange["to"];
  readonly addresses: readonly string[];
  readonly internal: readonly string[];
}

/** The shares and the addresses that the clusters would answer with. */
function answersOf(fleet: HostInFleet, { host, others, drains }: HostComparison, now: number): Answers {
  const anyPolicy = fleet.find(({ outlook }) => outlook?.policy)?.outlook?.policy;
  const answers = fleet.flatMap(({ facts, outlook }) => {
    const present = facts.host(host);
    // An invalid spec keeps the previous strategy, and a cluster without a Gslb follows its peers.
    const policy = outlook?.policy ?? (outlook ? present?.policy : undefined) ?? anyPolicy ?? present?.policy;
    if (policy === undefined) return [];
    const decision = decide({
      strategy: policy.strategy,
      self: facts.name,
      local: outlook?.local ?? withoutGslb,
      peers: [...others, ...fleet.flatMap((peer) => viewsOf(peer.facts.name, peer.outlook))],
      splitBrainThresholdSeconds: policy.splitBrainThresholdSeconds,
      deferrals: [...(present?.record?.deferrals ?? []), ...drains],
      now,
    });
    return { picks: decision.targets, local: { policy, decision } };
  });
  const addressesFor = (audience: "internal" | "external"): readonly string[] => {
    const picks = answers.map(({ local }) =>
      answeredPicks(decisionFor(local.decision, audience).targets, weightsOf(local)),
    );
    return [...new Set(picks.flatMap((each) => [...each.values()].flatMap(addressesOf)))].sort();
  };
  return {
    shares: sharesOf(answers),
    addresses: addressesFor("external"),
    internal: addressesFor("internal"),
  };
}

function viewsOf(geoTag: string, outlook: HostOutlook | undefined): readonly PeerView[] {
  return addressFamilies.map((family) => {
    const targets = outlook?.local.healthy === true ? outlook.local.targets[family] : [];
    return { geoTag, family, state: targets.length > 0 ? "fresh" : "empty", targets, verdict: "planned" };
  });
}

/** A peer that was not read is assumed to have the present policy, unless a condition says otherwise. */
function policyDifferences({ host, before, after, others }: HostComparison): readonly PlannedDifference[] {
  const isDisputed = before.some(({ facts }) =>
    facts.host(host)?.faults.some(({ type }) => type === "PoliciesAgree"),
  );
  const present = isDisputed ? undefined : before.find(({ outlook }) => outlook?.policy)?.outlook?.policy;
  const policies = [
    ...after.map(({ facts, outlook }) => [facts.name, outlook?.policy] as const),
    ...others.filter(hasHost).map(({ geoTag }) => [geoTag, present] as const),
  ];
  const settings = policies.flatMap(([name, policy]) =>
    policy ? { name, values: comparedSettings(settingsOf(policy)) } : [],
  );
  return [...new Set(settings.flatMap(({ values }) => Object.keys(values)))].flatMap((setting) => {
    const values = Object.fromEntries(settings.map(({ name, values: own }) => [name, own[setting] ?? ""]));
    return new Set(Object.values(values)).size > 1 ? { hosts: [host], setting, values } : [];
  });
}
