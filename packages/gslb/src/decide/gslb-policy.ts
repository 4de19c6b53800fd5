import { isSameTag } from "../names/geo-tag.ts";
import { AnnotationReader } from "../policy/annotation-reader.ts";
import { failoverOrderAnnotation, tagsIn } from "../policy/failover-order.ts";
import { onlyClustersAnnotation } from "../policy/only-clusters.ts";
import type { InheritedSettings, SpecSettings } from "../policy/policy-setting.ts";
import { readSettings, type TableFields } from "../policy/policy-table.ts";
import { policyFrom, type PublishedPolicy, type SharedFields } from "../policy/published-policy.ts";
import { listItemsMax, shortTag } from "../policy/setting-values.ts";
import { strategyTable } from "../policy/strategy-table.ts";
import { weightMax, weightsAnnotation, weightsFrom } from "../policy/weights.ts";
import type { Gslb, ServiceHealthPolicy } from "../resources/gslb.ts";
import { messagePartsMax } from "./conditions/condition-types.ts";
import { readDeletionGrace } from "./deletion-grace.ts";
import { readHealthCheck, type HealthCheck } from "./health/health-check-settings.ts";
import type { MinReady } from "./health/health.ts";
import { readMinReady } from "./health/min-ready.ts";

/** The TTL of a Gslb that sets none, as in k8gb. */
export const defaultTtlSeconds = 30;
/** The maximum TTL (RFC 2181 §8). */
export const ttlSecondsMax = 2_147_483_647;

/** The part of a Gslb's policy that annotations set. A field is absent if its feature is off. */
export interface TrafficSettings extends SharedFields {
  readonly minReady?: MinReady;
}

/** A Gslb's validated settings, with defaults applied. Never written back to the object. */
export interface GslbPolicy extends PublishedPolicy, TrafficSettings {
  readonly healthPolicy: ServiceHealthPolicy;
  readonly healthCheck?: HealthCheck;
}

/** A validation error in a Gslb's spec. */
export interface PolicyProblem {
  readonly field: string;
  /** One line: what is wrong, with its value, and what to write instead. */
  readonly message: string;
}

/** A Gslb's policy, or all its validation errors. */
export type ParsedPolicy =
  | {
      readonly policy: GslbPolicy;
      readonly problems?: undefined;
      /** Errors in annotations, which do not invalidate the policy. */
      readonly ignored?: readonly string[];
    }
  | { readonly policy?: undefined; readonly problems: readonly PolicyProblem[] };

/**
 * Validates a Gslb's spec and returns its policy or all errors. Validity does not depend on which clusters exist.
 *
 * @param geoTags the known clusters, whose spelling replaces that in annotations
 */
export function parseGslbPolicy(
  gslb: Gslb,
  geoTags: readonly string[] = [],
  inherited: InheritedSettings = {},
): ParsedPolicy {
  const problems: PolicyProblem[] = [];
  const problem = (field: string, message: string): void => {
    if (problems.length < messagePartsMax)
      problems.push({ field: `spec.strategy.${field}`, message: `spec.strategy.${field} ${message}` });
  };
  const spec = gslb.spec ?? {};
  const given = spec.strategy ?? {};
  const name = given.type ?? "";

  const ttl = given.dnsTtlSeconds ?? 0;
  if (!Number.isInteger(ttl) || ttl < 0 || ttl > ttlSecondsMax)
    problem(
      "dnsTtlSeconds",
      `is ${ttl}; it must be from 0 to ${ttlSecondsMax} (0 means ${defaultTtlSeconds})`,
    );
  const threshold = given.splitBrainThresholdSeconds ?? 0;
  if (!Number.isInteger(threshold) || threshold < 0)
    problem("splitBrainThresholdSeconds", `is ${threshold}; it must be 0 (off) or more`);

  const { tags: weightTags, problems: weightProblems } = checkWeights(given.weight);
  if (weightTags.length > 0 && name !== "roundRobin")
    problem("weight", `requires type roundRobin, but the type is ${name}; remove it or change the type`);
  for (const [tag, message] of weightProblems) problem(`weight.${tag}`, message);
  // Every host publishes the policy, and the weight of an unknown cluster changes no answer.
  const weights = weightTags
    .filter((tag, at) => at < listItemsMax || geoTags.includes(tag))
    .map((tag): [string, number] => [shortTag(tag), given.weight![tag]!]);

  const reader = new AnnotationReader(gslb.metadata.annotations);
  const healthCheck = readHealthCheck(reader);
  const inSpec: SpecSettings = {
    type: name,
    primaryGeoTag: shortTag(given.primaryGeoTag ?? ""),
    dnsTtlSeconds: ttl === 0 ? defaultTtlSeconds : ttl,
    splitBrainThresholdSeconds: threshold,
    ...weightsFrom(weights),
  };
  const published = policyFrom(readSettings(reader, inSpec, { ...inherited, geoTags }));
  if (published === undefined) {
    const types = Object.keys(strategyTable);
    problem(
      "type",
      `is ${JSON.stringify(name)}; it must be ${types.slice(0, -1).join(", ")} or ${types.at(-1)} (case-sensitive)`,
    );
  }
  if (published === undefined || problems.length > 0) return { problems };
  const minReady = readMinReady(reader);
  // Only validated here. It applies to an invalid spec too.
  readDeletionGrace(reader);
  const policy: GslbPolicy = {
    ...published,
    healthPolicy: spec.serviceHealthPolicy === "All" ? "All" : "Any",
    ...(minReady && { minReady }),
    ...(healthCheck && { healthCheck }),
  };
  return reader.problems.length === 0 ? { policy } : { policy, ignored: reader.problems };
}

interface CheckedWeights {
  readonly tags: readonly string[];
  readonly problems: readonly (readonly [tag: string, message: string])[];
}

/** The results for long lists, because a reconcile parses its policy several times. */
const checkedWeights = new WeakMap<object, CheckedWeights>();

function checkWeights(weights: Readonly<Record<string, number>> = {}): CheckedWeights {
  const known = checkedWeights.get(weights);
  if (known !== undefined) return known;
  const tags = Object.keys(weights);
  const problems: [string, string][] = [];
  for (const tag of tags) {
    if (problems.length >= messagePartsMax) break;
    const weight = weights[tag]!;
    if (!/^[a-zA-Z\-\d]+$/.test(tag))
      problems.push([tag, "is not a valid geo tag; use only letters, digits and hyphens"]);
    if (!Number.isInteger(weight) || weight < 0 || weight > weightMax)
      problems.push([tag, `is ${weight}; a weight must be from 0 to ${weightMax}`]);
  }
  if (tags.length > listItemsMax) checkedWeights.set(weights, { tags, problems });
  return { tags, problems };
}

/** The annotations of a Gslb whose spec is invalid. Those that keep addresses out of answers still apply. */
export function annotatedSettings({ metadata }: Gslb, inherited: InheritedSettings): TableFields {
  const spec = { type: "", dnsTtlSeconds: 0, splitBrainThresholdSeconds: 0 };
  return readSettings(new AnnotationReader(metadata.annotations), spec, inherited);
}

/**
 * Reports unknown clusters in the eligible set, the failover order or the weights. They do not invalidate the policy, because a cluster
 * may join or leave the fleet before or after the Gslbs that name it are updated.
 *
 * @param fleet the geo tags of all clusters, including this one, and whether other clusters may join
 */
export function unknownClusterProblems(
  { strategy }: Pick<GslbPolicy, "strategy">,
  fleet: { readonly geoTags: readonly string[]; readonly isFleetOpen?: boolean; readonly gslb?: Gslb },
): readonly string[] {
  const { geoTags, isFleetOpen = false, gslb } = fleet;
  if (isFleetOpen) return [];
  const unknown = (tags: readonly string[], place: (tag: string) => string, item = "it"): readonly string[] =>
    tags
      .filter((tag) => !geoTags.includes(tag))
      .map(
        (tag) =>
          `${place(tag)} is ignored because ${tag} is not a known cluster (${geoTags.join(", ")}); remove ${item}, or add the cluster to EXT_GSLB_CLUSTERS_GEO_TAGS`,
      );
  const inAnnotation = (name: string) => (tag: string) => `${tag} in annotation ${name}`;
  const inWeights = areWeightsInSpec(gslb)
    ? (tag: string) => `spec.strategy.weight.${tag}`
    : inAnnotation(weightsAnnotation);
  return [
    ...(strategy.onlyClusters?.every((tag) => !geoTags.includes(tag)) === true &&
    strategy.onlyClusters.length > 0
      ? [
          `annotation ${onlyClustersAnnotation} names no known cluster, so no cluster is answered; list some of ${geoTags.join(", ")}`,
        ]
      : unknown(strategy.onlyClusters ?? [], inAnnotation(onlyClustersAnnotation))),
    ...unknown(strategy.order?.flatMap(tagsIn) ?? [], inAnnotation(failoverOrderAnnotation)),
    ...unknown(Object.keys(strategy.weight ?? {}), inWeights, "the weight"),
  ];
}

/**
 * Warnings about settings that work but are probably unintended. They appear in the Accepted condition's message and in
 * an Event, and never cause a rejection.
 */
export function policyWarnings(
  { strategy }: Pick<GslbPolicy, "strategy">,
  geoTags: readonly string[],
): readonly string[] {
  if (strategy.type !== "failover" || strategy.order !== undefined) return [];
  const primary = strategy.primaryGeoTag;
  if (primary === "")
    return [
      `spec.strategy.primaryGeoTag is not set, so failover acts like roundRobin; set it to one of ${geoTags.join(", ")}`,
    ];
  return geoTags.includes(primary)
    ? []
    : [
        `spec.strategy.primaryGeoTag ${primary} is not a known cluster, so failover acts like roundRobin; set it to one of ${geoTags.join(", ")}`,
      ];
}

/** Warns if the failover order overrides the spec's primary, which k8gb and older versions still follow. */
export function overriddenPrimaryWarnings(
  { strategy }: Pick<GslbPolicy, "strategy">,
  gslb: Gslb,
): readonly string[] {
  const primary = gslb.spec?.strategy?.primaryGeoTag ?? "";
  const first = strategy.order?.[0];
  if (strategy.type !== "failover" || primary === "" || first === undefined) return [];
  if (tagsIn(first).some((tag) => isSameTag(tag, primary))) return [];
  return [
    `annotation ${failoverOrderAnnotation} starts with ${first} and overrides spec.strategy.primaryGeoTag ${primary}, which k8gb peers follow; make the two agree`,
  ];
}

/** Why a valid strategy answers like plain round robin in this fleet. */
export function ineffectiveStrategy(
  { strategy }: Pick<GslbPolicy, "strategy">,
  geoTags: readonly string[],
  gslb?: Gslb,
): { readonly reason: string; readonly message: string } | undefined {
  const [warning] = policyWarnings({ strategy }, geoTags);
  if (warning !== undefined) return { reason: "NoPrimary", message: warning };
  if (
    strategy.type === "failover" &&
    strategy.order?.flatMap(tagsIn).some((tag) => geoTags.includes(tag)) === false
  )
    return {
      reason: "NoPrimary",
      message: `annotation ${failoverOrderAnnotation} names no known cluster, so failover acts like roundRobin; list some of ${geoTags.join(", ")}`,
    };
  const weights = strategy.weight;
  if (weights === undefined || geoTags.some((tag) => (weights[tag] ?? 0) > 0)) return undefined;
  const [source, kind] = areWeightsInSpec(gslb)
    ? ["spec.strategy.weight", "field"]
    : [`annotation ${weightsAnnotation}`, "annotation"];
  return {
    reason: "NoWeights",
    message: `${source} has no weight above 0 for any known cluster (${geoTags.join(", ")}), so it has no effect; set a positive weight, or remove the ${kind}`,
  };
}

function areWeightsInSpec(gslb: Gslb | undefined): boolean {
  return gslb === undefined || checkWeights(gslb.spec?.strategy?.weight).tags.length > 0;
}
