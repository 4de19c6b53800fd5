import { randomInt } from "node:crypto";
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { dnsPort } from "../gslb/fleet-addresses.ts";

/** Like a Service, sends each UDP flow and TCP connection to a random replica, until the thread ends. The replicas listen on `ports` of the same address. */
export async function startLoadBalancer(address: string, ports: readonly number[]): Promise<void> {
  const anyPort = (): number => ports[randomInt(ports.length)]!;
  const tcp = createServer({ noDelay: true }, (client) =>
    pipeline(client, connect({ host: address, port: anyPort(), noDelay: true }), client, () => {}),
  );
  const flows = new Map<number, { socket: Socket; port: number; idle: NodeJS.Timeout }>();
  const endFlow = (clientPort: number): void => {
    const { socket, idle } = flows.get(clientPort)!;
    flows.delete(clientPort);
    clearTimeout(idle);
    socket.close();
  };
  const udp: Socket = createSocket("udp4", (query, client) => {
    const flow = flows.get(client.port) ?? {
      socket: createSocket("udp4", (response) => udp.send(response, client.port, client.address)).bind(
        0,
        address,
      ),
      port: anyPort(),
      idle: setTimeout(() => endFlow(client.port), 2_000),
    };
    flows.set(client.port, flow);
    flow.idle.refresh();
    flow.socket.send(query, flow.port, address);
  });
  await Promise.all([
    once(tcp.listen(dnsPort, address), "listening"),
    once(udp.bind(dnsPort, address), "listening"),
  ]);
}
