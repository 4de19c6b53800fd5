import type { EndpointSlice, Service } from "@meridian/kube";
import type { BackendState, ServiceRef } from "../decide/gslb-snapshot.ts";
import { EndpointCounter } from "../decide/health/health.ts";
import { finish, type Steps } from "../tasks/steps.ts";
import { slicesServing } from "./service-ports.ts";

/** A Service's health: whether it exists, and whether one of the ports in use has a ready endpoint. */
export function backendState(
  service: Service | undefined,
  slices: readonly EndpointSlice[],
  ports: ServiceRef["ports"],
): BackendState {
  return finish(backendStateInSteps(service, slices, ports));
}

/** Like `backendState`, with a step per EndpointSlice. */
export function* backendStateInSteps(
  service: Service | undefined,
  slices: Iterable<EndpointSlice>,
  ports: ServiceRef["ports"],
): Steps<BackendState> {
  if (service === undefined) return { state: "notFound", readyEndpoints: 0 };
  const counter = new EndpointCounter();
  for (const slice of slices) {
    counter.add(slicesServing(service, [slice], ports));
    yield;
  }
  const { ready, all, terminating } = counter.counts;
  if (ready === 0) return { state: "unhealthy", readyEndpoints: 0 };
  return {
    state: "healthy",
    readyEndpoints: ready,
    ...(all > ready && { unreadyEndpoints: all - ready }),
    ...(terminating > 0 && { terminatingEndpoints: terminating }),
  };
}
