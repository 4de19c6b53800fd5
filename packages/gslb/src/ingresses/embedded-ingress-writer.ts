import { createOrUpdate, type KubeClient, type Lister } from "@meridian/controller";
import { ingressType, type Ingress } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import type { ReferenceOutcome } from "../decide/gslb-snapshot.ts";
import { embeddedIngress, isEmbeddedBy, withEmbeddedSpec } from "./embedded-ingress.ts";
import { referenceTarget } from "../references/reference-target.ts";
import type { Gslb } from "../resources/gslb.ts";
import { isEnding } from "../resources/legacy-gslb.ts";
import { isWriteRejected } from "../status/write-rejection.ts";

/** The copy of the Ingresses. */
export interface IngressCache {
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
    readonly cache: IngressCache;
    readonly log: Logger;
    readonly signal: AbortSignal;
  },
): Promise<ReferenceOutcome | undefined> {
  const target = referenceTarget(gslb);
  // What the collector takes from a Gslb that is being deleted must not be made anew.
  if (target.by !== "embedded" || gslb.metadata.deletionTimestamp !== undefined) return undefined;
  const { key } = target;
  const stored = options.cache.ingresses.lister.get(key);
  if (stored === undefined ? isEnding(gslb) : !isEmbeddedBy(stored, gslb)) return undefined;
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
    if (!isWriteRejected(error)) throw error;
    const message = `the API server rejected the Ingress generated from spec.ingress: ${error.status.message ?? error.message}`;
    return { kind: "failed", reason: "InvalidReference", message, gone: false };
  }
}
