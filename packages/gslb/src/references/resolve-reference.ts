import { objectKey, parseObjectKey, type Ingress, type KubeObject } from "@meridian/kube";
import type { ReferenceFailure, ReferenceOutcome } from "../decide/gslb-snapshot.ts";
import { canonicalName } from "../names/dns-name.ts";
import { graceOf } from "../resources/deleted-gslb.ts";
import { ignoreDataPlaneAnnotation, isAnnotationTrue } from "../resources/gslb-annotations.ts";
import type { Gslb } from "../resources/gslb.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import { truncatedList } from "../text/phrases.ts";
import { embeddedRouting } from "./kinds/ingress/embedded-routing.ts";
import { findObject, omittedObject, unavailableKind, type Found } from "./find-object.ts";
import {
  addressesFrom,
  addressProblem,
  addressesOfMissing,
  unusable,
  type ObjectAddresses,
  type Routing,
} from "./kinds/reference-kind.ts";
import { misplacedAnnotations } from "./misplaced-annotations.ts";
import { RecordedReads, type ReferenceSource } from "./reference-source.ts";
import { referenceTarget, type ReferenceTarget } from "./reference-target.ts";
import { TooComplexError, type ResolutionCost } from "./resolution-cost.ts";
import { serverList } from "./server-list.ts";

/** A condition has no room for more problems or notes. */
const messagesMax = 100;

/** The hosts and addresses of the object that a Gslb refers to. */
export interface ResolvedReference {
  readonly target: ReferenceTarget;
  /** The referenced object, if it was found and is usable. */
  readonly object?: KubeObject | undefined;
  /** `pending` until the necessary informer caches have synced and the embedded Ingress, if any, has been created. */
  readonly outcome: ReferenceOutcome | { readonly kind: "pending" };
  /** The addresses of some or all Gateways. Read lazily, because an annotation or a setting often replaces them. */
  readonly objectAddresses: (gateways?: readonly string[]) => ObjectAddresses;
  /** Everything that was read so far. */
  readonly reads: RecordedReads;
}

/** Resolves a Gslb's reference. Does not throw: a missing or unusable object is reported in the outcome. */
export function resolveReference(gslb: Gslb, source: ReferenceSource): ResolvedReference {
  return finish(resolveInSteps(gslb, source));
}

/** A reference that has not been resolved yet. */
export function pendingReference(gslb: Gslb, source: ReferenceSource): ResolvedReference {
  return {
    target: referenceTarget(gslb),
    reads: new RecordedReads(source, gslb.metadata.namespace ?? ""),
    outcome: { kind: "pending" },
    objectAddresses: () => addressesOfMissing({ is: "pending" }),
  };
}

/** Like `resolveReference`. Yields only if the object is large, has many hosts, or is costly to resolve. */
export function* resolveInSteps(
  gslb: Gslb,
  source: ReferenceSource,
  cost?: ResolutionCost,
): Steps<ResolvedReference> {
  const reads = new RecordedReads(source, gslb.metadata.namespace ?? "", cost);
  const target = referenceTarget(gslb);
  if (target.by === "nothing") return failed({ target, reads }, target.why);
  const ignoresStatus = isAnnotationTrue(gslb, ignoreDataPlaneAnnotation);
  if (target.by !== "selector") yield* source.decodeInSteps?.(target.kind.objects, target.key) ?? [];
  if (target.by === "embedded") {
    const stored: Ingress | undefined = reads.get(target.kind.objects, target.key);
    const omitted = omittedObject(reads, target.kind.objects, target.key);
    if (omitted !== undefined) return failed({ target, reads }, omitted);
    return {
      target,
      reads,
      object: stored,
      outcome: yield* outcomeOf(() => embeddedRouting(gslb, stored, reads), {
        gslb,
        reads,
        subject: "spec.ingress",
      }),
      objectAddresses: () =>
        stored === undefined
          ? addressesFrom([])
          : target.kind.objectAddresses(stored, { gslb, reads, ignoresStatus }),
    };
  }
  const found =
    target.by === "name"
      ? findObject(reads, target.kind.objects, { key: target.key, namedBy: "spec.resourceRef" })
      : yield* bySelector(target, { reads, source, gslb });
  if (found.is === "pending") return { ...pendingReference(gslb, source), reads };
  if (found.is === "missing") return failed({ target, reads }, found.why);

  const { object } = found;
  const subject = `${target.kind.objects.kind} ${objectKey(object.metadata)}`;
  const context = { gslb, reads, subject };
  const malformed = (error: unknown): string =>
    `${subject} is malformed: ${(error as Error).message}; correct it, or its CustomResourceDefinition`;
  // A CRD without a schema lets malformed objects in, and one of them must not stop the other Gslbs.
  const objectAddresses = (gateways?: readonly string[]): ObjectAddresses => {
    try {
      const addresses = target.kind.objectAddresses(object, { gslb, reads, gateways, ignoresStatus });
      reads.cost.spend(16 * addresses.entries.length, "addresses");
      return addresses;
    } catch (error) {
      if (error instanceof TooComplexError) throw error;
      return { ...addressProblem(malformed(error)), isUnknown: true };
    }
  };
  try {
    return {
      target,
      reads,
      object,
      objectAddresses,
      outcome: yield* outcomeOf(() => target.kind.routing(object, gslb, reads), context),
    };
  } catch (error) {
    return {
      target,
      reads,
      objectAddresses,
      outcome: yield* outcomeOf(() => unusable(malformed(error)), context),
    };
  }
}

interface OutcomeContext {
  readonly gslb: Gslb;
  readonly reads: RecordedReads;
  /** Names the referenced object in messages. */
  readonly subject: string;
}

function* outcomeOf(
  route: () => Routing | Steps<Routing>,
  context: OutcomeContext,
): Steps<ResolvedReference["outcome"]> {
  try {
    return yield* context.reads.cost.inSteps(routedOutcome(route, context));
  } catch (error) {
    if (!(error instanceof TooComplexError)) throw error;
    const message = `${context.subject} ${error.message}; until it is simplified, the Gslb keeps its last hosts and Services`;
    return { kind: "failed", reason: "TooComplex", message, gone: false };
  }
}

function* routedOutcome(
  route: () => Routing | Steps<Routing>,
  { gslb, reads }: OutcomeContext,
): Steps<ResolvedReference["outcome"]> {
  const started = route();
  const routing = "is" in started ? started : yield* started;
  if (routing.is === "pending") return { kind: "pending" };
  if (routing.is === "missing") return { kind: "failed", ...routing.why };
  const grace = graceOf(gslb);
  const hosts = grace
    ? routing.hosts.filter(({ host }) => grace.hosts.has(canonicalName(host)))
    : routing.hosts;
  const { servers, notes, proxies, gatewayHosts, ...list } = yield* serverList(
    { ...routing, hosts },
    gslb,
    reads,
  );
  const problems = [...routing.problems, ...list.problems].slice(0, messagesMax);
  const warnings = misplacedAnnotations(gslb, reads.annotated);
  return {
    kind: "resolved",
    servers,
    ...(problems.length > 0 && { problems }),
    ...(proxies.length > 0 && { proxies }),
    ...(gatewayHosts.size > 0 && { gatewayHosts }),
    ...(notes.length > 0 && { notes: notes.slice(0, messagesMax) }),
    ...(warnings.length > 0 && { warnings }),
    ...(routing.isCanary === true && { isCanary: true }),
  };
}

function* bySelector(
  { kind: { objects }, namespace, selector }: Extract<ReferenceTarget, { by: "selector" }>,
  {
    reads,
    source,
    gslb,
  }: { readonly reads: RecordedReads; readonly source: ReferenceSource; readonly gslb: Gslb },
): Steps<Found<KubeObject>> {
  let found = reads.selectKeys(objects, selector, namespace);
  const decoding = found.length === 1 ? source.decodeInSteps?.(objects, found[0]!) : undefined;
  for (const _ of decoding ?? []) {
    yield;
    // The labels may have moved to another object meanwhile.
    found = source.matching({ kind: objects, selector, namespace });
  }
  // The search reads all ignored objects of the kind in the namespace, so it is only for a Gslb that has hosts to keep.
  const mayBeOmitted = found.length === 0 && (gslb.status?.servers?.length ?? 0) > 0;
  const omitted = mayBeOmitted ? source.omittedMatch?.({ kind: objects, selector, namespace }) : undefined;
  const key = found.length === 1 ? found[0] : omitted;
  if (key !== undefined) return findObject(reads, objects, { key, namedBy: "spec.resourceRef" });
  const unavailable = unavailableKind(reads, objects);
  if (unavailable !== undefined) return unavailable;
  const all = found.map((key) => parseObjectKey(key).name);
  const names = found.length === 0 ? "" : ` (${truncatedList(all, 10)})`;
  const message = `exactly 1 ${objects.kind} resource expected but ${found.length} were found in namespace ${namespace}${names}; correct the labels or the selector of spec.resourceRef`;
  const isNone = found.length === 0;
  return { is: "missing", why: { reason: isNone ? "NotFound" : "NotExactlyOne", message, gone: isNone } };
}

/** A failed resolution. The addresses are empty if the object does not exist, and otherwise unknown. */
function failed(at: Pick<ResolvedReference, "target" | "reads">, why: ReferenceFailure): ResolvedReference {
  return {
    ...at,
    outcome: { kind: "failed", ...why },
    objectAddresses: () => ({ entries: [], isUnknown: !why.gone, problems: [] }),
  };
}
