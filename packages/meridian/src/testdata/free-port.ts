import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once, type EventEmitter } from "node:events";
import { createServer } from "node:net";

const address = "127.0.0.1";
/** Below the ephemeral range, from which the kernel could give a port to another socket before the test binds it. */
const firstPort = 20_000;
const portCount = 5_000;

/** Returns distinct ports, like `freePort`. */
export function freePorts(count: number): Promise<number[]> {
  return Promise.all(Array.from({ length: count }, freePort));
}

/** Returns a port that is free on 127.0.0.1 for both TCP and UDP, and that no other test gets while this process runs. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = firstPort + randomInt(portCount);
    // A listener on a second port is a lock that works across processes, and that ends with this one.
    const lock = createServer((connection) => connection.destroy()).unref();
    if (!(await listens(lock.listen(port + portCount, address)))) continue;
    const tcp = createServer((connection) => connection.destroy()).listen(port, address);
    const udp = createSocket("udp4").bind(port, address);
    const bound = await Promise.all([listens(tcp), listens(udp)]);
    await Promise.all([once(udp.close(), "close"), once(tcp.close(), "close")]);
    if (bound.every(Boolean)) return port;
  }
}

function listens(socket: EventEmitter): Promise<boolean> {
  return once(socket, "listening").then(
    () => true,
    (error: NodeJS.ErrnoException) => {
      if (error.code === "EADDRINUSE") return false;
      throw error;
    },
  );
}
