import { mebibytesText, raiseLimitsText } from "../../config/budget-config.ts";
import { cacheOmissionText } from "../../resources/budget-reading.ts";
import {
  cacheLimitBytes,
  neededLimits,
  type CacheDemand,
  type CacheLimits,
  type RecordDemand,
} from "./allocate-cache.ts";

export type OmittedObject = Pick<CacheDemand, "kind" | "key" | "isDeleted">;

interface CacheUse {
  readonly limits: CacheLimits;
  readonly records: RecordDemand;
  /** What all objects need beyond their credits, including the omitted ones. */
  readonly excessBytes: number;
}

/** Names the object, the limit and the remedy. */
export function omissionText(
  { kind, key, isDeleted = false }: OmittedObject,
  { limits, records, excessBytes }: CacheUse,
): string {
  const limitBytes = cacheLimitBytes(limits, records);
  const reducedText = limitBytes < limits.cacheBytes ? " that hosts and static records leave" : "";
  // An object stays omitted for a while after the demand has fallen.
  const needed = neededLimits(Math.max(excessBytes, limitBytes + 1), records);
  const effect = isDeleted
    ? "was deleted, and its grace period ends early"
    : "is ignored, and other objects may be too";
  const remedy = isDeleted ? "use shorter grace periods" : "delete or shrink objects";
  return (
    `${kind} ${key} ${effect}, ${cacheOmissionText} the ${mebibytesText(limitBytes)}${reducedText} for informer caches; ` +
    `${remedy} there, or ${raiseLimitsText(limits, needed)}`
  );
}

/** For an omitted object whose namespace no longer overflows. */
export function returningText({ kind, key }: OmittedObject): string {
  return `${kind} ${key} is ignored until the operator has fetched it again, within three minutes; its namespace fits the cache budget now`;
}
