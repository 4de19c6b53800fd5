import type { EndpointSlice, Service } from "@meridian/kube";
import type { ProxyPort } from "../decide/gslb-snapshot.ts";
import { endpointSummary, type EndpointSummary } from "../decide/health/health.ts";
import { memoizedLengthMin, memoizeOnList } from "../decide/memoize-on-list.ts";

export type ServicePort = NonNullable<NonNullable<Service["spec"]>["ports"]>[number];

/** What health needs of an EndpointSlice. It is cached, so that no reconcile decodes the endpoints of a large Service. */
export interface SliceSummary extends EndpointSummary {
  readonly ports: NonNullable<EndpointSlice["ports"]>;
  /** Set if the slice is not cached and has too many ports to keep. It then counts for all ports of its Service. */
  readonly hasUnknownPorts?: boolean;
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
  const positions = positionsByName(all);
  const used = names && new Set(names.filter((name) => positions.has(name)));
  const wantedNames = used ?? positions;
  if (wantedNames.size === 0) return slices;
  const wanted = used === undefined ? all : [...used].map((name) => all[positions.get(name)!]!);
  const hasNumericTarget = !wanted.every(hasNamedTarget);
  return slices.filter(({ ports, hasUnknownPorts = false }) => {
    if (hasUnknownPorts || ports.some((port) => wantedNames.has(nameOf(port)))) return true;
    // ingress-nginx falls back to a numeric target port, so a hand-written slice need not list the port.
    return hasNumericTarget && !ports.some((port) => positions.has(nameOf(port)));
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
/** Stands for any named target port in `portNumbers`. */
const namedTarget = -1;

/**
 * Narrows a long list to the ports that may have one of these names or numbers, as their own or their target's. Any namespace
 * can put a Service with thousands of ports at a proxy's address, and it is searched for each listener.
 */
export function candidatePorts(
  ports: readonly ServicePort[],
  { protocol, names, numbers }: Required<Pick<ProxyPort, "protocol" | "names" | "numbers">>,
): readonly ServicePort[] {
  const hasProtocol = (port: ServicePort): boolean => (port.protocol ?? "TCP") === protocol;
  if (ports.length <= candidatesMax) return ports.filter(hasProtocol);
  const { own, targets } = memoizeOnList(ports, ["numbers", protocol], () => portNumbers(ports, hasProtocol));
  const positions = new Set([
    ...names.flatMap((name) => positionsByName(ports).get(name) ?? []),
    ...numbers.flatMap((number) => positionsOf(number, own)),
    ...[...numbers, namedTarget].flatMap((number) => positionsOf(number, targets)),
  ]);
  return [...positions]
    .sort((a, b) => a - b)
    .map((at) => ports[at]!)
    .filter(hasProtocol);
}

/** Typed arrays, which are small and can be searched in microseconds. Ports that are not included have 0. */
function portNumbers(
  ports: readonly ServicePort[],
  isIncluded: (port: ServicePort) => boolean,
): Readonly<Record<"own" | "targets", Int32Array>> {
  const [own, targets] = [new Int32Array(ports.length), new Int32Array(ports.length)];
  for (const [at, each] of ports.entries()) {
    if (!isIncluded(each)) continue;
    own[at] = each.port;
    targets[at] = typeof each.targetPort === "string" ? namedTarget : (each.targetPort ?? 0);
  }
  return { own, targets };
}

function positionsOf(number: number, numbers: Int32Array): readonly number[] {
  const positions: number[] = [];
  let at = -1;
  while (positions.length < candidatesMax && (at = numbers.indexOf(number, at + 1)) >= 0) positions.push(at);
  return positions;
}

function positionsByName(ports: readonly ServicePort[]): ReadonlyMap<string, number> {
  return memoizeOnList(ports, ["names"], () => new Map(ports.map((port, at) => [nameOf(port), at])));
}

function portsByName(slices: readonly SliceSummary[]): ReadonlyMap<string, readonly number[]> {
  const byName = new Map<string, number[]>();
  for (const { ports } of slices)
    for (const each of ports) {
      const { port } = each;
      if (typeof port !== "number") continue;
      const numbers = byName.getOrInsertComputed(nameOf(each), () => [port]);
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
