import {
  WorkSlices,
  Zone,
  type Authority,
  type DnsClient,
  type RecordSet,
  type TsigKey,
} from "@meridian/dns";
import type { Endpoint, Runtime } from "@meridian/runtime";
import { localTargetsZone } from "../names/zone-names.ts";
import { NotifyThrottle } from "../peers/notify-throttle.ts";
import { reservedNames } from "../protocol/local-targets-name.ts";
import { RetryingWriter } from "../tasks/retrying-writer.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { ContentDigest, type OwnerKind } from "./content-digest.ts";
import type { SerialStore, StoredSerial } from "./serial-store.ts";
import type { ZoneCompactions } from "./zone-compactions.ts";

export interface LocalViewOptions {
  readonly zone: string;
  /** This cluster's name server, from which peers can tell whose view this is. */
  readonly mname: string;
  readonly negativeTtlSeconds: number;
  readonly nameServerTtlSeconds: number;
  readonly authority: Authority;
  readonly dnsClient: Pick<DnsClient, "notify">;
  readonly store: SerialStore;
  readonly tasks: TaskScope;
  readonly compactions: ZoneCompactions;
  /** The peers to notify. Empty if NOTIFY is disabled. */
  readonly peers: () => readonly NotifiedPeer[];
}

/** A peer's servers, and the key that it is known to share. */
export interface NotifiedPeer {
  readonly servers: readonly Endpoint[];
  readonly key: TsigKey | undefined;
}

/** How long the outdated view is still served while the API server does not respond to the write of a new serial. */
const slowClaimMs = 1_500;
/** A large publication gets longer slices after this time, because peers are waiting for it. */
const publishingDueMs = 250;

/**
 * Publishes this cluster's view of one zone as `_localtargets.<zone>`, for peers to transfer. It lists the declared
 * hosts, their policies and their current local targets.
 *
 * The view has its own serial, which changes only with the content and never decreases. It is persisted with the
 * content's digest before it is served, so equal serials mean equal content across replicas and restarts. Peers get a
 * NOTIFY for each new serial and once after startup. A change in a peer's view never causes one.
 */
export class LocalView {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: LocalViewOptions;
  readonly #origin: string;
  readonly #writer: RetryingWriter;
  readonly #tasks: TaskScope;
  /** The digest of the content, including pending changes. */
  readonly #digest = new ContentDigest();
  /** Unpublished changes, by owner name. */
  #pending = new Map<string, ReturnType<Zone["prepare"]>["contents"]>();
  #last: StoredSerial | undefined;
  /** Created for the first change. */
  #content: Zone | undefined;
  /** `#content`, once it is published. */
  #zone: Zone | undefined;
  #isWithheld = false;
  #notifying: TaskScope | undefined;
  /** Set while the serial cannot be stored. Peers then poll each host, and are notified of changes at most once a second. */
  #staleNotify: NotifyThrottle | undefined;

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: LocalViewOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#origin = localTargetsZone(options.zone);
    this.#tasks = options.tasks.child();
    this.#writer = new RetryingWriter(runtime.clock, {
      firstRetryMs: 200,
      retryMsMax: 15_000,
      write: (_zone, signal) => this.#publish(signal).then(() => this.#endStaleNotify()),
      onFailure: (zone, error) => {
        runtime.log.warn("failed to persist the serial of the _localtargets zone; retrying", { zone, error });
        this.#withdraw();
      },
    });
    this.#tasks.start("publish the _localtargets zone", (signal) => this.#writer.run(signal));
    options.store.on("change", this.#followSerial);
  }

  /** The serial being served, or `undefined` before the first publication. */
  get serial(): number | undefined {
    return this.#zone?.serial;
  }

  /** The digests of the content and of its hosts alone, including changes that have no serial yet. */
  get digests(): { readonly view: string; readonly hosts: string } {
    return { view: this.#digest.text, hosts: this.#digest.hostsText };
  }

  /** Replaces an owner's record sets, effective at the next `touch`. An empty list removes the owner. */
  set(owner: string, sets: readonly RecordSet[], kind?: OwnerKind): void {
    if (!this.#digest.set(owner, sets, kind)) return;
    // Built now, because a publication must apply all its changes in one step.
    const { contents, problems } = (this.#content ??= this.#newZone()).prepare(new Map([[owner, sets]]));
    for (const problem of problems)
      this.#runtime.log.warn("omitted invalid records from the _localtargets zone", { ...problem });
    this.#pending.set(owner, contents);
  }

  touch(): void {
    this.#staleNotify?.trigger();
    this.#writer.enqueue(this.#origin);
  }

  /** Sends a peer a NOTIFY. Does nothing before the first publication, which notifies all peers. */
  notifyPeer({ servers, key }: NotifiedPeer): void {
    const soa = this.#zone?.soa;
    if (soa === undefined || servers.length === 0) return;
    this.#notifying?.start("notify", async (signal) => {
      await this.#options.dnsClient.notify({ zone: this.#origin, soa, servers, signal, key });
    });
  }

  /** Stops or resumes serving the view. It is withheld while the watchdog has expired. */
  withhold(isWithheld: boolean): void {
    this.#isWithheld = isWithheld;
    this.#zone?.setReady(!isWithheld && this.#staleNotify === undefined);
  }

  close(): void {
    this.#options.store.off("change", this.#followSerial);
    this.#endStaleNotify();
    this.#tasks.abort(new Error("the zone was removed"));
    this.#options.authority.removeZone(this.#origin);
  }

  /** Withdraws the outdated view if the write is slow. */
  async #serialOrWithdraw(captureContent: () => string, signal: AbortSignal): Promise<number | undefined> {
    const cancel = this.#runtime.clock.after(slowClaimMs, () => {
      this.#withdraw();
      this.#staleNotify?.trigger();
    });
    return this.#serialFor(captureContent, signal).finally(cancel);
  }

  /** Makes peers fall back to per-host queries, which return current data. */
  #withdraw(): void {
    this.#zone?.setReady(false);
    this.#staleNotify ??= new NotifyThrottle(this.#runtime.clock, () => this.#notifyPeers());
  }

  /**
   * A lagging replica can reach the same content under a later serial. A peer that got one of its intermediate versions would
   * take this replica's serial for an old one, and ignore it.
   */
  readonly #followSerial = (): void => {
    const { store, zone } = this.#options;
    if (this.#last && store.adoptable(zone, { digest: this.#digest.text, last: this.#last }))
      this.#writer.enqueue(this.#origin);
  };

  #endStaleNotify(): void {
    this.#staleNotify?.close();
    this.#staleNotify = undefined;
  }

  async #publish(signal: AbortSignal): Promise<void> {
    const changes = this.#pending;
    this.#pending = new Map();
    // The changes that are published must be exactly those that the stored digest covers.
    const captureContent = (): string => {
      for (const [owner, contents] of this.#pending) changes.set(owner, contents);
      this.#pending.clear();
      return this.#digest.text;
    };
    let serial: number | undefined;
    try {
      serial = await this.#serialOrWithdraw(captureContent, signal);
    } finally {
      if (serial === undefined) this.#pending = new Map([...changes, ...this.#pending]);
    }
    // This replica lags, but its content is unchanged, so a view that a slow write withdrew can be served again.
    if (serial === undefined) return this.#zone?.setReady(!this.#isWithheld);
    const before = this.#zone?.serial;
    const zone = (this.#content ??= this.#newZone());
    const slices = new WorkSlices(this.#runtime.clock, publishingDueMs);
    const contents = [...changes.values()].flat();
    // The same serial means the same records. Another order of them would make the zone increment its serial.
    if (before !== serial) await slices.finish(zone.replaceInSteps({ contents, problems: [] }, { serial }));
    signal.throwIfAborted();
    this.#zone = zone;
    if (before === undefined) {
      // The first serial need not be newer than the placeholder.
      zone.load(new Map(), serial);
      this.#options.authority.setZone(zone);
    }
    zone.setReady(!this.#isWithheld);
    if (before !== serial) this.#notifyPeers();
    this.#options.compactions.start(zone);
  }

  /** Persists and returns the serial for the current content, or `undefined` if this replica's caches lag behind another's. */
  async #serialFor(captureContent: () => string, signal: AbortSignal): Promise<number | undefined> {
    const { store, zone } = this.#options;
    const digest = captureContent();
    const adopted = store.adoptable(zone, { digest, last: this.#last });
    if (adopted !== undefined) return (this.#last = adopted).serial;
    if (this.#last?.digest === digest && this.#zone?.serial === this.#last.serial) return this.#last.serial;
    const now = this.#runtime.clock.now();
    const claimed = await store.claim(zone, { captureContent, last: this.#last, now, signal });
    if (claimed.kind === "behind") return undefined;
    this.#last = { serial: claimed.serial, digest: claimed.digest };
    this.#followSerial();
    return claimed.serial;
  }

  #newZone(): Zone {
    const { mname, zone, negativeTtlSeconds, nameServerTtlSeconds } = this.#options;
    const times = {
      refresh: 30,
      retry: 5,
      expire: 86_400,
      minimum: negativeTtlSeconds,
      ttl: negativeTtlSeconds,
    };
    return new Zone({
      origin: this.#origin,
      reservedNames,
      soa: { mname, rname: `hostmaster.${zone}`, serial: 0, ...times },
      nameServers: [mname],
      nameServerTtl: nameServerTtlSeconds,
    });
  }

  /** Cancels any unacknowledged NOTIFYs for the previous serial. */
  #notifyPeers(): void {
    this.#notifying?.abort(new Error("superseded by a newer serial"));
    this.#notifying = this.#tasks.child();
    for (const peer of this.#options.peers()) this.notifyPeer(peer);
  }
}
