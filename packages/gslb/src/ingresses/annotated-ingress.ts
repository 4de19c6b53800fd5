import {
  apiVersionOf,
  controllerOf,
  deepEqual,
  ingressType,
  ownerReferenceTo,
  type Ingress,
} from "@meridian/kube";
import { defaultTtlSeconds } from "../decide/gslb-policy.ts";
import { failoverOrderAnnotation, parseFailoverOrder, tagsIn } from "../policy/failover-order.ts";
import { strategyKind } from "../policy/strategy-table.ts";
import { referenceTarget } from "../references/reference-target.ts";
import {
  checkedAnnotationsMax,
  isCopiedAnnotation,
  ownAnnotations,
  primaryAnnotation,
  strategyAnnotation,
  ttlAnnotation,
} from "../resources/gslb-annotations.ts";
import type { Gslb } from "../resources/gslb.ts";
import { isGslbReference } from "../resources/owner.ts";
import { gslbType } from "../resources/resource-types.ts";
import { listed } from "../text/phrases.ts";

export type AnnotatedIngress =
  | { readonly result: "nothing" }
  /** Has only the fields that come from annotations. All other fields of the Gslb belong to the user. */
  | { readonly result: "gslb"; readonly gslb: Gslb }
  | { readonly result: "refused" | "ignored"; readonly problem: string };

/**
 * Parses the annotations from which a Gslb is generated. They are ignored on an Ingress that a Gslb owns.
 *
 * @param current the existing Gslb, whose primary is kept while the failover order is invalid
 */
export function annotatedIngress(ingress: Ingress, current?: Gslb): AnnotatedIngress {
  const { name = "", namespace = "", annotations = {}, ownerReferences = [] } = ingress.metadata;
  const type = annotations[strategyAnnotation]?.trim();
  if (ownerReferences.some(isGslbReference)) return { result: "nothing" };
  if (type === undefined) {
    // A Gslb of the same name usually refers to the Ingress, and then reports the annotations itself.
    const names =
      current === undefined ? Object.keys(ownAnnotations(ingress, checkedAnnotationsMax) ?? {}).sort() : [];
    if (names.length === 0) return { result: "nothing" };
    const problem = `this Ingress has no annotation ${strategyAnnotation}, so ${listed(names)} ${names.length === 1 ? "has" : "have"} no effect on it; add that annotation, or annotate the Gslb instead`;
    return { result: "ignored", problem };
  }
  const needsPrimary = strategyKind(type)?.needsPrimary === true;
  const order = needsPrimary ? (annotations[failoverOrderAnnotation]?.trim() ?? "") : "";
  const first =
    order === ""
      ? ""
      : (parseFailoverOrder(order)?.flatMap(tagsIn)[0] ?? current?.spec?.strategy?.primaryGeoTag ?? "");
  const primaryGeoTag = annotations[primaryAnnotation]?.trim() || first;
  const problems: string[] = [];
  // An invalid order is reported on the Gslb, whose hosts keep answering.
  if (needsPrimary && primaryGeoTag === "" && order === "")
    problems.push(
      `annotation ${strategyAnnotation} is ${type}, which requires ${primaryAnnotation}; set it to the primary cluster's geo tag, for example eu`,
    );
  const ttl = annotations[ttlAnnotation] ?? String(defaultTtlSeconds);
  if (!/^\d{1,10}$/.test(ttl.trim()))
    problems.push(
      `annotation ${ttlAnnotation} is ${JSON.stringify(ttl)}; it must be a whole number of seconds, for example 30`,
    );
  if (problems.length > 0) return { result: "refused", problem: problems.join("; ") };
  const copied = Object.entries(annotations).filter(([key]) => isCopiedAnnotation(key));
  return {
    result: "gslb",
    gslb: {
      apiVersion: apiVersionOf(gslbType),
      kind: gslbType.kind,
      metadata: {
        name,
        namespace,
        ...(copied.length === 0 ? {} : { annotations: Object.fromEntries(copied) }),
        ownerReferences: [ownerReferenceTo(ingress, ingressType)],
      },
      spec: {
        resourceRef: { apiVersion: apiVersionOf(ingressType), kind: ingressType.kind, name },
        strategy: {
          type,
          dnsTtlSeconds: Number(ttl),
          ...(primaryGeoTag === "" ? {} : { primaryGeoTag }),
        },
      },
    },
  };
}

/** Whether a Gslb is controlled by the Ingress and has every field that its annotations ask for. */
export function matchesDesired(gslb: Gslb, desired: Gslb): boolean {
  return (
    controllerOf(gslb)?.uid === controllerOf(desired)?.uid &&
    deepEqual(gslb.spec?.resourceRef, desired.spec?.resourceRef) &&
    hasDesiredSettings(gslb, desired)
  );
}

/**
 * Whether a Gslb was generated from the Ingress and has lost its owner reference, as in a restore from backup: it
 * refers to the Ingress by name and agrees with the annotations. A Gslb that a deployment tool manages is never
 * adopted.
 */
export function isAdoptable(gslb: Gslb, desired: Gslb): boolean {
  const [target, wanted] = [referenceTarget(gslb), referenceTarget(desired)];
  const isSameIngress =
    target.by === "name" && wanted.by === "name" && target.kind === wanted.kind && target.key === wanted.key;
  return (
    controllerOf(gslb) === undefined &&
    !isDeployed(gslb) &&
    isSameIngress &&
    hasDesiredSettings(gslb, desired)
  );
}

/** Whether Helm, Argo CD or Flux has marked an object as its own. */
function isDeployed({ metadata: { labels, annotations } }: Gslb): boolean {
  const markers = /^app\.kubernetes\.io\/(managed-by|instance)$|(^|\.)(helm\.sh|argoproj\.io|fluxcd\.io)\//;
  return [labels, annotations].some((each = {}) => Object.keys(each).some((key) => markers.test(key)));
}

function hasDesiredSettings({ metadata, spec }: Gslb, desired: Gslb): boolean {
  const { type, dnsTtlSeconds, primaryGeoTag } = desired.spec?.strategy ?? {};
  return (
    spec?.strategy?.type === type &&
    (spec?.strategy?.dnsTtlSeconds ?? defaultTtlSeconds) === dnsTtlSeconds &&
    (primaryGeoTag === undefined || spec?.strategy?.primaryGeoTag === primaryGeoTag) &&
    Object.entries(desired.metadata.annotations ?? {}).every(
      ([key, value]) => metadata.annotations?.[key] === value,
    )
  );
}

/** The optional fields that a Gslb has and the annotations do not ask for: `primaryGeoTag`, or annotation names. */
export function extraFields(gslb: Gslb, desired: Gslb): readonly string[] {
  const fieldsOf = ({ metadata, spec }: Gslb): readonly string[] => [
    ...(spec?.strategy?.primaryGeoTag === undefined ? [] : ["primaryGeoTag"]),
    ...Object.keys(metadata.annotations ?? {}).filter(isCopiedAnnotation),
  ];
  const wanted = new Set(fieldsOf(desired));
  return fieldsOf(gslb).filter((field) => !wanted.has(field));
}

/** The merge patch that removes such fields from a Gslb. */
export function removalPatch(fields: readonly string[]): object {
  const annotations = fields.filter(isCopiedAnnotation).map((key) => [key, null] as const);
  return {
    metadata: { annotations: Object.fromEntries(annotations) },
    ...(fields.includes("primaryGeoTag") && { spec: { strategy: { primaryGeoTag: null } } }),
  };
}
