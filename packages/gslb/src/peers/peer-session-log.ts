import { formatEndpoint, type Runtime } from "@meridian/runtime";
import { oversizedPeerEffect } from "../text/oversized-peer.ts";
import { oversizedPeerRemedy } from "../text/transfer-remedy.ts";
import type { PeerSessionOptions } from "./peer-session-options.ts";
import { relayOf, type PeerSessionInput, type PeerSessionState } from "./peer-session-state.ts";
import { isReachable, isUnreachable, lastResponseMs } from "./reachability.ts";

/** Logs the changes in a session's contact with its peer. */
export class PeerSessionLog {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #fields: { readonly zone: string; readonly peer: string };
  readonly #periodMs: number;
  readonly #oversizedAdvice: PeerSessionOptions["oversizedAdvice"];
  #isLoggedAsLost = false;
  #didRelayedZoneFit = true;

  constructor(
    runtime: Pick<Runtime, "clock" | "log">,
    { zone, geoTag, periodMs, oversizedAdvice }: PeerSessionOptions,
  ) {
    this.#runtime = runtime;
    this.#fields = { zone, peer: geoTag };
    this.#periodMs = periodMs;
    this.#oversizedAdvice = oversizedAdvice;
  }

  /**
   * Logs a peer as lost at the heartbeat's verdict, or after a polling interval without any response, so that one failing
   * host causes no warning. A peer that has never responded may just be starting.
   */
  logReachability({ reachability, servers = [] }: PeerSessionState, input: PeerSessionInput): void {
    const { clock, log } = this.#runtime;
    const lostAtMs = (lastResponseMs(reachability) ?? Infinity) + this.#periodMs;
    const verdict = input.seen === "peer dead" ? { reason: input.reason } : undefined;
    const isLost =
      isUnreachable(reachability) &&
      (verdict !== undefined || this.#isLoggedAsLost || clock.monotonicMs() >= lostAtMs);
    if (isLost === this.#isLoggedAsLost) return;
    this.#isLoggedAsLost = isLost;
    const fields = { ...this.#fields, servers: servers.map(formatEndpoint) };
    if (isLost) log.warn("peer is unreachable", { ...fields, ...verdict });
    else log.info("peer is reachable again", fields);
  }

  /** Logs when relaying starts or ends, but not when another relay takes over. */
  logRelayChange(previous: PeerSessionState, state: PeerSessionState): void {
    const { log } = this.#runtime;
    const via = relayOf(state);
    if (relayOf(previous) === undefined)
      log.warn("peer does not answer directly; following it through another cluster", {
        ...this.#fields,
        via,
      });
    else if (via === undefined && isReachable(state.reachability))
      log.info("peer is no longer followed through a relay", this.#fields);
  }

  logRelayedZone(fits: boolean): void {
    if (this.#didRelayedZoneFit && !fits)
      this.#runtime.log.warn(
        "a peer's zone is not relayed, because it exceeds the memory limit for all peers",
        { ...this.#fields, remedy: this.#oversizedAdvice?.remedy ?? oversizedPeerRemedy("") },
      );
    this.#didRelayedZoneFit = fits;
  }

  logTransferChange(failure: string | undefined, isOversized: boolean): void {
    const { log } = this.#runtime;
    if (failure === undefined) return log.info("zone transfers from a peer recovered", this.#fields);
    if (isOversized)
      return log.warn("a peer's zone is too large to transfer", {
        ...this.#fields,
        reason: failure,
        effect: oversizedPeerEffect,
        remedy: oversizedPeerRemedy(failure),
        ...this.#oversizedAdvice,
      });
    log.warn("zone transfer from a peer failed; querying each host over UDP instead", {
      ...this.#fields,
      reason: failure,
    });
  }
}
