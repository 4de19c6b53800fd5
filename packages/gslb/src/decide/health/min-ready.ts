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
 * Applies the minimum to a Service. While it is healthy, a percentage refers to the most endpoints that have been ready
 * at once, so that Pods from a scale-up count only once they are ready. Replacements count at once, because the Pods
 * that they replace are still terminating when they appear.
 *
 * @param previous that number of endpoints in the previous plan, if the Service was healthy then
 */
export function withMinimum(
  backend: BackendState,
  minReady: MinReady | undefined,
  previous: number | undefined,
): BackendState {
  const { state, readyEndpoints: ready, unreadyEndpoints = 0, terminatingEndpoints = 0 } = backend;
  if (minReady === undefined || state !== "healthy") return backend;
  const all = ready + unreadyEndpoints;
  const baseline =
    previous === undefined || minReady.unit !== "percent"
      ? all
      : Math.min(all + terminatingEndpoints, Math.max(previous, ready));
  if (ready < requiredEndpoints(minReady, Math.min(baseline, all)))
    return { ...backend, state: "unhealthy", requiredEndpoints: requiredEndpoints(minReady, all) };
  return baseline === all ? backend : { ...backend, baseline };
}

/** The argument `previous` of `withMinimum`, from the result that it gave. */
export function baselineOf({
  state,
  baseline,
  readyEndpoints,
  unreadyEndpoints = 0,
}: BackendState): number | undefined {
  return state === "healthy" ? (baseline ?? readyEndpoints + unreadyEndpoints) : undefined;
}
