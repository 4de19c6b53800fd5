import assert from "node:assert/strict";
import { findCondition, endpointSliceType, serviceType, type ResourceType } from "@meridian/kube";
import { zone, type ClusterFixture } from "./cluster-fixture.ts";

// Helpers for the tests of when a host counts as served.

/** The answer for a host that is served at the default address. */
export const served = "data 192.0.2.1";
export const assumeHealthy = { "meridian/assume-healthy": "true" };
export const ignoreDataPlane = { "meridian/ignore-data-plane-status": "true" };
export const listedAddress = { "k8gb.io/exposed-ip-addresses": "192.0.2.1" };

export const hostOf = (name: string): string => `${name}.${zone}`;

/** A reference to an object of a type. */
export function refTo({ group, version, kind }: ResourceType, name: string): object {
  return { apiVersion: group === "" ? version : `${group}/${version}`, kind, name };
}

/** Creates the Services `up`, with a ready endpoint, and `down`, without one. Both have port 80, named `http`. */
export async function createBackends(fixture: ClusterFixture): Promise<void> {
  await fixture.serve("up");
  await fixture.patch(serviceType, "up", { spec: { ports: [{ name: "http", port: 80, targetPort: 8080 }] } });
  await fixture.serve("down", { ready: false });
}

/** Creates the LoadBalancer Service of a proxy, with one ready endpoint. */
export async function createProxy(
  fixture: ClusterFixture,
  name: string,
  { ip, port = 80 }: { readonly ip: string; readonly port?: number },
): Promise<void> {
  await fixture.create(serviceType, name, {
    spec: { type: "LoadBalancer", selector: { proxy: name }, ports: [{ port }] },
  });
  await fixture.patchStatus(serviceType, name, { loadBalancer: { ingress: [{ ip }] } });
  await fixture.create(endpointSliceType, name, {
    labels: { "kubernetes.io/service-name": name },
    addressType: "IPv4",
    endpoints: [{ addresses: ["10.244.0.9"] }],
  });
}

/** Checks the answer for the host of a Gslb's name, and the reason and message of its `ResolvedRefs` condition. */
export async function assertOutcome(
  fixture: ClusterFixture,
  name: string,
  [answer, reason = "ResolvedRefs", message = /./]: Outcome,
): Promise<void> {
  await fixture.settle();
  const condition = findCondition((await fixture.status(name))?.conditions, "ResolvedRefs");
  assert.deepEqual(
    [await fixture.dig(hostOf(name)), condition?.reason],
    [answer, reason],
    condition?.message,
  );
  assert.match(condition?.message ?? "", message);
}

export type Outcome = readonly [answer: string, reason?: string, message?: RegExp];

export const unverifiable: Outcome = ["nodata", "BackendUnverifiable", /meridian\/assume-healthy: "true"/];
/** The message must not advise an annotation, which would publish a cluster that is down. */
export const dataPlaneDown: Outcome = ["nodata", "DataPlaneUnavailable", /^(?!.*meridian\/)./];
