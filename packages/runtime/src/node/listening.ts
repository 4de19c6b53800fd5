import type { Server } from "node:net";

import type { SecureContextOptions } from "node:tls";
import type { Logger } from "../logger.ts";
import { formatEndpoint, type Endpoint } from "../endpoint.ts";
import type { TlsServerIdentity } from "../tls-options.ts";
import { networkFailure } from "./network-failure.ts";

/** The socket options of all TCP connections except those of HTTP. */
export const tcpOptions = {
  allowHalfOpen: true,
  noDelay: true,
  keepAlive: true,
  keepAliveInitialDelay: 30_000,
} as const;

/** Binds a server and returns its endpoint. An IPv6 wildcard does not cover IPv4, so dual-stack needs two listeners. */
export async function listenOn(
  server: Server,
  requested: Endpoint,
  options: { readonly attempt: string; readonly log: Logger },
): Promise<Endpoint> {
  const { address, port } = requested;
  await new Promise<void>((resolve, reject) => {
    server.once("error", (error) => {
      reject(networkFailure(`cannot ${options.attempt} on ${formatEndpoint(requested)}`, error));
    });
    server.listen({ host: address, port, ipv6Only: true }, () => {
      server.removeAllListeners("error");
      resolve();
    });
  });
  // Accepting can fail when file descriptors run out. The listener stays open and recovers later.
  server.on("error", (error) => options.log.warn("failed to accept a connection", { error }));
  const bound = server.address();
  return { address, port: bound !== null && typeof bound === "object" ? bound.port : port };
}

export function secureContextOf(tls: TlsServerIdentity): SecureContextOptions {
  return { cert: tls.certificatePem, key: tls.privateKeyPem, minVersion: "TLSv1.2", ca: tls.clientCaPem };
}
