/*
 * What the cache budget keeps of every Service and EndpointSlice, so that a host follows its backends while they are omitted.
 * Ports are kept as JSON, which takes less memory than a list.
 */

import type { EndpointSlice, Service } from "@meridian/kube";
import { endpointAddresses } from "../../decide/health/health.ts";
import type { SliceSummary } from "../../references/service-ports.ts";

export interface SliceCounts {
  readonly addressType: string | undefined;
  readonly ready: number;
  readonly unready: number;
  readonly terminating: number;
  /** Absent if there are too many. */
  readonly portsJson: string | undefined;
}

/** About 8 ports. The budget does not count what is kept of omitted objects, so that must stay small. */
const portsLengthMax = 512;

export function sliceCounts(slice: EndpointSlice): SliceCounts {
  const { ready, unready, terminating } = endpointAddresses(slice);
  const { addressType, ports } = slice;
  const portsJson = shortJson(ports ?? []);
  return { addressType, ready: ready.length, unready: unready.length, terminating, portsJson };
}

export function omittedSliceSummary(counts: SliceCounts): SliceSummary {
  const { addressType, ready, unready, terminating, portsJson } = counts;
  return {
    addressType,
    ready: { length: ready },
    unready: { length: unready },
    terminating,
    size: ready + unready + terminating,
    ports: JSON.parse(portsJson ?? "[]") as SliceSummary["ports"],
    ...(portsJson === undefined && { hasUnknownPorts: true }),
  };
}

/** The part of a slice that the Gslbs behind a proxy depend on. Scaling the proxy does not change it. */
export function proxyStateOf({ ready, unready, terminating, portsJson }: SliceCounts): readonly unknown[] {
  return [ready > 0, ready + unready + terminating > 0, portsJson];
}

/** `undefined` if there are too many, or if the ports do not describe the Service. */
export function servicePortsJson({ spec }: Service): string | undefined {
  return spec?.type === "ExternalName" ? undefined : shortJson(spec?.ports ?? []);
}

function shortJson(ports: readonly object[]): string | undefined {
  const text = JSON.stringify(ports.slice(0, portsLengthMax));
  return text.length <= portsLengthMax ? text : undefined;
}
