import type { EndpointSlice, Service } from "@meridian/kube";

export type ServicePort = NonNullable<NonNullable<Service["spec"]>["ports"]>[number];

/**
 * The EndpointSlices whose endpoints receive the traffic of some of a Service's ports. Pods that lack a named target
 * port are listed in slices without that port.
 *
 * @param names the names of the Service's ports. Default: all ports.
 */
export function slicesServing(
  { spec }: Service,
  slices: readonly EndpointSlice[],
  names?: readonly string[],
): readonly EndpointSlice[] {
  const all = spec?.ports ?? [];
  const wanted = all.filter(({ name = "" }) => names?.includes(name) ?? true);
  if (wanted.length === 0) return slices;
  return slices.filter((slice) => {
    if (wanted.some((port) => slicePort(slice, port) !== undefined)) return true;
    // ingress-nginx falls back to a numeric target port, so a hand-written slice need not list the port.
    const listsOtherPorts = all.some((port) => slicePort(slice, port) !== undefined);
    return !listsOtherPorts && !wanted.every(hasNamedTarget);
  });
}

/** The container ports that a Service port leads to. Empty for a named target port that no Pod has. */
export function targetPorts(port: ServicePort, slices: readonly EndpointSlice[]): readonly number[] {
  if (!hasNamedTarget(port)) return [Number(port.targetPort || port.port)];
  return slices.flatMap((slice) => slicePort(slice, port)?.port ?? []);
}

function slicePort(
  { ports }: EndpointSlice,
  { name = "" }: ServicePort,
): { readonly port?: number | null } | undefined {
  return ports?.find((each) => (each.name ?? "") === name);
}

function hasNamedTarget({ targetPort }: ServicePort): boolean {
  return typeof targetPort === "string" && /\D/.test(targetPort);
}
