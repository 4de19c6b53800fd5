import { absentIfNotFound, type KubeClient } from "@meridian/controller";
import { objectKey, parseObjectKey } from "@meridian/kube";
import type { Gslb } from "./gslb.ts";
import { typeOfGslb } from "./legacy-gslb.ts";

/** The hosts of a served Gslb's trimmed `spec.ingress` that are kept although they are not served. */
export const newHostsMax = 100;

type TrimmedPart = "metadata" | "spec.ingress";

/** A cached Gslb from which `trimGslb` has dropped parts. The marker is part of the JSON, so that it survives a snapshot. */
export interface TrimmedGslb extends Gslb {
  readonly trimmed: readonly TrimmedPart[];
}

export function isTrimmed(gslb: Gslb, part: TrimmedPart): boolean {
  const { trimmed } = gslb as Partial<TrimmedGslb>;
  return Array.isArray(trimmed) && trimmed.includes(part);
}

/** Reads a cached Gslb from the API server if parts of it were dropped. `undefined` if it has been deleted. */
export async function wholeGslb(
  client: Pick<KubeClient, "get">,
  cached: Gslb,
  signal: AbortSignal,
): Promise<Gslb | undefined> {
  if (!("trimmed" in cached)) return cached;
  const ref = parseObjectKey(objectKey(cached.metadata));
  const stored = await absentIfNotFound(client.get<Gslb>(typeOfGslb(cached), ref, { signal }));
  return stored?.metadata.uid === cached.metadata.uid ? stored : undefined;
}
