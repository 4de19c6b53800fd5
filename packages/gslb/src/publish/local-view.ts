import {
  isNewerSerial,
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
import { oneAtATime } from "../tasks/one-at-a-time.ts";
import { RetryingWriter } from "../tasks/retrying-writer.ts";
import type { TaskScope } from "../tasks/task-scope.ts";
import { ContentDigest, type OwnerKind } from "./content-digest.ts";
import { PendingVersions } from "./pending-versions.ts";
import type { ClaimedSerial, SerialStore, StoredSerial } from "./serial-store.ts";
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

type OwnerChange = ReturnType<Zone["prepare"]>["contents"];

/** How long the outdated view is still served while the API server does not respond to the write of a new serial. */
const slowClaimMs = 1_500;
/** A large publication gets longer slices after this time, because peers are waiting for it. */
const publishingDueMs = 250;
const placeholderAgeSeconds = 365 * 86_400;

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
  readonly #pending = new PendingVersions<OwnerChange>(this.#digest.text);
  /** The newest version that has a serial. */
  #last: StoredSerial | undefined;
  /** The changes up to that version that the zone still lacks, by owner name. */
  readonly #unapplied = new Map<string, OwnerChange>();
  #notifiedSerial: number | undefined;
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
      write: (_zone, signal) => this.#publish(signal),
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

  /** The digests of the content without observations and of its hosts alone, including changes that have no serial yet. */
  get digests(): { readonly view: string; readonly hosts: string } {
    return { view: this.#digest.localText, hosts: this.#digest.hostsText };
  }

  /** Replaces an owner's record sets. Call `touch` to publish them. An empty list removes the owner. */
  set(owner: string, sets: readonly RecordSet[], kind?: OwnerKind): void {
    if (!this.#digest.set(owner, sets, kind)) return;
    // Built now, because a publication must apply all its changes in one step.
    const { contents, problems } = (this.#content ??= this.#newZone()).prepare(new Map([[owner, sets]]));
    for (const problem of problems)
      this.#runtime.log.warn("omitted invalid records from the _localtargets zone", { ...problem });
    this.#pending.add(owner, contents, this.#digest.text);
  }

  touch(): void {
    this.#staleNotify?.trigger();
    this.#writer.enqueue(this.#origin);
  }

  /** Sends a peer a NOTIFY. Does nothing while the first publication is under way, because that notifies all peers. */
  notifyPeer({ servers, key }: NotifiedPeer): void {
    const soa = this.#zone?.soa ?? this.#placeholderSoa();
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

  /** Makes peers fall back to per-host queries, which return current data. */
  #withdraw(): void {
    this.#zone?.setReady(false);
    this.#staleNotify ??= new NotifyThrottle(this.#runtime.clock, () => this.#notifyPeers());
  }

  /**
   * Serves another replica's serial at once, even during this replica's own write, so that a peer can get an IXFR from either.
   * That includes a later serial for unchanged content, or a peer would take this replica's serial for an old one.
   */
  readonly #followSerial = (): void => {
    const stored = this.#options.store.watched(this.#options.zone);
    if (this.#last === undefined || stored === undefined || stored.serial === this.#last.serial) return;
    if (!this.#accept(stored)) return;
    this.#tasks.start("follow a serial", () => this.#updateZone().then(() => this.#notifyOfNewSerial()));
    this.#writer.enqueue(this.#origin);
  };

  #endStaleNotify(): void {
    this.#staleNotify?.close();
    this.#staleNotify = undefined;
  }

  async #publish(signal: AbortSignal): Promise<void> {
    let claimed: ClaimedSerial;
    do claimed = await this.#claimSerial(signal);
    while (claimed.kind === "cancelled");
    if (claimed.kind === "claimed") this.#accept(claimed);
    this.#followSerial();
    await this.#updateZone();
    this.#endStaleNotify();
    this.#zone?.setReady(!this.#isWithheld);
    this.#notifyOfNewSerial();
  }

  /** Finds or stores a serial for the current content. Withdraws the outdated view if that is slow. */
  async #claimSerial(signal: AbortSignal): Promise<ClaimedSerial> {
    const { store, zone } = this.#options;
    const { clock } = this.#runtime;
    const digest = this.#pending.pin();
    // The serial may have arrived before this replica had its content.
    this.#followSerial();
    const last = this.#last;
    const watched = store.watched(zone);
    const known = [watched, last].find((stored) => stored?.digest === digest && !this.#isOutdated(stored));
    if (known !== undefined) return { ...known, kind: "claimed" };
    const cancelTimer = clock.after(slowClaimMs, () => {
      this.#withdraw();
      this.#staleNotify?.trigger();
    });
    // Following another replica's serial outdates `last`. It is also progress, so the next claim gets a new timer.
    const captureContent = (): string | undefined => (this.#last === last ? this.#pending.pin() : undefined);
    return store.claim(zone, { captureContent, last, now: clock.now(), signal }).finally(cancelTimer);
  }

  /** Whether serving it would lower the serial, or change the content without a new one. */
  #isOutdated({ serial, digest }: StoredSerial): boolean {
    const last = this.#last;
    if (last === undefined) return false;
    return serial === last.serial ? digest !== last.digest : !isNewerSerial(serial, last.serial);
  }

  /** Gives a pending version its serial. @returns false if the serial is outdated, or no version has the digest */
  #accept(stored: StoredSerial): boolean {
    const taken = this.#isOutdated(stored) ? undefined : this.#pending.takeUpTo(stored.digest);
    if (taken === undefined) return false;
    for (const changes of taken) for (const [owner, change] of changes) this.#unapplied.set(owner, change);
    this.#last = { serial: stored.serial, digest: stored.digest };
    return true;
  }

  /** Serves the newest version that has a serial. */
  readonly #updateZone = oneAtATime(async () => {
    const serial = this.#last?.serial;
    const contents = [...this.#unapplied.values()].flat();
    this.#unapplied.clear();
    // The same serial means the same records. Another order of them would make the zone increment its serial.
    if (serial === undefined || serial === this.#zone?.serial) return;
    const zone = (this.#content ??= this.#newZone());
    const slices = new WorkSlices(this.#runtime.clock, publishingDueMs);
    await slices.finish(zone.replaceInSteps({ contents, problems: [] }, { serial }));
    this.#tasks.signal.throwIfAborted();
    if (this.#zone === undefined) {
      this.#zone = zone;
      // The first serial need not be newer than the placeholder.
      zone.load(new Map(), serial);
      zone.setReady(!this.#isWithheld);
      this.#options.authority.setZone(zone);
    }
    this.#options.compactions.start(zone);
  });

  #notifyOfNewSerial(): void {
    if (this.serial === this.#notifiedSerial || this.#staleNotify !== undefined) return;
    this.#notifiedSerial = this.serial;
    this.#notifyPeers();
  }

  /** For NOTIFYs while the first serial cannot be stored. Its serial is far in the past, so that no peer tries to transfer it. */
  #placeholderSoa(): Zone["soa"] | undefined {
    if (this.#staleNotify === undefined || this.#content === undefined) return undefined;
    const serial = Math.floor(this.#runtime.clock.now() / 1000) - placeholderAgeSeconds;
    return { ...this.#content.soa, serial: serial >>> 0 };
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
