import { objectKey, type Ingress, type KubeObject } from "@meridian/kube";
import type { ReferenceFailure, ReferenceOutcome } from "../decide/gslb-snapshot.ts";
import { ignoreDataPlaneAnnotation, isSwitchedOn } from "../resources/gslb-annotations.ts";
import type { Gslb } from "../resources/gslb.ts";
import { embeddedRouting } from "./kinds/ingress/embedded-routing.ts";
import { findObject, unreadKind, type Found } from "./find-object.ts";
import {
  reachedBy,
  reachedNowhere,
  unread,
  unusable,
  type ReachedAt,
  type Routing,
} from "./kinds/reference-kind.ts";
import { RecordedReads, type ReferenceSource } from "./reference-source.ts";
import { referenceTarget, type ReferenceTarget } from "./reference-target.ts";
import { serverList } from "./server-list.ts";

/** What a Gslb's reference leads to, and at which addresses the object found is reached. */
export interface ResolvedReference {
  readonly target: ReferenceTarget;
  /** Pending: a copy that has to be read is not complete yet, or an embedded Ingress not made, and nothing can be told. */
  readonly outcome: ReferenceOutcome | { readonly kind: "pending" };
  /** The addresses of some or all Gateways. Read lazily, because an annotation or a setting often replaces them. */
  readonly reachedAt: (gateways?: readonly string[]) => ReachedAt;
  /** Everything that was read so far. */
  readonly reads: RecordedReads;
}

/** Follows a Gslb's reference. Total: what cannot be found or used is an outcome. */
export function resolveReference(gslb: Gslb, source: ReferenceSource): ResolvedReference {
  const reads = new RecordedReads(source);
  const target = referenceTarget(gslb);
  if (target.by === "nothing") return failed({ target, reads }, target.why);
  const ignoresStatus = isSwitchedOn(gslb, ignoreDataPlaneAnnotation);
  if (target.by === "embedded") {
    const stored: Ingress | undefined = reads.get(target.kind.objects, target.key);
    return {
      target,
      reads,
      outcome: outcomeOf(embeddedRouting(gslb, stored, reads), gslb, reads),
      reachedAt: () =>
        stored === undefined ? reachedBy([]) : target.kind.reachedAt(stored, { reads, ignoresStatus }),
    };
  }
  const found = target.by === "name" ? byName(target, reads) : bySelector(target, reads);
  if (found.is === "pending")
    return { target, reads, outcome: { kind: "pending" }, reachedAt: () => unread(found) };
  if (found.is === "missing") return failed({ target, reads }, found.why);

  const { object } = found;
  const malformed = (error: unknown): string =>
    `${target.kind.objects.kind} ${objectKey(object.metadata)} is malformed: ${(error as Error).message}; correct it, or its CustomResourceDefinition`;
  // A CRD without a schema lets malformed objects in, and one of them must not stop the other Gslbs.
  const reachedAt = (gateways?: readonly string[]): ReachedAt => {
    try {
      return target.kind.reachedAt(object, { reads, gateways, ignoresStatus });
    } catch (error) {
      return { ...reachedNowhere(malformed(error)), isUnknown: true };
    }
  };
  try {
    return {
      target,
      reads,
      reachedAt,
      outcome: outcomeOf(target.kind.routing(object, gslb, reads), gslb, reads),
    };
  } catch (error) {
    return { target, reads, reachedAt, outcome: outcomeOf(unusable(malformed(error)), gslb, reads) };
  }
}

function outcomeOf(routing: Routing, gslb: Gslb, reads: RecordedReads): ResolvedReference["outcome"] {
  if (routing.is === "pending") return { kind: "pending" };
  if (routing.is === "missing") return { kind: "failed", ...routing.why };
  const { servers, notes, proxies, ...list } = serverList(routing.hosts, gslb, reads);
  const problems = [...routing.problems, ...list.problems];
  return {
    kind: "resolved",
    servers,
    ...(problems.length > 0 && { problems }),
    ...(proxies.length > 0 && { proxies }),
    ...(notes.length > 0 && { notes }),
    ...(routing.isCanary === true && { isCanary: true }),
  };
}

function byName(
  { kind, key }: Extract<ReferenceTarget, { by: "name" }>,
  reads: RecordedReads,
): Found<KubeObject> {
  return findObject(reads, kind.objects, { key, namedBy: "spec.resourceRef" });
}

function bySelector(
  { kind: { objects }, namespace, selector }: Extract<ReferenceTarget, { by: "selector" }>,
  reads: RecordedReads,
): Found<KubeObject> {
  const found = reads.select(objects, selector, namespace);
  if (found.length === 1) return { is: "found", object: found[0]! };
  const unread = unreadKind(reads, objects);
  if (unread !== undefined) return unread;
  const names = found.length === 0 ? "" : ` (${found.map(({ metadata }) => metadata.name).join(", ")})`;
  const message = `exactly 1 ${objects.kind} resource expected but ${found.length} were found in namespace ${namespace}${names}; correct the labels or the selector of spec.resourceRef`;
  const isNone = found.length === 0;
  return { is: "missing", why: { reason: isNone ? "NotFound" : "NotExactlyOne", message, gone: isNone } };
}

/** Where the object cannot be found, nothing is known of its addresses; where it is gone, none is used. */
function failed(at: Pick<ResolvedReference, "target" | "reads">, why: ReferenceFailure): ResolvedReference {
  return {
    ...at,
    outcome: { kind: "failed", ...why },
    reachedAt: () => ({ entries: [], isUnknown: !why.gone, problems: [] }),
  };
}
