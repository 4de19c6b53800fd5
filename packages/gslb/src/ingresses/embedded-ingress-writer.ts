import { createOrUpdate, type KubeClient, type Lister } from "@meridian/controller";
import { controllerOf, ingressType, ownerReferenceTo, type Ingress } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import type { ReferenceOutcome } from "../decide/gslb-snapshot.ts";
import { referenceTarget } from "../references/reference-target.ts";
import { embeddedIngress, isEmbeddedBy, withEmbeddedSpec } from "../resources/embedded-ingress.ts";
import type { Gslb } from "../resources/gslb.ts";
import { isDeletingOrMigrating, typeOfGslb } from "../resources/legacy-gslb.ts";
import { isWriteRejected } from "../status/api-errors.ts";
import { shortText } from "../text/short-text.ts";

export interface IngressCache {
  readonly ingresses: { readonly lister: Pick<Lister<Ingress>, "get"> };
}

type IngressClient = Pick<KubeClient, "get" | "create" | "update">;

/**
 * Creates or updates the Ingress for a Gslb's embedded spec, if it differs. An Ingress of the same name that the Gslb
 * does not own is left alone.
 *
 * @returns a failed outcome if the API server rejects the write
 */
export async function writeEmbeddedIngress(
  gslb: Gslb,
  options: {
    readonly client: IngressClient;
    readonly cache: IngressCache;
    readonly log: Logger;
    readonly signal: AbortSignal;
  },
): Promise<ReferenceOutcome | undefined> {
  const target = referenceTarget(gslb);
  // Do not recreate an Ingress that was garbage collected from a terminating Gslb.
  if (target.by !== "embedded" || gslb.metadata.deletionTimestamp !== undefined) return undefined;
  const { key } = target;
  const stored = options.cache.ingresses.lister.get(key);
  if (stored === undefined ? isDeletingOrMigrating(gslb) : !isEmbeddedBy(stored, gslb)) return undefined;
  const desired = embeddedIngress(gslb);
  // The cache may be stale, or omit the Ingress.
  const mutate = (current: Ingress): Ingress =>
    isEmbeddedBy(current, gslb) ? withEmbeddedSpec(adopted(current, gslb), desired) : current;
  if (stored !== undefined && mutate(stored) === stored) return undefined;
  try {
    if (stored === undefined) options.log.info("Creating a new Ingress", { ingress: key });
    await createOrUpdate<Ingress>(options.client, ingressType, {
      desired,
      mutate,
      current: stored,
      signal: options.signal,
    });
    return undefined;
  } catch (error) {
    if (!isWriteRejected(error)) throw error;
    const message = `the API server rejected the Ingress generated from spec.ingress: ${error.status.message ?? error.message}`;
    return { kind: "failed", reason: "InvalidReference", message: shortText(message), gone: false };
  }
}

/** A restore from backup drops owner references. Without one, the Ingress would outlive its Gslb. */
function adopted(ingress: Ingress, gslb: Gslb): Ingress {
  // A migration detaches the Ingress from the legacy Gslb on purpose.
  if (controllerOf(ingress) !== undefined || isDeletingOrMigrating(gslb)) return ingress;
  const others = (ingress.metadata.ownerReferences ?? []).filter(({ uid }) => uid !== gslb.metadata.uid);
  const ownerReferences = [...others, ownerReferenceTo(gslb, typeOfGslb(gslb))];
  return { ...ingress, metadata: { ...ingress.metadata, ownerReferences } };
}
