import { createSocket } from "node:dgram";
import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";

const address = "127.0.0.1";

/** Returns distinct ports that are currently free on 127.0.0.1, for both TCP and UDP. */
export async function freePorts(count: number): Promise<number[]> {
  const ports = new Set<number>();
  while (ports.size < count) ports.add(await freePort());
  return [...ports];
}

/** Returns a port that is currently free on 127.0.0.1, for both TCP and UDP. */
export async function freePort(): Promise<number> {
  for (;;) {
    const tcp = createServer((connection) => connection.destroy()).listen(0, address);
    await once(tcp, "listening");
    const { port } = tcp.address() as AddressInfo;
    const udp = createSocket("udp4").bind(port, address);
    const isFree = await once(udp, "listening").then(
      () => true,
      () => false,
    );
    await Promise.all([once(udp.close(), "close"), once(tcp.close(), "close")]);
    if (isFree) return port;
  }
}
