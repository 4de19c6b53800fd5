import { type Socket, createSocket } from "node:dgram";
import { isIP, isIPv6 } from "node:net";

import type { Logger } from "../logger.ts";
import { formatEndpoint, type Endpoint } from "../endpoint.ts";
import { deferred, type Network, type UdpServer, type UdpServerOptions, type UdpSocket } from "../network.ts";
import { ReusedClient } from "../reused-client.ts";
import { networkFailure } from "./network-failure.ts";
import { copyBytes, plainBytes } from "./bytes.ts";

/** The requested receive buffer size, which absorbs bursts while the thread is busy. The kernel may grant less. */
const receiveBufferBytes = 4 * 1024 * 1024;
/** Limit on datagrams queued in Node because the kernel's buffer is full. Above it, datagrams are dropped. */
const sendQueueBytesMax = 4 * 1024 * 1024;
const datagramBytesMax = 65_535;

export async function serveNodeUdp(options: UdpServerOptions, log: Logger): Promise<UdpServer> {
  const { answer, defer, onLost } = options;
  const socket = await bindSocket(options, log);
  // Node cannot set the source address of a datagram, which RFC 2181 §4.1 requires to be the queried one.
  if (["0.0.0.0", "::"].includes(socket.address().address))
    log.warn("UDP replies may have the wrong source address if this host has several addresses", {
      listen: formatEndpoint(localOf(socket)),
      remedy: "listen on each address separately",
    });
  const client = new ReusedClient("udp");
  let output = new Uint8Array(datagramBytesMax);
  let open = true;
  const hasRoom = (): boolean => {
    if (socket.getSendQueueSize() <= sendQueueBytesMax) return true;
    onLost?.();
    return false;
  };
  const replyTo = (to: Endpoint) => (bytes: Uint8Array) => {
    if (open && hasRoom()) socket.send(copyBytes(bytes), to.port, to.address, ignoreFailure);
  };
  socket.on("message", (input, from) => {
    if (from.port === 0) return; // only spoofed packets use port 0, and it cannot be replied to
    client.setText(from.address, from.port);
    const length = answer(plainBytes(input), 0, input.length, client, output);
    if (length === deferred) {
      defer?.(copyBytes(input), client.copy(), replyTo(from));
      return;
    }
    if (length === 0 || !hasRoom()) return;
    socket.send(output, 0, length, from.port, from.address);
    // If the kernel's buffer was full, Node has queued the datagram and still uses `output`.
    if (socket.getSendQueueCount() > 0) output = new Uint8Array(datagramBytesMax);
  });
  return {
    local: localOf(socket),
    [Symbol.asyncDispose]: async () => {
      open = false;
      await closeSocket(socket);
    },
  };
}

export async function bindNodeUdp(
  options: Parameters<Network["bindUdp"]>[0],
  log: Logger,
): Promise<UdpSocket> {
  const { onDatagram } = options;
  const socket = await bindSocket(options, log);
  let open = true;
  socket.on("message", (datagram, from) =>
    onDatagram(plainBytes(datagram), { address: from.address, port: from.port }),
  );
  return {
    local: localOf(socket),
    send(datagram, to) {
      if (!open || to.port === 0 || isIP(to.address) === 0) return;
      if (socket.getSendQueueSize() > sendQueueBytesMax) return;
      // Copy, because the caller may reuse the buffer even if the datagram is still queued.
      socket.send(copyBytes(datagram), to.port, to.address, ignoreFailure);
    },
    [Symbol.asyncDispose]: async () => {
      open = false;
      await closeSocket(socket);
    },
  };
}

async function bindSocket(requested: Endpoint, log: Logger): Promise<Socket> {
  const { address, port } = requested;
  const v6 = isIPv6(address);
  const socket = createSocket({
    type: v6 ? "udp6" : "udp4",
    ipv6Only: v6,
    // Addresses are always IP literals. The default lookup would delay each send by one event loop turn.
    lookup: (host, _options, callback) => callback(null, host, v6 ? 6 : 4),
  });
  await new Promise<void>((resolve, reject) => {
    socket.once("error", (error) => {
      socket.close();
      reject(networkFailure(`cannot listen on UDP ${formatEndpoint(requested)}`, error));
    });
    socket.bind({ address, port }, () => {
      socket.removeAllListeners("error");
      resolve();
    });
  });
  // A socket may report that an earlier datagram was not delivered. Treat that as ordinary packet loss.
  socket.on("error", (error) => log.debug("udp socket error", { error }));
  try {
    socket.setRecvBufferSize(receiveBufferBytes);
  } catch (error) {
    log.debug("failed to set the udp receive buffer size; using the default", { error });
  }
  return socket;
}

function closeSocket(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    try {
      socket.close(() => resolve());
    } catch {
      resolve(); // already closed
    }
  });
}

function localOf(socket: Socket): Endpoint {
  const { address, port } = socket.address();
  return { address, port };
}

function ignoreFailure(): void {}
