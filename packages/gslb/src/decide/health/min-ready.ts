import { parseNumber } from "@meridian/runtime";
import type { AnnotationReader } from "../../policy/annotation-reader.ts";
import { minReadyAnnotation } from "../../resources/gslb-annotations.ts";
import { requiredEndpoints, type BackendState, type MinReady } from "./health.ts";

export function readMinReady(reader: AnnotationReader): MinReady | undefined {
  const rule = "a number of endpoints or a percentage from 1% to 100%, for example 3 or 50%";
  return reader.read(minReadyAnnotation, rule, parseMinReady);
}

function parseMinReady(text: string): MinReady | undefined {
  const isShare = text.endsWith("%");
  const value = parseNumber(isShare ? text.slice(0, -1).trim() : text, {
    min: 1,
    max: isShare ? 100 : 1_000_000,
  });
  return value === undefined ? undefined : { value, unit: isShare ? "percent" : "endpoints" };
}

/**
 * Applies the minimum to a Service. A percentage refers to the most endpoints that have been ready at once, so that Pods
 * from a scale-up count only once they are ready. Replacements count at once, because the Pods that they replace are
 * still terminating when they appear.
 *
 * @param previous the `baseline` of the previous result
 */
export function withMinimum(
  backend: BackendState,
  minReady: MinReady | undefined,
  previous: number | undefined,
): BackendState {
  const { state, readyEndpoints: ready, unreadyEndpoints = 0, terminatingEndpoints = 0 } = backend;
  if (minReady === undefined) return backend;
  const isShare = minReady.unit === "percent";
  if (state !== "healthy")
    return isShare && previous !== undefined ? { ...backend, baseline: previous } : backend;
  const all = ready + unreadyEndpoints;
  const baseline = Math.min(all + terminatingEndpoints, Math.max(previous ?? all, ready));
  const required = requiredEndpoints(minReady, Math.min(baseline, all));
  return {
    ...backend,
    ...(isShare && { baseline }),
    ...(ready < required && { state: "unhealthy", requiredEndpoints: required }),
  };
}
