import { deepEqual } from "@meridian/kube";
import {
  formatEndpoint,
  NetworkError,
  type Endpoint,
  type Network,
  type NetworkErrorCode,
  type TcpListener,
} from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import { fleetLayout, singleAddressStep, type Addressing, type FleetLayout } from "./fleet-layout.ts";

export interface LayoutRequest {
  readonly clusterCount: number;
  /** The value of `--port`. Default: 5300 or, in single-address mode, the next free range. */
  readonly dnsPort?: number | undefined;
  readonly singleAddress: boolean;
  /** The data folder's previous addressing. It is tried first, so that scripts and certificates stay valid. */
  readonly previous?: Addressing | undefined;
}

export interface ChosenLayout {
  readonly layout: FleetLayout;
  /** Reserves the addresses against other fleets. Close it on shutdown. */
  readonly claim: TcpListener;
  /** Warnings for the user if the layout differs from the requested or previous one. */
  readonly notes: readonly string[];
}

const defaultDnsPort = 5300;
const networkMin = 10;
const networkMax = 250;
const offsetsMax = 10;

/**
 * Finds a layout whose addresses and ports are all free, and claims it.
 *
 * @throws MeridianError `PortTaken`, `PermissionDenied` or `AddressMissing`
 */
export async function chooseLayout(network: Network, request: LayoutRequest): Promise<ChosenLayout> {
  const notes: string[] = [];
  let taken: Occupied | undefined;
  let takenByFleet = true;
  for (const addressing of candidates(request)) {
    const dnsPort =
      request.dnsPort ?? defaultDnsPort + (addressing.kind === "single-address" ? addressing.offset : 0);
    const layout = fleetLayout(addressing, { clusterCount: request.clusterCount, dnsPort });
    const outcome = await claimIfFree(network, layout);
    if (outcome.kind === "free") return { layout, claim: outcome.claim, notes };
    if (outcome.code === "PermissionDenied") throw permissionDenied(outcome);
    if (outcome.code === "AddressNotAvailable") {
      if (addressing.kind === "single-address") throw addressMissing(outcome);
      const rest = await chooseLayout(network, { ...request, singleAddress: true });
      return {
        ...rest,
        notes: [`address ${outcome.at.address} is not available; using 127.0.0.1 only`, ...rest.notes],
      };
    }
    if (takenByFleet) {
      // Another fleet's claim is expected, so prefer to report the first conflict with anything else.
      taken = outcome;
      takenByFleet = outcome.at === layout.claim;
    }
    if (deepEqual(addressing, request.previous))
      notes.push(`${describe(outcome)} is in use; the addresses differ from the previous run`);
  }
  throw portTaken(taken, request);
}

function* candidates(request: LayoutRequest): Generator<Addressing> {
  const { previous } = request;
  const kind = request.singleAddress ? "single-address" : "own-addresses";
  if (previous?.kind === kind) yield previous;
  if (request.singleAddress) {
    for (let step = 0; step < offsetsMax; step++)
      yield { kind: "single-address", offset: step * singleAddressStep };
    return;
  }
  // 127.0.20.* and 127.0.21.* are the internal clients and resolver of `operatorEnvironment`.
  for (let network = networkMin; network <= networkMax; network++)
    if (network !== 20 && network !== 21) yield { kind: "own-addresses", network };
}

interface Occupied {
  readonly kind: "occupied";
  readonly at: Endpoint;
  readonly transport: "udp" | "tcp";
  readonly code: NetworkErrorCode;
  readonly cause: unknown;
}

/** Takes the claim first, so that only one process at a time probes the other endpoints. */
async function claimIfFree(
  network: Network,
  layout: FleetLayout,
): Promise<Occupied | { readonly kind: "free"; readonly claim: TcpListener }> {
  const claim = await attempt(layout.claim, "tcp", () => listen(network, layout.claim));
  if ("kind" in claim) return claim;
  const dns = [layout.parent.dns, ...layout.clusters.map((cluster) => cluster.dns)];
  const tcp = [
    ...dns,
    ...layout.clusters.flatMap((cluster) => [cluster.apiServer, cluster.operator, cluster.metrics]),
  ];
  const probes = [
    ...dns.map((at) => ({
      at,
      transport: "udp" as const,
      open: () => network.bindUdp({ ...at, onDatagram() {} }),
    })),
    ...tcp.map((at) => ({ at, transport: "tcp" as const, open: () => listen(network, at) })),
  ];
  for (const { at, transport, open } of probes) {
    const opened = await attempt<AsyncDisposable>(at, transport, open);
    if ("kind" in opened) {
      await claim[Symbol.asyncDispose]();
      return opened;
    }
    await opened[Symbol.asyncDispose]();
  }
  return { kind: "free", claim };
}

function listen(network: Network, at: Endpoint): Promise<TcpListener> {
  return network.listenTcp({ ...at, onConnection: (connection) => connection.destroy() });
}

async function attempt<T>(
  at: Endpoint,
  transport: "udp" | "tcp",
  open: () => Promise<T>,
): Promise<T | Occupied> {
  try {
    return await open();
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return { kind: "occupied", at, transport, code: error.code, cause: error };
  }
}

function describe(occupied: Occupied): string {
  return `${formatEndpoint(occupied.at)}/${occupied.transport}`;
}

function permissionDenied(occupied: Occupied): MeridianError {
  return new MeridianError(
    "PermissionDenied",
    `no permission to listen on ${describe(occupied)}: ports below 1024 require root; ` +
      `use sudo, or a higher port, for example --port ${defaultDnsPort}`,
    { cause: occupied.cause },
  );
}

function addressMissing(occupied: Occupied): MeridianError {
  return new MeridianError(
    "AddressMissing",
    `cannot listen on ${describe(occupied)}: the address is not available; bring the loopback interface up`,
    { cause: occupied.cause },
  );
}

function portTaken(occupied: Occupied | undefined, request: LayoutRequest): MeridianError {
  if (occupied === undefined) return new MeridianError("PortTaken", "no free addresses");
  const { port } = occupied.at;
  const look = occupied.transport === "udp" ? "ss -lnup" : "ss -lntp";
  const tried = request.singleAddress ? "" : ` (tried 127.0.${networkMin}.* to 127.0.${networkMax}.*)`;
  return new MeridianError(
    "PortTaken",
    `${describe(occupied)} is in use${tried}, possibly by another playground or a DNS server that listens on all addresses; ` +
      `find it with "${look} 'sport = :${port}'" and stop it, or choose another port with --port`,
    { cause: occupied.cause },
  );
}
