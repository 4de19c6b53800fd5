import { EventEmitter } from "node:events";
import { foldNameText, type TsigKey } from "@meridian/dns";
import type { Endpoint, Runtime } from "@meridian/runtime";
import { peerKey, peerKeyName } from "../keys/peer-key.ts";
import { canonicalName, zoneOf } from "../names/dns-name.ts";
import { geoTagOfNameServer, zoneOfLocalTargetsZone, type ZonePair } from "../names/zone-names.ts";
import { reportCipher, type ReportCipher } from "../protocol/sealed-report.ts";
import { TokenBucket } from "../tasks/token-bucket.ts";
import { changeQueryLimit } from "./change-poller.ts";
import type { SessionEvent, SharedSessionOptions } from "./peer-session-options.ts";
import { PeerSession } from "./peer-session.ts";
import type { BusyQueues } from "./query-batches.ts";
import { witnessName } from "./relay/relay-protocol.ts";

/** The limit on removals that wait for a restarting peer. The memory budget does not count their hosts. */
const delayedRemovalsMax = 5_000;

export interface PeersOptions extends SharedSessionOptions {
  /** This cluster's geo tag. */
  readonly geoTag: string;
  readonly peerGeoTags: readonly string[];
  readonly nameServerPrefix: string;
  /** Relays that are not clusters. */
  readonly witnesses?: readonly Endpoint[] | undefined;
}

interface PeersEvents extends Record<Exclude<SessionEvent, "declaredHostsChange">, [session: PeerSession]> {
  /** A NOTIFY named a server that is not a peer. It may be a joining cluster, or forged. */
  unknownPeer: [zone: string, nameServer: string];
  /** A peer has left the zone, or changed its Gslb hosts or their strategies. */
  declaredHostsChange: [zone: string];
  /** The peer key has been added, replaced or removed. */
  keyChange: [];
}

export class Peers extends EventEmitter<PeersEvents> {
  readonly #runtime: Pick<Runtime, "clock" | "random" | "log">;
  readonly #options: PeersOptions;
  readonly #zones = new Map<
    string,
    { readonly pair: ZonePair; readonly sessions: Map<string, PeerSession> }
  >();
  /** Removed hosts that are still tracked, each with a token for its latest removal. */
  readonly #lingering = new Map<string, symbol>();
  readonly #busyQueues: BusyQueues = new Set();
  readonly #changeQueries: TokenBucket;
  #delayedRemovals = 0;

  #key: TsigKey | undefined;
  #cipher: ReportCipher | undefined;

  constructor(runtime: Pick<Runtime, "clock" | "random" | "log">, options: PeersOptions) {
    super();
    this.#runtime = runtime;
    this.#options = options;
    this.#changeQueries = new TokenBucket(runtime.clock, changeQueryLimit);
  }

  /** Opens a session with every peer of a zone. Their addresses are supplied later by `setServers`. */
  addZone(pair: ZonePair, peerGeoTags: readonly string[] = this.#options.peerGeoTags): void {
    const zone = canonicalName(pair.loadBalancedZone);
    if (this.#zones.has(zone)) return;
    this.#options.views.setPeers(zone, peerGeoTags);
    const sessions = peerGeoTags.map((geoTag) => [geoTag, this.#open(zone, geoTag)] as const);
    this.#zones.set(zone, { pair, sessions: new Map(sessions) });
  }

  /** Opens and closes sessions so that the zone has exactly these peers. */
  setPeers(zone: string, peerGeoTags: readonly string[]): void {
    const name = canonicalName(zone);
    const sessions = this.#zones.get(name)?.sessions;
    if (sessions === undefined) return;
    const leaving = [...sessions].filter(([geoTag]) => !peerGeoTags.includes(geoTag));
    const joining = peerGeoTags.filter((geoTag) => !sessions.has(geoTag));
    if (leaving.length + joining.length === 0) return;
    for (const [geoTag, session] of leaving) {
      session.close();
      sessions.delete(geoTag);
    }
    this.#options.views.setPeers(name, peerGeoTags);
    for (const geoTag of joining) sessions.set(geoTag, this.#open(name, geoTag));
    if (leaving.length > 0) this.emit("declaredHostsChange", name);
  }

  #open(zone: string, geoTag: string): PeerSession {
    const {
      geoTag: _own,
      peerGeoTags: _peers,
      nameServerPrefix: _prefix,
      witnesses = [],
      ...shared
    } = this.#options;
    // A witness gets no heartbeats, so only the timeout in its reports applies.
    const witnessRelays = witnesses.map((server) => ({
      geoTag: witnessName(server),
      servers: [server],
      timeoutMs: 0,
    }));
    const session: PeerSession = new PeerSession(this.#runtime, {
      ...shared,
      busyQueues: this.#busyQueues,
      changeQueries: this.#changeQueries,
      zone,
      geoTag,
      onEvent: (event) =>
        event === "declaredHostsChange" ? this.emit(event, zone) : this.emit(event, session),
      relays: () => [
        ...this.sessions(zone).flatMap((other) => (other === session ? [] : (other.asRelay ?? []))),
        ...witnessRelays,
      ],
    });
    session.setKey(this.#key);
    return session;
  }

  removeZone(zone: string): void {
    const name = canonicalName(zone);
    for (const session of this.sessions(name)) session.close();
    this.#zones.delete(name);
    this.#options.views.removeZone(name);
  }

  /** Sets a peer's DNS servers. An empty list means that discovery found none. */
  setServers(zone: string, geoTag: string, servers: readonly Endpoint[]): void {
    this.#zones.get(canonicalName(zone))?.sessions.get(geoTag)?.setServers(servers);
  }

  sessions(zone: string): readonly PeerSession[] {
    return [...(this.#zones.get(canonicalName(zone))?.sessions.values() ?? [])];
  }

  /** The TSIG key that the fleet's clusters share, if one is configured. */
  get key(): TsigKey | undefined {
    return this.#key;
  }

  /** Selects the `meridian-peers` key from all configured TSIG keys and passes it to the sessions. */
  setKeys(keys: readonly TsigKey[]): void {
    const before = this.#key;
    this.#key = peerKey(keys);
    for (const { sessions } of this.#zones.values())
      for (const session of sessions.values()) session.setKey(this.#key);
    if (before?.secret.join() === this.#key?.secret.join()) return;
    this.#cipher = this.#key && reportCipher(this.#key.secret);
    this.emit("keyChange");
  }

  /** Seals and opens host reports with the peer key. */
  get cipher(): ReportCipher | undefined {
    return this.#cipher;
  }

  /** Resolves once every peer's view has been transferred or found not to be transferable; at once without a key. */
  async synced(): Promise<void> {
    if (this.#key === undefined) return;
    const sessions = [...this.#zones.values()].flatMap((zone) => [...zone.sessions.values()]);
    await Promise.all(sessions.map((session) => session.synced));
  }

  /**
   * Tracks a host, and fetches it from all peers at once if it is new.
   *
   * @param hasReport whether peers publish a `HostReport` for it, which takes one more query per poll
   */
  addHost(host: string, thresholdSeconds: number, hasReport = false): void {
    const zone = zoneOf(host, this.#zones.keys());
    if (zone === undefined) return;
    this.#lingering.delete(canonicalName(host));
    const isNew = this.#options.views.add(host, { zone, thresholdSeconds, hasReport });
    if (isNew) for (const session of this.sessions(zone)) session.fetchHost(canonicalName(host));
  }

  /**
   * Stops tracking a host. While a polled peer restarts, that waits for one restart window, because a Gslb that is applied
   * again could not ask the peer for the targets that the other clusters keep.
   */
  removeHost(host: string): void {
    const { views, tasks, restartWindowSeconds = 0 } = this.#options;
    const name = canonicalName(host);
    const isAnyRestarting = this.sessions(zoneOf(name, this.#zones.keys()) ?? "").some(
      ({ heartbeat, contact }) => heartbeat?.status === "restarting" && contact.mode === "questions",
    );
    if (!isAnyRestarting || this.#delayedRemovals >= delayedRemovalsMax) return views.remove(name);
    const removal = Symbol(name);
    this.#lingering.set(name, removal);
    this.#delayedRemovals += 1;
    tasks.start("remove host", async (signal) => {
      await this.#runtime.clock.sleep(restartWindowSeconds * 1000, signal);
      this.#delayedRemovals -= 1;
      if (this.#lingering.get(name) !== removal) return;
      this.#lingering.delete(name);
      views.remove(name);
    });
  }

  /**
   * Handles a NOTIFY. The SOA MNAME identifies the sender; if it is missing or unknown, every peer of the zone is
   * checked. The content is not trusted and only triggers a serial check.
   *
   * @returns the sender's geo tag, `*` if the sender is unknown, or `undefined` if the NOTIFY concerns no peer
   */
  handleNotify(notify: {
    readonly zone: string;
    readonly mname?: string | undefined;
    readonly key?: string | undefined;
    readonly serial?: number | undefined;
  }): string | undefined {
    const zone = zoneOfLocalTargetsZone(notify.zone);
    const known = zone === undefined ? undefined : this.#zones.get(zone);
    if (known === undefined) return undefined;
    const tag =
      notify.mname === undefined
        ? undefined
        : geoTagOfNameServer(known.pair, notify.mname, this.#options.nameServerPrefix);
    if (tag === canonicalName(this.#options.geoTag)) return undefined;
    const sender = [...known.sessions.values()].find((session) => canonicalName(session.geoTag) === tag);
    if (sender !== undefined) {
      sender.handleNotify({
        serial: notify.serial,
        isAuthenticated: notify.key !== undefined && notify.key === foldNameText(peerKeyName),
      });
      return sender.geoTag;
    }
    if (notify.mname !== undefined) this.emit("unknownPeer", known.pair.loadBalancedZone, notify.mname);
    for (const session of known.sessions.values()) session.handleNotify();
    return "*";
  }
}
