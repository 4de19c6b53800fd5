import type { Socket } from "node:net";
import { connect, type ConnectionOptions, type TLSSocket } from "node:tls";

import { NetworkError, type HttpClientOptions } from "../network.ts";
import { openTunnel } from "./proxy-tunnel.ts";
import { tlsClientOptions } from "./tls-client-options.ts";

/** Long enough for any working network. A connection that takes longer is of no use to a watch. */
const connectTimeoutMs = 10_000;

/** Opens a TLS connection that offers `protocols` by ALPN, through the proxy if one is configured. */
export async function connectTls(
  options: HttpClientOptions,
  signal: AbortSignal,
  protocols: readonly string[] = ["h2", "http/1.1"],
): Promise<TLSSocket> {
  const { proxyUrl } = options;
  const tunnel = proxyUrl === undefined ? undefined : await connectTunnel(options, signal);
  try {
    return await withConnectTimeout(options, signal, (stepSignal) =>
      handshake(options, { tunnel, protocols, signal: stepSignal }),
    );
  } catch (error) {
    tunnel?.destroy();
    throw error;
  }
}

/** Opens a connection to the origin through the configured proxy. */
export function connectTunnel(options: HttpClientOptions, signal: AbortSignal): Promise<Socket> {
  return withConnectTimeout(options, signal, (stepSignal) =>
    openTunnel(
      options.proxyUrl ?? "",
      { ...hostAndPort(options.origin), caPem: options.tls?.caPem },
      stepSignal,
    ),
  );
}

interface Handshake {
  readonly tunnel: Socket | undefined;
  readonly protocols: readonly string[];
  readonly signal: AbortSignal;
}

function handshake(options: HttpClientOptions, { tunnel, protocols, signal }: Handshake): Promise<TLSSocket> {
  const { hostname, port } = hostAndPort(options.origin);
  const socket = connect({
    host: hostname,
    port,
    socket: tunnel,
    ALPNProtocols: [...protocols],
    ...tlsOptions(options),
  });
  socket.setNoDelay(true);
  socket.setKeepAlive(true, 15_000);
  return new Promise((resolve, reject) => {
    const finish = (settle: () => void): void => {
      signal.removeEventListener("abort", onAbort);
      socket.removeListener("error", onError);
      settle();
    };
    const fail = (reason: unknown): void => {
      finish(() => reject(reason));
      socket.on("error", () => {});
      socket.destroy();
    };
    const onAbort = (): void => fail(signal.reason);
    const onError = (error: Error): void => fail(error);
    signal.addEventListener("abort", onAbort, { once: true });
    socket.once("error", onError);
    socket.once("secureConnect", () => {
      const mismatch = pinMismatch(options, socket);
      if (mismatch === undefined) finish(() => resolve(socket));
      else fail(mismatch);
    });
  });
}

/** Runs one connection step with the caller's signal and the connect timeout. */
async function withConnectTimeout<T>(
  { origin }: HttpClientOptions,
  signal: AbortSignal,
  step: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const onAbort = (): void => controller.abort(signal.reason);
  if (signal.aborted) onAbort();
  signal.addEventListener("abort", onAbort, { once: true });
  const timer = setTimeout(() => {
    const message = `cannot connect to ${origin}: timed out after ${connectTimeoutMs} ms; check that the server is running and reachable`;
    controller.abort(new NetworkError("Timeout", message));
  }, connectTimeoutMs);
  try {
    return await step(controller.signal);
  } finally {
    clearTimeout(timer);
    signal.removeEventListener("abort", onAbort);
  }
}

/** Node's TLS options for the origin. With pinned certificates, only `connectTls` may use them: it checks the pins. */
export function tlsOptions({ origin, tls }: HttpClientOptions): ConnectionOptions {
  const isPinned = tls?.pinnedSha256 !== undefined;
  return tlsClientOptions(
    hostAndPort(origin).hostname,
    isPinned ? { ...tls, insecureSkipVerify: true } : tls,
  );
}

function pinMismatch({ origin, tls }: HttpClientOptions, socket: TLSSocket): NetworkError | undefined {
  if (tls?.pinnedSha256 === undefined) return undefined;
  const fingerprint = socket.getPeerX509Certificate()?.fingerprint256;
  const hex = (text: string): string => text.replaceAll(":", "").toLowerCase();
  if (fingerprint !== undefined && tls.pinnedSha256.map(hex).includes(hex(fingerprint))) return undefined;
  return new NetworkError(
    "Broken",
    `cannot connect to ${origin}: certificate verification failed; its SHA-256 fingerprint ${fingerprint} is not pinned`,
  );
}

/** Returns the host and port of an origin, without the brackets of an IPv6 address. */
export function hostAndPort(origin: string): { readonly hostname: string; readonly port: number } {
  const url = new URL(origin);
  const port = Number(url.port) || (url.protocol === "https:" ? 443 : 80);
  return { hostname: url.hostname.replace(/^\[|\]$/g, ""), port };
}
