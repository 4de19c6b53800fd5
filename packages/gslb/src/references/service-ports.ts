import type { EndpointSlice, Service } from "@meridian/kube";
import { getOrInsert } from "@meridian/runtime/internal";
import { endpointSummary, type EndpointSummary } from "../decide/health/health.ts";
import { memoizedLengthMin, memoizeOnList } from "../decide/memoize-on-list.ts";

export type ServicePort = NonNullable<NonNullable<Service["spec"]>["ports"]>[number];

/** What health needs of an EndpointSlice. It is cached, so that no reconcile decodes the endpoints of a large Service. */
export interface SliceSummary extends EndpointSummary {
  readonly ports: NonNullable<EndpointSlice["ports"]>;
}

export function sliceSummary(slice: EndpointSlice): SliceSummary {
  return Object.assign(endpointSummary(slice), { ports: slice.ports ?? [] });
}

/**
 * The EndpointSlices whose endpoints receive the traffic of some of a Service's ports. Pods that lack a named target
 * port are listed in slices without that port.
 *
 * @param names the names of the Service's ports. Default: all ports.
 */
export function slicesServing(
  { spec }: Service,
  slices: readonly SliceSummary[],
  names?: readonly string[],
): readonly SliceSummary[] {
  const all = spec?.ports ?? [];
  const used = names && new Set(names);
  const wanted = all.filter((port) => used?.has(nameOf(port)) ?? true);
  if (wanted.length === 0) return slices;
  const wantedNames = new Set(wanted.map(nameOf));
  let allNames: ReadonlySet<string> | undefined;
  const hasNumericTarget = !wanted.every(hasNamedTarget);
  return slices.filter(({ ports }) => {
    if (ports.some((port) => wantedNames.has(nameOf(port)))) return true;
    // ingress-nginx falls back to a numeric target port, so a hand-written slice need not list the port.
    return (
      hasNumericTarget && !ports.some((port) => (allNames ??= new Set(all.map(nameOf))).has(nameOf(port)))
    );
  });
}

/** Looks up the container ports that a Service port leads to. There are none for a named target port that no Pod has. */
export function targetPortsIn(slices: readonly SliceSummary[]): (port: ServicePort) => readonly number[] {
  let indexes: readonly ReadonlyMap<string, readonly number[]>[] | undefined;
  return (port) => {
    if (!hasNamedTarget(port)) return [Number(port.targetPort || port.port)];
    // A short list is not memoized, although each of its slices can have thousands of ports.
    indexes ??=
      slices.length < memoizedLengthMin
        ? slices.map((slice) => memoizeOnList(slice.ports, ["target ports"], () => portsByName([slice])))
        : [memoizeOnList(slices, ["target ports"], () => portsByName(slices))];
    return indexes.flatMap((byName) => byName.get(nameOf(port)) ?? []);
  };
}

/** Limits each kind of match in `candidatePorts`. */
const candidatesMax = 100;

/**
 * Narrows a long list to the ports that may have one of these names or numbers, as their own or their target's. Any namespace
 * can put a Service with thousands of ports at a proxy's address, and it is searched for each listener.
 */
export function candidatePorts(
  ports: readonly ServicePort[],
  names: ReadonlySet<string>,
  numbers: readonly number[],
): readonly ServicePort[] {
  if (ports.length <= candidatesMax) return ports;
  let [numericTargets, namedTargets] = [0, 0];
  return ports.filter(({ name = "", port, targetPort }) => {
    if (numbers.includes(port) || (names.size > 0 && names.has(name))) return true;
    if (typeof targetPort === "string") return ++namedTargets <= candidatesMax;
    return targetPort !== undefined && numbers.includes(targetPort) && ++numericTargets <= candidatesMax;
  });
}

function portsByName(slices: readonly SliceSummary[]): ReadonlyMap<string, readonly number[]> {
  const byName = new Map<string, number[]>();
  for (const { ports } of slices)
    for (const each of ports) {
      const { port } = each;
      if (typeof port !== "number") continue;
      const numbers = getOrInsert(byName, nameOf(each), () => [port]);
      if (numbers.at(-1) !== port) numbers.push(port);
    }
  return byName;
}

function nameOf({ name }: { readonly name?: string | null }): string {
  return name ?? "";
}

function hasNamedTarget({ targetPort }: ServicePort): boolean {
  return typeof targetPort === "string" && /\D/.test(targetPort);
}
