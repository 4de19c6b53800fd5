import { formatEndpoint, type Endpoint } from "../endpoint.ts";
import { NetworkError } from "../network.ts";
import { never } from "./boot.ts";
import type { NodeContext } from "./fabric.ts";
import { isLoopback, type Host } from "./host.ts";
import { drawDelayMs } from "./links.ts";
import { WireEnd } from "./wire.ts";

export interface DialOptions extends NodeContext {
  readonly to: Endpoint;
  readonly from?: string | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly timeoutMs: number;
}

const firstRetryMs = 1_000;

/**
 * Connects two hosts. A closed port refuses after one round trip. A cut link or a powered-off machine does not respond,
 * so the attempt is retried with exponential backoff until it succeeds, times out or is aborted.
 */
export async function dial(options: DialOptions): Promise<WireEnd> {
  const { fabric, host, boot, to, signal } = options;
  signal?.throwIfAborted();
  if (!boot.alive) return never();
  const from = options.from ?? host.sourceFor(to.address);
  if (!host.owns(from)) {
    throw new NetworkError(
      "AddressNotAvailable",
      `cannot connect to ${formatEndpoint(to)} from ${from}: node ${host.name} has only ${host.addresses.join(", ")}`,
    );
  }
  const local: Endpoint = { address: from, port: host.connectionPorts.ephemeralPort(from) };
  const end = new WireEnd(fabric, boot, { host, local });
  return new Promise((resolve, reject) => {
    const { world } = fabric;
    const attempt = new Attempt(options, end, {
      onOpen: () => finish(() => resolve(end)),
      onRefused: refuse,
    });
    const onAbort = (): void => giveUp(signal?.reason);
    const deadline = Number.isFinite(options.timeoutMs)
      ? world.timers.schedule(world.nowMs + options.timeoutMs, expire, boot)
      : undefined;
    const forget = boot.onEnd(() => signal?.removeEventListener("abort", onAbort));
    signal?.addEventListener("abort", onAbort, { once: true });
    attempt.start(firstRetryMs);

    function finish(settle: () => void): void {
      signal?.removeEventListener("abort", onAbort);
      forget();
      if (deadline !== undefined) world.timers.cancel(deadline);
      attempt.stop();
      settle();
    }
    function giveUp(reason: unknown): void {
      end.reset("the connection attempt was cancelled");
      finish(() => reject(reason));
    }
    function expire(): void {
      const message = `cannot connect to ${formatEndpoint(to)}: timed out after ${options.timeoutMs} ms; check that the server is running and reachable`;
      giveUp(new NetworkError("Timeout", message));
    }
    function refuse(): void {
      const message = `cannot connect to ${formatEndpoint(to)}: connection refused; check the address and port`;
      giveUp(new NetworkError("Refused", message));
    }
  });
}

/** One connection attempt, including its SYN retransmissions. */
class Attempt {
  readonly #options: DialOptions;
  readonly #end: WireEnd;
  readonly #listener: { readonly onOpen: () => void; readonly onRefused: () => void };
  #cancelRetry: () => void = () => {};
  #stopped = false;
  #accepted = false;

  constructor(options: DialOptions, end: WireEnd, listener: { onOpen: () => void; onRefused: () => void }) {
    this.#options = options;
    this.#end = end;
    this.#listener = listener;
  }

  start(retryMs: number): void {
    const { fabric, host, boot, to } = this.#options;
    const { world, links } = fabric;
    const peer = fabric.route(host, { from: this.#end.local, to });
    const timer = world.timers.schedule(world.nowMs + retryMs, () => this.start(retryMs * 2), boot);
    this.#cancelRetry = () => world.timers.cancel(timer);
    if (peer === undefined && isLoopback(to.address)) return this.#listener.onRefused();
    if (peer === undefined || links.isCut(host.name, peer.name)) return;
    const random = world.random(`connection/${host.name}>${peer.name}`);
    const conditions = links.conditions(host.name, peer.name);
    if (random.chance(conditions.loss)) return;
    world.timers.schedule(world.nowMs + drawDelayMs(random, conditions), () => this.#deliverSyn(peer));
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelRetry();
  }

  /** Handles the arrival of the SYN at the peer. */
  #deliverSyn(peer: Host): void {
    const { fabric, host, boot, to } = this.#options;
    const { world, links } = fabric;
    // If the reply cannot get back, treat the SYN as lost, so that both sides agree on the state.
    if (this.#stopped || this.#accepted || !fabric.reachable(host, peer)) return;
    const sink = peer.connectionPorts.lookup(to);
    if (sink === undefined || peer.boot === undefined) {
      const random = world.random(`connection/${peer.name}>${host.name}`);
      const delayMs = drawDelayMs(random, links.conditions(peer.name, host.name));
      const callback = (): void => {
        if (!this.#stopped) this.#listener.onRefused();
      };
      world.timers.schedule(world.nowMs + delayMs, callback, boot);
      return;
    }
    this.#accepted = true;
    const accepted = new WireEnd(fabric, peer.boot, { host: peer, local: to });
    WireEnd.join(this.#end, accepted);
    this.#end.reader = {
      receive: () => this.#listener.onOpen(),
      broken: () => this.#listener.onRefused(),
    };
    accepted.send({ kind: "open" });
    peer.boot.enter(() => sink.accept(accepted));
  }
}
