import type { Service } from "@meridian/kube";
import type { BackendState, ServiceRef } from "../decide/gslb-snapshot.ts";
import { endpointCounts } from "../decide/health/health.ts";
import { slicesServing, type SliceSummary } from "./service-ports.ts";

/** A Service's health: whether it exists, and whether one of the ports in use has a ready endpoint. */
export function backendState(
  service: Service | undefined,
  allSlices: readonly SliceSummary[],
  ports: ServiceRef["ports"],
): BackendState {
  if (service === undefined) return { state: "notFound", readyEndpoints: 0 };
  const slices = slicesServing(service, allSlices, ports);
  const { ready, all, terminating } = endpointCounts(slices);
  if (ready === 0) return { state: "unhealthy", readyEndpoints: 0 };
  return {
    state: "healthy",
    readyEndpoints: ready,
    ...(all > ready && { unreadyEndpoints: all - ready }),
    ...(terminating > 0 && { terminatingEndpoints: terminating }),
  };
}
