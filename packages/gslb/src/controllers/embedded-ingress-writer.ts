import { createOrUpdate, type KubeClient, type Lister } from "@meridian/controller";
import { controllerOf, ingressType, type Ingress } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import type { ReferenceOutcome } from "../decide/gslb-snapshot.ts";
import { embeddedIngress, withEmbeddedSpec } from "../references/embedded-ingress.ts";
import { referenceTarget } from "../references/reference-target.ts";
import type { Gslb } from "../resources/gslb.ts";
import { managedByLabel } from "../resources/gslb-annotations.ts";
import { isEnding } from "../resources/legacy-gslb.ts";
import { isPredecessor } from "../resources/owner.ts";
import { isRefusal } from "./refusal.ts";

/** The copy of the Ingresses. */
interface IngressCopy {
  readonly ingresses: { readonly lister: Pick<Lister<Ingress>, "get"> };
}

type IngressClient = Pick<KubeClient, "get" | "create" | "update">;

/**
 * Makes the Ingress of an embedded spec what the spec says; nothing is written where it is already.
 * One of that name that is somebody else's is left alone.
 *
 * @returns a failed outcome where the API server refuses it
 */
export async function writeEmbeddedIngress(
  gslb: Gslb,
  options: {
    readonly client: IngressClient;
    readonly copies: IngressCopy;
    readonly log: Logger;
    readonly signal: AbortSignal;
  },
): Promise<ReferenceOutcome | undefined> {
  const key = embeddedKey(gslb);
  if (key === undefined) return undefined;
  const stored = options.copies.ingresses.lister.get(key);
  if (stored === undefined ? isEnding(gslb) : !isOurs(stored, gslb)) return undefined;
  const desired = embeddedIngress(gslb);
  try {
    if (stored === undefined) options.log.info("Creating a new Ingress", { ingress: key });
    await createOrUpdate<Ingress>(options.client, ingressType, {
      desired,
      mutate: (current) => withEmbeddedSpec(current, desired),
      current: stored,
      signal: options.signal,
    });
    return undefined;
  } catch (error) {
    if (!isRefusal(error)) throw error;
    const message = `the API server refuses the Ingress of spec.ingress: ${error.status.message ?? error.message}`;
    return { kind: "failed", reason: "InvalidReference", message, gone: false };
  }
}

/** A failed outcome where the name of a Gslb's embedded Ingress is that of somebody else's. */
export function foreignIngress(gslb: Gslb, copies: IngressCopy): ReferenceOutcome | undefined {
  const key = embeddedKey(gslb);
  const stored = key === undefined ? undefined : copies.ingresses.lister.get(key);
  if (stored === undefined || isOurs(stored, gslb)) return undefined;
  const message = `Ingress ${key} exists and is not this Gslb's; refer to it by spec.resourceRef, or delete or rename one of the two`;
  return { kind: "failed", reason: "NotOwned", message, gone: false };
}

/** The Ingress that a Gslb keeps. None where it is being deleted: what the collector takes must not be made anew. */
function embeddedKey(gslb: Gslb): string | undefined {
  const target = referenceTarget(gslb);
  return target.by === "embedded" && gslb.metadata.deletionTimestamp === undefined ? target.key : undefined;
}

/** Ours: controlled by this Gslb or the legacy one that it follows, or by nobody but marked as made by a Gslb. */
function isOurs(ingress: Ingress, gslb: Gslb): boolean {
  const controller = controllerOf(ingress);
  if (controller !== undefined)
    return controller.uid === gslb.metadata.uid || isPredecessor(controller, gslb);
  return ingress.metadata.labels?.[managedByLabel] === "gslb";
}
