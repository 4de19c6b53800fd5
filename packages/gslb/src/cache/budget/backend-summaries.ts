import type { EndpointSlice } from "@meridian/kube";
import { endpointAddresses } from "../../decide/health/health.ts";
import type { SliceSummary } from "../../references/service-ports.ts";

/** What is kept of every EndpointSlice, so that its Service's health is known while the slice is omitted. */
export interface SliceReadiness {
  readonly addressType: string | undefined;
  readonly ready: number;
  readonly unready: number;
  readonly terminating: number;
  /** Comma-separated, because a list would take more memory than all other fields. Absent if there are none, or too many. */
  readonly portNames: string | undefined;
}

/** The budget does not count what is kept of omitted objects, so that must stay small. */
const portNamesLengthMax = 128;

export function sliceReadiness(slice: EndpointSlice): SliceReadiness {
  const { ready, unready, terminating } = endpointAddresses(slice);
  const names = (slice.ports ?? []).map(({ name }) => name ?? "");
  const portNames = names.join();
  return {
    addressType: slice.addressType,
    ready: ready.length,
    unready: unready.length,
    terminating,
    portNames: names.length > 0 && portNames.length <= portNamesLengthMax ? portNames : undefined,
  };
}

export function omittedSliceSummary(readiness: SliceReadiness): SliceSummary {
  const { addressType, ready, unready, terminating, portNames } = readiness;
  return {
    addressType,
    ready: { length: ready },
    unready: { length: unready },
    terminating,
    size: ready + unready + terminating,
    ports: portNames?.split(",").map((name) => ({ name })) ?? [],
  };
}
