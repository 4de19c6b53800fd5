import {
  compileSchema,
  configMapType,
  ingressType,
  objectKey,
  validateDns1123Subdomain,
  type CompiledSchema,
  type ConfigMap,
  type Json,
  type KubeObject,
} from "@meridian/kube";
import { overriddenPrimaryWarnings, parseGslbPolicy } from "../../src/decide/gslb-policy.ts";
import type { Drain } from "../../src/decide/traffic/traffic-state.ts";
import { annotatedIngress } from "../../src/ingresses/annotated-ingress.ts";
import { canonicalName } from "../../src/names/dns-name.ts";
import { reconciledAnnotations, unknownAnnotations } from "../../src/policy/known-annotations.ts";
import { drainAdmission, drainLimitProblem } from "../../src/protocol/cluster-report.ts";
import { balancedHostProblem } from "../../src/protocol/local-targets-name.ts";
import { exposedAddresses } from "../../src/references/addresses/exposed-addresses.ts";
import { addressesFrom } from "../../src/references/kinds/reference-kind.ts";
import { resolveReference } from "../../src/references/resolve-reference.ts";
import { referenceTarget } from "../../src/references/reference-target.ts";
import { parseDrainMove, type DrainMove } from "../../src/reports/drain-move.ts";
import { isDrainConfigMap, parseDrain, parseNameServerDrain } from "../../src/reports/drain-object.ts";
import { embeddedIngress } from "../../src/resources/embedded-ingress.ts";
import {
  booleanAnnotationProblems,
  k8gbAnnotations,
  ownAnnotations,
} from "../../src/resources/gslb-annotations.ts";
import { gslbDefinition, legacyGslbDefinition } from "../../src/resources/gslb-crd.ts";
import type { Gslb } from "../../src/resources/gslb.ts";
import type { ManifestFinding, PlanManifest } from "./plan-model.ts";
import { isOfKind, LiveObjects, PlannedObjects } from "./planned-objects.ts";

/** A Gslb, with the manifest that it is or that it is generated from. */
export interface ManifestGslb {
  readonly gslb: Gslb;
  readonly source: PlanManifest;
}

/** The result of `checkManifests`. */
export interface CheckedManifests {
  readonly findings: readonly ManifestFinding[];
  /** The Gslbs that the API server would accept, by `namespace/name`. */
  readonly gslbs: ReadonlyMap<string, ManifestGslb>;
  /** How many others it would reject. */
  readonly rejected: number;
  /** The valid drain ConfigMaps. */
  readonly drains: readonly (Drain & { readonly move: DrainMove })[];
}

const definitions = [gslbDefinition, legacyGslbDefinition];
const schemas = new Map<string, CompiledSchema>();

/**
 * Validates Gslbs and annotations as the API server and the operator would, without a cluster.
 *
 * @param now wall-clock milliseconds. Drains that have expired by then do not count toward the size limit.
 */
export function checkManifests(manifests: readonly PlanManifest[], now = 0): CheckedManifests {
  const findings: ManifestFinding[] = [];
  const gslbs = new Map<string, ManifestGslb>();
  const report = (
    source: PlanManifest,
    severity: ManifestFinding["severity"],
    messages: readonly string[],
  ): boolean => {
    findings.push(...messages.map((message) => findingIn(source, severity, message)));
    return messages.length > 0;
  };
  const given = manifests.filter(({ object }) => object.kind.toLowerCase() === "gslb");
  const accepted = given.filter((source) => !report(source, "error", rejections(source.object)));
  for (const source of [...accepted, ...manifests.filter(({ object }) => isOfKind(object, ingressType))])
    report(source, "error", misnamedSettings(source.object));
  for (const source of accepted) {
    const key = objectKey(source.object.metadata);
    const earlier = gslbs.get(key)?.source.origin;
    if (earlier !== undefined)
      report(source, "warning", [`it replaces the one in ${earlier}; keep only one of them`]);
    gslbs.set(key, { gslb: source.object, source });
  }
  for (const source of manifests.filter(
    ({ object }) => isOfKind(object, ingressType) && ownAnnotations(object),
  )) {
    const key = objectKey(source.object.metadata);
    if (report(source, "error", metadataProblems(source.object))) continue;
    const parsed = annotatedIngress(source.object, gslbs.get(key)?.gslb);
    if ("problem" in parsed)
      report(source, parsed.result === "refused" ? "error" : "warning", [parsed.problem]);
    else if (parsed.result === "gslb" && !gslbs.has(key)) gslbs.set(key, { gslb: parsed.gslb, source });
  }

  const all = [...gslbs.values()].map(({ gslb }) => gslb);
  const objects = new PlannedObjects(new LiveObjects(), withEmbeddedIngresses(manifests, all));
  const owners = new Map<string, string>();
  for (const [key, { gslb, source }] of gslbs) {
    const { outcome } = resolveReference(gslb, objects);
    const { servers = [], warnings = [], isCanary = false } = outcome.kind === "resolved" ? outcome : {};
    const hostProblems = servers.flatMap(({ host }) => {
      const problem = balancedHostProblem(host);
      if (problem !== undefined) return `host ${host} is invalid: ${problem}`;
      const owner = isCanary ? key : owners.getOrInsertComputed(canonicalName(host), () => key);
      return owner === key ? [] : `host ${host} is also used by Gslb ${owner}; remove it from one of the two`;
    });
    const tooComplex = outcome.kind === "failed" && outcome.reason === "TooComplex" ? [outcome.message] : [];
    report(source, "error", [...new Set([...settingProblems(gslb), ...tooComplex]), ...hostProblems]);
    report(source, "warning", [...strategyWarnings(gslb), ...warnings]);
  }
  // The limit applies to the cluster that stores the drains, which is usually the drained one.
  const admissions = new Map<string, ReturnType<typeof drainAdmission>>();
  // Files for several clusters may repeat a ConfigMap, which each cluster stores once.
  const admitted = new Map<string, boolean>();
  const drains = manifests.flatMap((source): CheckedManifests["drains"] => {
    const object = source.object as ConfigMap;
    if (!isOfKind(object, configMapType) || !isDrainConfigMap(object)) return [];
    const { spec, problems = [] } = parseDrain(object);
    const { isRequested: nameServer, problem: ignored } = parseNameServerDrain(object);
    const { move, problems: ofMove } = parseDrainMove(object, spec?.until);
    report(source, "error", [
      ...problems,
      ...(spec ? ofMove : []),
      ...(ignored === undefined ? [] : [ignored]),
    ]);
    if (spec === undefined) return [];
    const { cluster: geoTag, hosts, until } = spec;
    const drain = {
      geoTag,
      hosts,
      until,
      nameServer,
      move,
      source: `ConfigMap ${objectKey(object.metadata)}`,
    };
    const admit = admissions.getOrInsertComputed(geoTag, drainAdmission);
    if (
      (until ?? Infinity) <= now ||
      admitted.getOrInsertComputed(`${geoTag} ${drain.source}`, () => admit(drain))
    )
      return [drain];
    report(source, "error", [drainLimitProblem(drain)]);
    return [];
  });
  return { findings, gslbs, rejected: given.length - accepted.length, drains };
}

export function findingIn(
  { origin, object }: PlanManifest,
  severity: ManifestFinding["severity"],
  message: string,
): ManifestFinding {
  return { severity, origin, object: `${object.kind} ${objectKey(object.metadata)}`, message };
}

/** The manifests' objects, and the Ingresses that the operator would create for these Gslbs. */
export function withEmbeddedIngresses(
  manifests: readonly PlanManifest[],
  gslbs: readonly Gslb[],
): readonly KubeObject[] {
  const embedding = gslbs.filter((gslb) => referenceTarget(gslb).by === "embedded");
  return [
    ...manifests.flatMap(({ object }) => (metadataProblems(object).length === 0 ? object : [])),
    ...embedding.map((gslb) => embeddedIngress(gslb)),
  ];
}

/** Why the API server would reject a Gslb. */
function rejections(object: KubeObject): readonly string[] {
  if (object.kind !== "Gslb") return [`kind is ${object.kind}; it must be Gslb`];
  const apiVersions = definitions.map(({ spec }) => `${spec.group}/${spec.versions[0]!.name}`);
  const definition = definitions[apiVersions.indexOf(object.apiVersion)];
  if (definition === undefined) return [`apiVersion is ${object.apiVersion}; it must be ${apiVersions[0]}`];
  const schema = schemas.getOrInsertComputed(object.apiVersion, () =>
    compileSchema(definition.spec.versions[0]!.schema!.openAPIV3Schema!),
  );
  const { status: _ignored, ...given } = object as Gslb;
  const value = given as unknown as Json;
  return [
    ...metadataProblems(object),
    ...validateDns1123Subdomain(object.metadata.name ?? "").map(
      (problem) => `metadata.name is invalid: ${problem}`,
    ),
    ...schema.unknownFields(value).map((field) => `${field} is an unknown field; correct or remove it`),
    ...schema
      .validate(schema.applyDefaults(schema.prune(value)))
      .map(({ field, message }) => `${field}: ${message}`),
  ];
}

function metadataProblems({ metadata }: KubeObject): readonly string[] {
  return Object.entries(metadata.annotations ?? {}).flatMap(([name, value]) =>
    typeof value === "string" ? [] : `annotation ${name} must be a string; put its value in quotes`,
  );
}

/** Settings with the wrong prefix, or among the labels, which the operator does not notice. */
function misnamedSettings({ metadata: { annotations = {}, labels = {} } }: KubeObject): readonly string[] {
  const known = [...reconciledAnnotations, ...k8gbAnnotations];
  const intended = (name: string): string | undefined =>
    /^(meridian|k8gb)\b/i.test(name)
      ? known.find((each) => each.split("/")[1] === name.split("/")[1])
      : undefined;
  return [
    ...Object.keys(annotations).flatMap((name) =>
      known.includes(name) || !intended(name)
        ? []
        : `annotation ${name} is ignored; rename it to ${intended(name)}`,
    ),
    ...Object.keys(labels).flatMap((name) =>
      known.includes(name) ? `label ${name} is ignored; move it to the annotations` : [],
    ),
  ];
}

/** The settings that the operator would refuse or ignore. */
function settingProblems(gslb: Gslb): readonly string[] {
  const parsed = parseGslbPolicy(gslb);
  const target = referenceTarget(gslb);
  const { problem } = exposedAddresses(gslb, {
    objectAddresses: () => addressesFrom([{ ip: "192.0.2.1" }]),
    override: [],
    lookUp: () => ({ state: "known", targets: { A: ["192.0.2.1"], AAAA: [] } }),
    isBalanced: () => false,
  });
  return [
    ...(parsed.problems === undefined
      ? (parsed.ignored ?? [])
      : parsed.problems.map(({ message }) => message)),
    ...unknownAnnotations(gslb).map(
      (name) => `annotation ${name} is unknown and ignored; correct or remove it`,
    ),
    ...booleanAnnotationProblems(gslb),
    ...(target.by === "nothing" ? [target.why.message] : []),
    ...(problem === undefined ? [] : [problem]),
  ];
}

function strategyWarnings(gslb: Gslb): readonly string[] {
  const { policy } = parseGslbPolicy(gslb);
  if (policy?.strategy.type !== "failover") return [];
  return policy.strategy.primaryGeoTag === ""
    ? [
        "spec.strategy.primaryGeoTag is not set, so failover acts like roundRobin; set it to a cluster's geo tag",
      ]
    : overriddenPrimaryWarnings(policy, gslb);
}
