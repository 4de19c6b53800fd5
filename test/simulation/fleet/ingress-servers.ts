import type { TcpConnection } from "@meridian/runtime";
import type { Simulation } from "@meridian/runtime/sim";
import type { Application } from "./application.ts";
import { ownerOf, type Tag } from "./fleet-map.ts";

/** How the server at a load balancer address fails. */
export type IngressFault = "reset" | "hang" | "error";

/** The networks that a cluster with health checks may probe: all IPv4 targets and no IPv6 ones. */
export const checkedNetworks = "198.18.0.0/15";

export function mayBeChecked(address: string): boolean {
  return !address.includes(":");
}

/** The HTTP servers at the load balancer addresses of all clusters, on the simulated network. */
export class IngressServers {
  readonly #simulation: Simulation;
  readonly #faults = new Map<string, IngressFault>();
  /** Called for each connection, with the cluster that the address belongs to. */
  onProbe: (probe: { readonly owner: Tag; readonly to: string }) => void = () => {};
  /** Increases with each change of a fault. */
  version = 0;

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  start(applications: readonly Application[]): void {
    const addresses = applications.flatMap(({ targets }) => Object.values(targets).flat());
    const { network } = this.#simulation.node({ name: "ingress", addresses }).runtime;
    for (const address of addresses)
      void network.listenTcp({
        address,
        port: 80,
        // The prober closes the connection as soon as it has the status line.
        onConnection: (connection) => void this.#serve(connection, address).catch(() => {}),
      });
  }

  isFailing(address: string): boolean {
    return this.#faults.has(address);
  }

  fail(address: string, fault: IngressFault | undefined): void {
    if (fault === undefined) this.#faults.delete(address);
    else this.#faults.set(address, fault);
    this.version++;
  }

  repair(): void {
    for (const address of this.#faults.keys()) this.fail(address, undefined);
  }

  async #serve(connection: TcpConnection, address: string): Promise<void> {
    this.onProbe({ owner: ownerOf(address)!, to: address });
    const fault = this.#faults.get(address);
    if (fault === "reset") return connection.destroy();
    const status = fault === "error" ? "503 Service Unavailable" : "200 OK";
    for await (const _request of connection.received)
      if (fault !== "hang") await connection.write(Buffer.from(`HTTP/1.1 ${status}\r\n\r\n`));
    await connection.end();
  }
}
