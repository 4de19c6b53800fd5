import { formatEndpoint, type Endpoint } from "../endpoint.ts";
import { NetworkError } from "../network.ts";
import type { Boot } from "./boot.ts";
import type { Keepalive, WireMessage, WireReader } from "./wire-message.ts";
import type { Fabric } from "./fabric.ts";
import type { ConnectionEnd, Host } from "./host.ts";
import { drawDelayMs } from "./links.ts";
import type { Prng } from "./prng.ts";
import type { Timer } from "./timer-queue.ts";

/**
 * Implements a connection end on the simulated network.
 *
 * A cut link causes no immediate failure: messages are queued and retransmitted with exponential backoff, as in TCP.
 * The connection breaks after `giveUpMs`, or when either end's keepalive times out.
 */
export class WireEnd implements ConnectionEnd {
  readonly local: Endpoint;
  readonly host: Host;
  readonly boot: Boot;
  reader: WireReader | undefined;
  keepalive: Keepalive = { idleMs: 30_000, answerMs: 10_000 };
  readonly #fabric: Fabric;
  #peer: WireEnd | undefined;
  #random: Prng | undefined;
  #open = true;
  #closing = false;
  readonly #waiting: WireMessage[] = [];
  #lastArrivalMs = 0;
  #lastReceivedMs: number;
  /** Set while sent data is unacknowledged. `blocked` means that outgoing messages cannot be delivered either. */
  #retry: { readonly sinceMs: number; pauseMs: number; blocked: boolean; timer: Timer } | undefined;
  #keepaliveTimer: Timer | undefined;

  constructor(fabric: Fabric, boot: Boot, options: { host: Host; local: Endpoint }) {
    this.#fabric = fabric;
    this.boot = boot;
    this.host = options.host;
    this.local = options.local;
    this.#lastReceivedMs = fabric.world.nowMs;
    options.host.wireEnds.add(this);
  }

  /** Joins two ends. Called once for each pair. */
  static join(a: WireEnd, b: WireEnd): void {
    a.#connect(b);
    b.#connect(a);
  }

  get open(): boolean {
    return this.#open && this.boot.alive;
  }

  get remote(): Endpoint {
    return this.#other.local;
  }

  send(message: WireMessage): void {
    if (!this.open) return;
    this.#waiting.push(message);
    if (this.#retry?.blocked !== true) this.#transmit();
  }

  close(): void {
    if (this.#waiting.length === 0) this.#release();
    else this.#closing = true;
  }

  reset(reason: string): void {
    if (!this.open) return;
    this.#release();
    this.#sendReset(reason);
  }

  die(reason: string | undefined): void {
    const wasOpen = this.#open;
    this.#release();
    if (wasOpen && reason !== undefined) this.#sendReset(reason);
  }

  suspectPeer(): void {
    if (!this.open || this.#peer === undefined) return;
    const { idleMs, answerMs } = this.keepalive;
    const elapsedMs = this.#fabric.world.nowMs - this.#lastReceivedMs;
    const dueMs = this.#fabric.world.nowMs + idleMs - (elapsedMs % idleMs) + answerMs;
    if (this.#keepaliveTimer !== undefined) this.#fabric.world.timers.cancel(this.#keepaliveTimer);
    this.#keepaliveTimer = this.#fabric.world.timers.schedule(dueMs, () => this.#probe(), this.boot);
  }

  peerIs(host: Host): boolean {
    return this.#peer?.host === host;
  }

  get #other(): WireEnd {
    if (this.#peer === undefined) throw new Error("the simulated connection is not established yet");
    return this.#peer;
  }

  #connect(peer: WireEnd): void {
    this.#peer = peer;
    this.#random = this.#fabric.world.random(`connection/${this.host.name}>${peer.host.name}`);
  }

  #transmit(): void {
    const { world, links, tcp } = this.#fabric;
    const peer = this.#other;
    while (this.#waiting.length > 0) {
      if (links.isCut(this.host.name, peer.host.name) || !peer.host.powered) return this.#scheduleRetry(true);
      const message = this.#waiting.shift() as WireMessage;
      const conditions = links.conditions(this.host.name, peer.host.name);
      const random = this.#random as Prng;
      let delayMs = drawDelayMs(random, conditions);
      while (random.chance(conditions.loss)) delayMs += tcp.retransmitMinMs;
      this.#lastArrivalMs = Math.max(this.#lastArrivalMs, world.nowMs + delayMs);
      world.timers.schedule(this.#lastArrivalMs, () => this.#arrive(message));
    }
    if (this.#closing) return this.#release();
    // The data was delivered but the acknowledgement cannot return, so the sender retransmits until it gives up.
    if (links.isCut(peer.host.name, this.host.name)) return this.#scheduleRetry(false);
    if (this.#retry !== undefined) world.timers.cancel(this.#retry.timer);
    this.#retry = undefined;
  }

  /** Schedules retransmissions with exponential backoff. */
  #scheduleRetry(blocked: boolean): void {
    if (this.#retry !== undefined) {
      this.#retry.blocked = blocked;
      return;
    }
    const { world, tcp } = this.#fabric;
    const plan = (pauseMs: number): Timer =>
      world.timers.schedule(world.nowMs + pauseMs, () => this.#onRetry(plan), this.boot);
    const timer = plan(tcp.retransmitMinMs);
    this.#retry = { sinceMs: world.nowMs, pauseMs: tcp.retransmitMinMs, blocked, timer };
  }

  #onRetry(plan: (pauseMs: number) => Timer): void {
    const retry = this.#retry;
    if (!this.open || retry === undefined) return;
    const { world, tcp } = this.#fabric;
    if (world.nowMs - retry.sinceMs >= tcp.giveUpMs) {
      return this.#break("Timeout", `no acknowledgement from the peer for ${tcp.giveUpMs} ms`);
    }
    retry.pauseMs = Math.min(retry.pauseMs * 2, tcp.retransmitMaxMs);
    retry.timer = plan(retry.pauseMs);
    this.#transmit();
  }

  #arrive(message: WireMessage): void {
    const peer = this.#other;
    const { world } = this.#fabric;
    if (peer.open) {
      peer.#lastReceivedMs = world.nowMs;
      world.trace.add(world.nowMs, `connection ${this.#describe()} ${message.kind}`, message.bytes);
      peer.boot.enter(() => {
        if (peer.open) peer.reader?.receive(message);
      });
    } else if (peer.host.powered && this.open) {
      peer.#sendReset("connection reset by peer");
    }
  }

  /** A reset is a single packet, so it is lost on a cut link. It never overtakes earlier messages. */
  #sendReset(reason: string): void {
    const { world, links } = this.#fabric;
    const peer = this.#peer;
    if (peer === undefined || links.isCut(this.host.name, peer.host.name)) return;
    const conditions = links.conditions(this.host.name, peer.host.name);
    const atMs = Math.max(this.#lastArrivalMs, world.nowMs + drawDelayMs(this.#random as Prng, conditions));
    world.timers.schedule(atMs, () => peer.#break("Broken", reason));
  }

  #probe(): void {
    const peer = this.#other;
    this.#keepaliveTimer = undefined;
    if (!this.open) return;
    if (!this.#fabric.reachable(this.host, peer.host)) {
      this.#break("Timeout", "keepalive timed out");
    } else if (!peer.open) {
      this.#break("Broken", "connection reset by peer");
    }
  }

  #break(code: "Broken" | "Timeout", reason: string): void {
    if (!this.open) return;
    const { world } = this.#fabric;
    world.trace.add(world.nowMs, `connection ${this.#describe()} broken`);
    const between = `${formatEndpoint(this.local)} and ${formatEndpoint(this.#other.local)}`;
    this.#release();
    const error = new NetworkError(code, `the connection between ${between} was lost: ${reason}`);
    this.boot.enter(() => this.reader?.broken(error));
  }

  #release(): void {
    this.#open = false;
    this.#waiting.length = 0;
    this.host.wireEnds.delete(this);
    if (this.#retry !== undefined) this.#fabric.world.timers.cancel(this.#retry.timer);
    this.#retry = undefined;
    if (this.#keepaliveTimer !== undefined) this.#fabric.world.timers.cancel(this.#keepaliveTimer);
    this.#keepaliveTimer = undefined;
  }

  #describe(): string {
    return `${formatEndpoint(this.local)}>${formatEndpoint(this.#other.local)}`;
  }
}
