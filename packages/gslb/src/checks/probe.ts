import { messageOf, systemCodeOf, type Clock, type Endpoint, type Runtime } from "@meridian/runtime";
import type { ProbeResult } from "../decide/health/health-check-state.ts";
import { ChildAbort } from "../tasks/child-abort.ts";
import { grpcExchange } from "./grpc-exchange.ts";
import { httpExchange, type HttpProbe } from "./http-exchange.ts";
import { proxyHeader } from "./proxy-header.ts";

/** What a probe sends, and where. Without `http`, it only connects. */
export interface ProbeRequest {
  /** An IP address, never a name. */
  readonly to: Endpoint;
  readonly tls?: { readonly serverName: string; readonly insecureSkipVerify: boolean };
  readonly http?: HttpProbe;
  readonly proxyProtocol?: "v1" | "v2";
  readonly timeoutMs: number;
}

/** Errors that mean that this process has run out of file descriptors, memory or ports. */
const localErrorCodes: readonly string[] = ["EMFILE", "ENFILE", "ENOBUFS", "ENOMEM", "EADDRNOTAVAIL"];
const timeoutSteps = 10;
/** A timer that is this late means that the process was stalled. */
const stallMs = 500;
const timedOut = new Error("timed out");

/**
 * Probes an address once over a new connection. It never resolves a name, follows a redirect or uses a proxy.
 *
 * @returns `undefined` if the probe failed for a reason that may lie in this process
 * @throws the signal's reason if it aborts
 */
export async function probe(
  { clock, network }: Pick<Runtime, "clock" | "network">,
  request: ProbeRequest,
  signal: AbortSignal,
): Promise<ProbeResult | undefined> {
  using abort = new ChildAbort(signal);
  using timeout = stallAwareTimeout(clock, request.timeoutMs, () => abort.end(timedOut));
  try {
    return await exchange({ clock, network }, request, abort.signal);
  } catch (error) {
    signal.throwIfAborted();
    const code = systemCodeOf(error instanceof Error ? error.cause : undefined);
    if (timeout.hasStalled() || localErrorCodes.includes(code)) return undefined;
    const isCertificate = /CERT|SELF_SIGNED|UNABLE_TO|INVALID_(?:CA|PURPOSE)/.test(code);
    return {
      kind: "failed",
      cause: isCertificate ? "certificate not accepted" : "no response",
      detail: messageOf(abort.signal.aborted ? timedOut : error),
    };
  }
}

async function exchange(
  { clock, network }: Pick<Runtime, "clock" | "network">,
  { to, tls, http, proxyProtocol }: ProbeRequest,
  signal: AbortSignal,
): Promise<ProbeResult> {
  const isGrpc = http?.grpcService !== undefined;
  const preface = proxyProtocol && ((from: Endpoint) => proxyHeader(proxyProtocol, from, to));
  await using connection = await (tls === undefined
    ? network.connectTcp({ to, signal })
    : network.connectTls({ to, tls: { ...tls, protocols: [isGrpc ? "h2" : "http/1.1"] }, preface, signal }));
  if (tls === undefined && preface !== undefined) await connection.write(preface(connection.local));
  if (http === undefined) {
    // Closing at once could discard the header.
    if (preface !== undefined) await connection.end();
    return { kind: "responded" };
  }
  signal.throwIfAborted();
  const destroy = (): void => connection.destroy();
  signal.addEventListener("abort", destroy);
  try {
    return await (isGrpc
      ? grpcExchange(connection, http, { hasTls: tls !== undefined, clock })
      : httpExchange(connection, http));
  } finally {
    signal.removeEventListener("abort", destroy);
  }
}

/** A timeout that runs in steps, so that a pause of this process uses up at most one of them. */
function stallAwareTimeout(
  clock: Clock,
  ms: number,
  onTimeout: () => void,
): Disposable & { hasStalled(): boolean } {
  const stepMs = ms / timeoutSteps;
  let dueMs = Infinity;
  let wasLate = false;
  let cancel = (): void => {};
  const hasStalled = (): boolean => (wasLate ||= clock.monotonicMs() - dueMs > stallMs);
  const step = (remaining: number): void => {
    hasStalled();
    if (remaining === 0) return onTimeout();
    dueMs = clock.monotonicMs() + stepMs;
    cancel = clock.after(stepMs, () => step(remaining - 1));
  };
  step(timeoutSteps);
  return { hasStalled, [Symbol.dispose]: () => cancel() };
}
