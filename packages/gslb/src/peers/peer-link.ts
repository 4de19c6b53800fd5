import type { DnsClient } from "@meridian/dns";
import { localTargetsZone } from "../decide/zone-names.ts";
import { PeerMonitor } from "./peer-monitor.ts";
import type { PeerSessionOptions } from "./peer-session-options.ts";
import { orderedServers } from "./peer-session-state.ts";
import { isUnreachable } from "./reachability.ts";
import { RelayClient, type Relay, type RelayedContact } from "./relay/relay-client.ts";
import type { RelayReport } from "./relay/relay-protocol.ts";
import type { SerialChecker } from "./serial-checker.ts";
import type { SessionContext } from "./session-context.ts";
import type { ViewFetcher } from "./view-fetcher.ts";

interface Fetching {
  readonly checker: Pick<SerialChecker, "canTransfer" | "isKeyed">;
  readonly fetcher: Pick<ViewFetcher, "refresh" | "checkSoon">;
}

interface HeartbeatSettings {
  readonly dnsClient: Pick<DnsClient, "query" | "probe">;
  readonly heartbeatMs: number;
}

/** Watches the link to a peer between polls: connects its heartbeat to the session, and to relays when it stops responding. */
export class PeerLink {
  readonly monitor: PeerMonitor;
  readonly #context: SessionContext;
  readonly #checker: Fetching["checker"];
  readonly #relayClient: RelayClient;

  /** @returns `undefined` if heartbeats are disabled */
  static open(context: SessionContext, fetching: Fetching): PeerLink | undefined {
    const { dnsClient, heartbeatMs = 0 } = context.options;
    if (heartbeatMs === 0 || !canProbe(dnsClient)) return undefined;
    return new PeerLink(context, fetching, { dnsClient, heartbeatMs });
  }

  private constructor(context: SessionContext, { checker, fetcher }: Fetching, settings: HeartbeatSettings) {
    const { runtime, options, tasks, transfer, recorder, state, dispatch } = context;
    const { zone, geoTag, periodMs, deadlineMs, restartWindowSeconds = 0, followsSerial = true } = options;
    const { clock } = runtime;
    const shared = { ...settings, zone, geoTag };
    this.#context = context;
    this.#checker = checker;
    this.monitor = new PeerMonitor(runtime, {
      ...shared,
      periodMs,
      maxRestartWindowSeconds: restartWindowSeconds,
      servers: () => orderedServers(state()),
      reachability: () => state().reachability,
      isKeyed: () => checker.isKeyed,
      onServer: (server) => dispatch({ seen: "server responded", server }),
      onLinkChange: () => this.updateRelaying(),
      onDead: (reason) =>
        dispatch({ seen: "peer dead", reason, order: recorder.nextOrder(), atMs: clock.monotonicMs() }),
      onRefresh: () => fetcher.refresh(),
      onSerial: (serial) => {
        const isKnown = serial === (transfer.view.serial ?? state().polledSerial);
        if (followsSerial && !isKnown) fetcher.checkSoon();
      },
      onUnsignedAnnouncement: () => this.#confirmAnnouncement(),
    });
    this.#relayClient = new RelayClient({
      ...shared,
      clock,
      tasks,
      transfer,
      deadlineMs,
      maxRestartMs: restartWindowSeconds * 1000,
      relays: options.relays ?? (() => []),
      isDown: () => isUnreachable(state().reachability),
      onContact: (contact) => this.#onRelayedContact(contact),
      onViewChange: (change, source) => dispatch({ seen: "relayed change", change, source }),
    });
    tasks.signal.addEventListener("abort", () => this.monitor.close(), { once: true });
  }

  /** This peer as a relay for the others, if it shares the key and answers heartbeats. */
  get asRelay(): Relay | undefined {
    const { options, transfer, state } = this.#context;
    const { linkStatus, timeoutMs } = this.monitor;
    const isResponsive = linkStatus === "alive" || linkStatus === "suspect";
    if (!isResponsive || transfer.sharedKey === undefined) return undefined;
    return { geoTag: options.geoTag, servers: orderedServers(state()), timeoutMs };
  }

  /** The report for a cluster that cannot reach the peer. `undefined` unless direct transfers keep the view current. */
  get relayReport(): RelayReport | undefined {
    const { runtime, transfer, state } = this.#context;
    const { fetch } = state();
    const { serial } = transfer.view;
    const { lastHeardAtMs, timeoutMs, restartMs } = this.monitor;
    const isDirect = fetch.mode === "transfer" && fetch.via === undefined;
    if (!isDirect || serial === undefined || lastHeardAtMs === undefined) return undefined;
    return { serial, ageMs: runtime.clock.monotonicMs() - lastHeardAtMs, timeoutMs, restartMs };
  }

  handleServersChange(): void {
    if (!this.#context.tasks.signal.aborted) this.monitor.handleServersChange();
    this.updateRelaying();
  }

  /** Queries relays while the peer does not respond, provided that it has an address and this cluster has the key. */
  updateRelaying(): void {
    const { servers = [] } = this.#context.state();
    const { needsRelay, linkStatus } = this.monitor;
    if (needsRelay && servers.length > 0 && this.#checker.canTransfer)
      this.#relayClient.start({ isSuspected: linkStatus !== "unknown" });
    else this.#relayClient.stop();
  }

  /**
   * Sends a signed SOA query, whose answer the monitor reads. It does not queue behind a serial check, because a check
   * whose packets are lost outlasts the announcement.
   */
  #confirmAnnouncement(): void {
    const { options, tasks, transfer, state } = this.#context;
    const { key } = transfer;
    if (key === undefined) return;
    const question = {
      name: localTargetsZone(options.zone),
      type: "SOA",
      deadlineMs: options.deadlineMs,
      key,
    };
    tasks.start("confirm a restart", async (signal) => {
      await this.monitor.queryOnce({ ...question, servers: orderedServers(state()), signal });
    });
  }

  #onRelayedContact({ via, source, validForMs, isViewCurrent }: RelayedContact): void {
    const { runtime, state, dispatch, onSynced } = this.#context;
    const isDown = isUnreachable(state().reachability);
    // An outdated view may stay in use during its transfer, but must not come back into use.
    if (isDown && !isViewCurrent) return;
    this.monitor.postponeVerdict(validForMs);
    if (!isViewCurrent) return;
    this.monitor.handleRelayedView();
    // While the peer is only suspect, its view still counts as direct.
    if (!isDown && !this.monitor.isUnresponsive) return;
    dispatch({ seen: "relayed contact", via, source, atMs: runtime.clock.monotonicMs() });
    onSynced();
  }
}

function canProbe(client: PeerSessionOptions["dnsClient"]): client is HeartbeatSettings["dnsClient"] {
  return client.probe !== undefined;
}
