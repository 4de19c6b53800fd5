import { formatLabelSelector, labelSelectorFromSpec, type LabelSelector } from "@meridian/kube";
import type { ReferenceFailure } from "../decide/gslb-snapshot.ts";
import type { Gslb, ResourceReference } from "../resources/gslb.ts";
import { objectSource } from "./addresses/exposed-addresses.ts";
import { ingressKind } from "./kinds/ingress/ingress-kind.ts";
import type { ReferenceKind } from "./kinds/reference-kind.ts";
import { referenceKindOf, supportedText } from "./kinds/reference-kinds.ts";

/** A selector may be matched against every object of its namespace in one step. */
const selectorSizeMax = 128;

export type ReferenceTarget =
  /** The Ingress created from `spec.ingress`, which has the Gslb's name. */
  | { readonly by: "embedded"; readonly kind: ReferenceKind; readonly key: string }
  | { readonly by: "name"; readonly kind: ReferenceKind; readonly key: string }
  /** The one object in the namespace that the selector matches. */
  | {
      readonly by: "selector";
      readonly kind: ReferenceKind;
      readonly namespace: string;
      readonly selector: LabelSelector;
    }
  | { readonly by: "nothing"; readonly why: ReferenceFailure };

/**
 * Parses a Gslb's reference. A non-empty `resourceRef` takes precedence over the embedded Ingress, and a name over a
 * selector. The namespace defaults to the Gslb's.
 */
export function referenceTarget(gslb: Gslb): ReferenceTarget {
  const { name = "", namespace: ownNamespace = "" } = gslb.metadata;
  const ref = gslb.spec?.resourceRef;
  if (ref === undefined || isEmpty(ref)) {
    return gslb.spec?.ingress === undefined
      ? nothing("InvalidReference", "neither spec.resourceRef nor spec.ingress is set; set one of them")
      : { by: "embedded", kind: ingressKind, key: `${ownNamespace}/${name}` };
  }
  const kind = referenceKindOf(ref);
  if (kind === undefined)
    return nothing(
      "UnsupportedKind",
      `APIVersion:${ref.apiVersion ?? ""}, Kind:${ref.kind ?? ""} not supported; ${supportedText(ref)}`,
    );
  const namespace = ref.namespace === undefined || ref.namespace === "" ? ownNamespace : ref.namespace;
  if (ref.name !== undefined && ref.name !== "") return { by: "name", kind, key: `${namespace}/${ref.name}` };
  if (selectorSize(ref) === 0)
    return nothing(
      "InvalidReference",
      "neither name nor label selector specified in ResourceRef; set spec.resourceRef.name or spec.resourceRef.matchLabels",
    );
  if (selectorSize(ref) > selectorSizeMax)
    return nothing(
      "TooComplex",
      `the label selector of spec.resourceRef has over ${selectorSizeMax} keys and values, so the Gslb keeps its last hosts and addresses; use fewer, or set spec.resourceRef.name`,
    );
  try {
    return { by: "selector", kind, namespace, selector: labelSelectorFromSpec(ref) };
  } catch (error) {
    return nothing(
      "InvalidReference",
      `the label selector of spec.resourceRef is invalid: ${(error as Error).message}`,
    );
  }
}

/** Names the referenced object, such as `Ingress demo/app`, if `source` says that the Gslb's addresses come from it. */
export function addressObject(gslb: Gslb | undefined, source: string): string | undefined {
  const target = gslb && source === objectSource ? referenceTarget(gslb) : undefined;
  if (target === undefined || target.by === "nothing") return undefined;
  const { kind } = target.kind.objects;
  return target.by === "selector"
    ? `the ${kind} with ${formatLabelSelector(target.selector)} in namespace ${target.namespace}`
    : `${kind} ${target.key}`;
}

function isEmpty(ref: ResourceReference): boolean {
  return Object.values(ref).every(
    (value) =>
      value === undefined || value === "" || (typeof value === "object" && Object.keys(value).length === 0),
  );
}

function selectorSize({ matchLabels, matchExpressions }: ResourceReference): number {
  const labelsSize = 2 * Object.keys(matchLabels ?? {}).length;
  return (matchExpressions ?? []).reduce((sum, { values }) => sum + 1 + (values?.length ?? 0), labelsSize);
}

function nothing(reason: ReferenceFailure["reason"], message: string): ReferenceTarget {
  return { by: "nothing", why: { reason, message, gone: false } };
}
