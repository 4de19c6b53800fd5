import { formatEndpoint, type Endpoint, type Logger, type Runtime } from "@meridian/runtime";
import type { Steps } from "@meridian/runtime/internal";
import type { DnsClient } from "../client/dns-client.ts";
import { DnsError } from "../dns-error.ts";
import { foldNameText, nameFromText } from "../name/name.ts";
import { isNewerSerial } from "../zone/serial.ts";
import type { ZoneDelta } from "../zone/wire-record.ts";
import { WorkSlices } from "../zone/work-slices.ts";
import { Zone } from "../zone/zone.ts";
import type { ZoneSoa } from "../zone/zone-apex.ts";
import { ZoneTree } from "../zone/zone-tree.ts";
import { ZoneSaver } from "./zone-saver.ts";
import { peakBytes, reopenedBytes, storedBytes } from "./delta-cost.ts";
import { RecordLoader } from "./record-loader.ts";
import { jittered, refreshTimes, type RefreshBounds } from "./refresh-times.ts";
import { mebibytes, type TransferMemory, type ZoneMemory } from "./transfer-memory.ts";
import { ZoneCompactor } from "./zone-compactor.ts";
import { sameAddress } from "./transfer-policy.ts";
import type { Primary } from "./transfer-exchange.ts";
import { applyDeltas } from "./transferred-sets.ts";
import type { ZoneTransferClient } from "./zone-transfer-client.ts";

/** Options for {@link SecondaryZone}. */
export interface SecondaryZoneOptions {
  readonly origin: string;
  /** The primaries, tried in this order. At least one is required. */
  readonly primaries: readonly Primary[];
  /** Sends the SOA queries. */
  readonly client: DnsClient;
  readonly transfers: ZoneTransferClient;
  readonly bounds?: RefreshBounds;
  /** Directory in which the zone is saved, so that it can be served right after a restart. Default: not saved. */
  readonly copyFolder?: string | undefined;
  /** The hash seed of the authority that will serve the zone. Passing it avoids rehashing a large zone. */
  readonly hashSeed?: number | undefined;
  /** The memory limit for the zone and its transfers, which other zones may share. Default: no limit. */
  readonly memory?: TransferMemory | undefined;
}

/** The sender of a NOTIFY. */
export interface NotifySender {
  readonly from: Pick<Endpoint, "address">;
  /** Lower-case name of the TSIG key that signed the NOTIFY. */
  readonly key?: string | undefined;
}

/** The status of a secondary zone. */
export interface SecondaryState {
  /** `empty`: never loaded. `current`: refreshed within the SOA expire time. `expired`: queries get SERVFAIL. */
  readonly at: "empty" | "current" | "expired";
  readonly serial: number | undefined;
  /** Why the last refresh failed, or `undefined` if it succeeded. */
  readonly problem: string | undefined;
  /** Cumulative numbers of refresh attempts and completed transfers. */
  readonly checks: number;
  readonly transfers: number;
}

type CheckResult = "newer" | "same" | { readonly problem: string };

const serialDeadlineMs = 5_000;
/** Minimum interval between refreshes triggered by one primary's NOTIFY. */
const notifyIntervalMs = 1_000;
/** Retry backoff before the first transfer, while there is no SOA retry time. */
const firstRetryMs = 1_000;
const firstRetryMaxMs = 60_000;
/** Backoff for a primary or saved copy whose zone was too large. Each attempt loads as much as fits. */
const oversizedRetryMs = 5_000;
const oversizedRetryMaxMs = 300_000;

const placeholderSoa: ZoneSoa = {
  mname: ".",
  rname: ".",
  serial: 0,
  refresh: 0,
  retry: 0,
  expire: 0,
  minimum: 0,
  ttl: 0,
};

interface Retry {
  readonly attempts: number;
  readonly retryAtMs: number;
}

/**
 * Keeps a zone in sync with its primaries, by IXFR where possible and otherwise by AXFR. Each transfer is applied
 * atomically, with the primary's serial. Out-of-zone records are ignored. Add `zone` to an authority once; it is not
 * ready until it has content.
 *
 * After the SOA expire time without a primary, the zone returns SERVFAIL, releases its records, and then accepts any
 * serial, even an older one. A copy on disk is served immediately after a restart, until the same expire time.
 *
 * A transfer is prepared in slices of about 5 ms. If a full transfer changes 4,000 or more names, the zone's memory is
 * swapped, and the IXFR history for downstream secondaries restarts.
 *
 * NOTIFY is accepted only from a primary, identified by its key if it has one and otherwise by address. Its content is
 * not trusted: it only triggers a serial check, at most once a second.
 */
export class SecondaryZone implements AsyncDisposable {
  readonly zone: Zone;
  readonly #runtime: Runtime;
  #options: SecondaryZoneOptions;
  readonly #log: Logger;
  readonly #saver: ZoneSaver;
  readonly #memory: ZoneMemory | undefined;
  readonly #compactor: ZoneCompactor;
  readonly #oversized = new Map<Primary, Retry & { readonly problem: string }>();
  /** Set if the saved copy failed to load. It is tried again while the zone is empty. */
  #loadRetry: Retry | undefined;
  /** Aborts the refresh in progress when the zone is reconfigured or closed. */
  #stop = new AbortController();
  #isClosed = false;
  readonly #notified = new Set<Primary>();
  /** When a NOTIFY from each primary last triggered a refresh, in monotonic milliseconds. */
  readonly #notifyHandledMs = new Map<Primary, number>();
  #at: SecondaryState["at"] = "empty";
  #hasRecords = false;
  /** Whether the served version exceeded its share of the memory at the last refresh. */
  #isOverShare = false;
  /** Set if the served version is from primaries that have all been replaced. Its serial says nothing about the new ones. */
  #isFromOtherPrimaries = false;
  #problem: string | undefined;
  #checks = 0;
  #transfers = 0;
  #failures = 0;
  #dueMs: number;
  #wake: (() => void) | undefined;
  #cancelExpire: (() => void) | undefined;
  #running: Promise<void> | undefined;

  private constructor(runtime: Runtime, options: SecondaryZoneOptions) {
    const origin = foldNameText(options.origin);
    this.#runtime = runtime;
    this.#options = options;
    this.#log = runtime.log.child({ zone: origin });
    this.#dueMs = runtime.clock.monotonicMs();
    this.zone = emptyZone(origin, placeholderSoa, options.hashSeed);
    this.#compactor = new ZoneCompactor(this.zone);
    this.#memory = options.memory?.open(() => this.zone.tree.usedOctets);
    this.#saver = new ZoneSaver(runtime, { zone: this.zone, log: this.#log, memory: this.#memory });
  }

  /**
   * Loads the saved zone, if any, and starts refreshing it. Does not wait for a primary.
   *
   * @throws DnsError `BadName` for an invalid origin, or `BadZone` if there is no primary
   */
  static async open(runtime: Runtime, options: SecondaryZoneOptions): Promise<SecondaryZone> {
    checkPrimaries(options);
    const secondary = new SecondaryZone(runtime, options);
    await secondary.#loadCopy();
    secondary.#running = secondary.#run();
    return secondary;
  }

  get state(): SecondaryState {
    return {
      at: this.#at,
      serial: this.#at === "empty" ? undefined : this.zone.serial,
      problem: this.#problem,
      checks: this.#checks,
      transfers: this.#transfers,
    };
  }

  /** Whether the last refresh failed because a primary's zone exceeds a limit. */
  get isOversized(): boolean {
    return this.#problem !== undefined && this.#oversized.size > 0;
  }

  /**
   * Handles a NOTIFY. Returns false if its key or address matches no primary. NOTIFY messages are coalesced into at
   * most one refresh per primary and second.
   */
  takeNotify({ from, key }: NotifySender): boolean {
    const { primaries } = this.#options;
    const senders = primaries.filter((primary) =>
      // Identify a primary with a key by that key, because NAT may change its address.
      primary.key === undefined ? sameAddress(primary.address, from.address) : primary.key.name === key,
    );
    for (const primary of senders) this.#notified.add(primary);
    if (senders.length > 0) this.#wake?.();
    return senders.length > 0;
  }

  /** Triggers a refresh immediately, regardless of the SOA timers. */
  refresh(): void {
    for (const [primary, oversized] of this.#oversized)
      this.#oversized.set(primary, { ...oversized, retryAtMs: 0 });
    this.#loadRetry &&= { ...this.#loadRetry, retryAtMs: 0 };
    this.#dueMs = this.#runtime.clock.monotonicMs();
    this.#wake?.();
  }

  /**
   * Replaces the primaries and the folder, and restarts the refresh. The zone stays served until its expire time. Its
   * copy in the previous folder is deleted.
   *
   * @throws DnsError `BadZone` if there is no primary
   */
  reconfigure({ primaries, copyFolder }: Pick<SecondaryZoneOptions, "primaries" | "copyFolder">): void {
    checkPrimaries({ origin: this.zone.origin, primaries });
    this.#options = { ...this.#options, primaries, copyFolder };
    this.#stop.abort(new Error("the secondary zone was reconfigured"));
    this.#wake?.();
  }

  /** Stops refreshing the zone and saves any unsaved changes. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#isClosed = true;
    this.#stop.abort(new Error("the secondary zone is closed"));
    this.#wake?.();
    await this.#running;
    this.#cancelExpire?.();
    await this.#saver.store();
    this.#memory?.[Symbol.dispose]();
  }

  async #run(): Promise<void> {
    let servers = this.#options.primaries.map(formatEndpoint);
    while (!this.#isClosed) {
      await this.#refreshUntilStopped();
      if (!this.#isClosed) this.#stop = new AbortController();
      const previous = new Set(servers);
      servers = this.#options.primaries.map(formatEndpoint);
      this.#isFromOtherPrimaries ||= !servers.some((server) => previous.has(server));
      this.#problem = undefined;
      for (const perPrimary of [this.#oversized, this.#notified, this.#notifyHandledMs]) perPrimary.clear();
      this.refresh();
      const isRetryable = this.#loadRetry !== undefined && this.#options.copyFolder === this.#saver.folder;
      if (isRetryable && this.#at === "empty" && !this.#isClosed) await this.#loadCopy();
      while (this.#options.copyFolder !== this.#saver.folder) {
        this.#loadRetry = undefined;
        if (this.#at === "empty") await this.#loadCopy();
        else await this.#saver.moveTo(this.#options.copyFolder, { isCurrent: this.#at === "current" });
      }
    }
  }

  async #refreshUntilStopped(): Promise<void> {
    const { clock } = this.#runtime;
    const { signal } = this.#stop;
    while (!signal.aborted) {
      const notifiers = await this.#waitForRefresh();
      if (signal.aborted) return;
      for (const primary of notifiers) this.#notified.delete(primary);
      const now = clock.monotonicMs();
      for (const primary of notifiers) this.#notifyHandledMs.set(primary, now);
      // The refresh sets the next time, unless `refresh` is called meanwhile.
      this.#dueMs = Infinity;
      try {
        await this.#check([
          ...notifiers,
          ...this.#options.primaries.filter((primary) => !notifiers.includes(primary)),
        ]);
        // The primaries come first, because a transfer would have to fit beside the saved copy.
        if (this.#at === "empty" && now >= (this.#loadRetry?.retryAtMs ?? Infinity)) await this.#loadCopy();
        await this.#compactor.compactIfSparse(clock, this.#memory);
        this.#warnIfOverShare();
      } catch (error) {
        if (signal.aborted) return;
        // #check should not throw, but a bug there must not stop future refreshes.
        this.#log.error("unexpected error while refreshing a secondary zone", { error });
        this.#fail(String(error));
      }
      await this.#saver.storeIfDue();
    }
  }

  /** A zone's share shrinks as other zones grow. Without this warning, nothing would show that until a restart refuses the zone. */
  #warnIfOverShare(): void {
    const bytes = this.#compactor.compactedBytes;
    const problem = this.#at === "current" ? this.#memory?.loadProblem(bytes) : undefined;
    if (problem !== undefined && !this.#isOverShare)
      this.#log.warn("a restart may refuse this secondary zone, because other zones have grown", { problem });
    this.#isOverShare = problem !== undefined;
  }

  /** Whether the primaries' serials and incremental transfers apply to the local records. */
  get #isComparable(): boolean {
    return this.#at === "current" && !this.#isFromOtherPrimaries;
  }

  /** Waits until a refresh is due. Returns the primaries that sent NOTIFY, which are tried first. */
  async #waitForRefresh(): Promise<readonly Primary[]> {
    const { clock } = this.#runtime;
    const { signal } = this.#stop;
    for (;;) {
      const now = clock.monotonicMs();
      const notBefore = (primary: Primary): number =>
        (this.#notifyHandledMs.get(primary) ?? -Infinity) + notifyIntervalMs;
      const notifiers = [...this.#notified].filter((primary) => notBefore(primary) <= now);
      if (signal.aborted || notifiers.length > 0 || this.#dueMs <= now) return notifiers;
      const waitUntil = Math.min(this.#dueMs, this.#saver.dueMs, ...[...this.#notified].map(notBefore));
      await new Promise<void>((resolve) => {
        const cancel = clock.after(waitUntil - now, resolve);
        this.#wake = () => {
          cancel();
          resolve();
        };
      });
      this.#wake = undefined;
      await this.#saver.storeIfDue();
    }
  }

  /** Tries the primaries in order until one confirms the local serial or supplies a newer version. */
  async #check(primaries: readonly Primary[]): Promise<void> {
    this.#checks++;
    // Not in the expire timer, because a refresh in progress may still confirm the records.
    if (this.#at === "expired" && this.#hasRecords) await this.#releaseRecords();
    const problems: string[] = [];
    for (const primary of primaries) {
      const result = await this.#checkSerial(primary);
      if (result === "same") return this.#succeed();
      const problem = result === "newer" ? await this.#transferIfDue(primary) : result.problem;
      if (problem === undefined) return this.#succeed();
      problems.push(`${formatEndpoint(primary)}: ${problem}`);
    }
    this.#fail(problems.join("; "));
  }

  async #checkSerial(primary: Primary): Promise<CheckResult> {
    if (!this.#isComparable) return "newer";
    const verdict = await this.#options.client.query({
      name: this.zone.origin,
      type: "SOA",
      servers: [primary],
      deadlineMs: serialDeadlineMs,
      key: primary.key,
      transport: primary.tls === undefined ? "udp" : "tls",
      tls: primary.tls,
      signal: this.#stop.signal,
    });
    if (verdict.state === "unreachable") return { problem: verdict.reason };
    if (verdict.state === "refused") return { problem: `the SOA query returned ${verdict.rcode}` };
    const soa = verdict.records.find(
      (record) => record.type === "SOA" && foldNameText(record.name) === this.zone.origin,
    );
    if (soa === undefined || !verdict.authoritative)
      return { problem: "the primary is not authoritative for the zone" };
    const serial = Number(soa.data.split(" ")[2]);
    if (serial === this.zone.serial) return "same";
    return isNewerSerial(serial, this.zone.serial)
      ? "newer"
      : { problem: `the primary's serial ${serial} is older than the local serial ${this.zone.serial}` };
  }

  /** Transfers the zone, unless it was too large a short time ago. Returns an error message on failure. */
  async #transferIfDue(primary: Primary): Promise<string | undefined> {
    const { clock } = this.#runtime;
    const before = this.#oversized.get(primary);
    if (before !== undefined && clock.monotonicMs() < before.retryAtMs) return before.problem;
    const failure = await this.#transfer(primary).finally(() => this.#memory?.release());
    if (failure?.isTooLarge !== true) {
      this.#oversized.delete(primary);
      return failure?.reason;
    }
    const problem = failure.reason;
    this.#oversized.set(primary, { problem, ...this.#nextRetry(before) });
    if (before === undefined)
      this.#log.error("refused a zone transfer that is too large", {
        primary: formatEndpoint(primary),
        problem,
      });
    return problem;
  }

  #nextRetry(before: Retry | undefined): Retry {
    const { clock, random } = this.#runtime;
    const attempts = before?.attempts ?? 0;
    const retryMs = jittered(Math.min(oversizedRetryMaxMs, oversizedRetryMs * 2 ** attempts), random);
    return { attempts: attempts + 1, retryAtMs: clock.monotonicMs() + retryMs };
  }

  /** Fetches and applies a transfer. Returns `undefined` on success. */
  async #transfer(
    primary: Primary,
  ): Promise<{ readonly reason: string; readonly isTooLarge?: true } | undefined> {
    const { signal } = this.#stop;
    const origin = this.zone.origin;
    const haveSerial = this.#isComparable ? this.zone.serial : undefined;
    for (let serial = haveSerial; ; serial = undefined) {
      let loader: RecordLoader | undefined;
      let deltaBytes = 0;
      const outcome = await this.#options.transfers.fetchRecords({
        zone: origin,
        primary,
        haveSerial: serial,
        signal,
        startWhole: () => (loader = this.#startLoader()).take,
        startMeter: () => {
          [loader, deltaBytes] = [undefined, 0];
          return (records) => {
            if (loader === undefined) for (const record of records) deltaBytes += peakBytes(record);
            this.#holdTransfer(loader?.usedBytes ?? deltaBytes);
          };
        },
      });
      switch (outcome.kind) {
        case "refused":
          return { reason: `the transfer request returned ${outcome.rcode}` };
        case "unreachable":
        case "broken":
          return outcome;
        case "current":
          return undefined;
        case "whole":
        case "deltas":
          break;
      }
      try {
        if (outcome.kind === "deltas") {
          await this.#runInSlices(
            this.#admitDeltas(outcome.deltas, deltaBytes),
            applyDeltas(this.zone, outcome.soa, outcome.deltas),
          );
        } else if (loader !== undefined) await this.#adopt(loader);
      } catch (error) {
        if (!(error instanceof DnsError)) throw error;
        // The IXFR does not apply to the local zone, or does not fit. Fall back to AXFR.
        if (outcome.kind === "deltas") continue;
        return { reason: error.message };
      }
      this.#transfers++;
      this.#saver.mark("content");
      if (outcome.foreignRecords > 0)
        this.#log.warn("ignored out-of-zone records from a primary", { records: outcome.foreignRecords });
      return undefined;
    }
  }

  /** @throws DnsError `TooLarge`, which also names the served version, because the new one may fit without it */
  #holdTransfer(bytes: number): void {
    try {
      this.#memory?.hold(bytes);
    } catch (error) {
      const { usedOctets } = this.zone.tree;
      if (!(error instanceof DnsError) || usedOctets < 2 ** 20) throw error;
      throw new DnsError(
        "TooLarge",
        `${error.message}. A transfer must fit beside the served version, which takes ${mebibytes(usedOctets)} MiB, including ${mebibytes(this.#compactor.reclaimableBytes)} MiB freed by earlier changes. To free the served version, delete the zone's files in copyFolder and restart`,
      );
    }
  }

  #startLoader(): RecordLoader {
    const { origin, seed } = this.zone.tree;
    return new RecordLoader({ origin, hashSeed: seed });
  }

  async #adopt(loader: RecordLoader): Promise<void> {
    // A difference from released or unrelated records would be a wrong IXFR for downstream secondaries.
    const swap = this.#at === "expired" || this.#isFromOtherPrimaries;
    const loaded = loader.end();
    this.#compactor.builtFreeBytes = loaded.tree.freeOctets;
    await this.zone.adopt(loaded, new WorkSlices(this.#runtime.clock), { swap });
    this.#hasRecords = true;
  }

  /** Makes room for the full transfer that an expired zone needs. The SOA stays, for its serial and retry time. */
  async #releaseRecords(): Promise<void> {
    const { origin, soa, tree } = this.zone;
    this.#hasRecords = false;
    // A pending write would save the empty zone under the real serial.
    this.#saver.cancel();
    this.#oversized.clear();
    await this.zone.adopt(emptyZone(origin, soa, tree.seed), new WorkSlices(this.#runtime.clock), {
      swap: true,
    });
    this.#memory?.release();
  }

  /** @throws DnsError `TooLarge` if applying the deltas, or the resulting zone, would take too much memory */
  *#admitDeltas(deltas: readonly ZoneDelta[], deltaBytes: number): Steps<void> {
    const memory = this.#memory;
    if (memory === undefined) return;
    const { tree } = this.zone;
    const { added, removed } = storedBytes(tree.origin, deltas);
    if (added > removed) memory.checkGrowth(added);
    let bytes = deltaBytes + added;
    for (const more of reopenedBytes(tree, deltas)) {
      memory.hold((bytes += more));
      yield;
    }
  }

  /** Runs the jobs in order. Abandons them if the zone is closed or reconfigured, or changes so that their work is stale. */
  async #runInSlices(...jobs: Steps<void>[]): Promise<void> {
    const slices = new WorkSlices(this.#runtime.clock);
    const { tree } = this.zone;
    const { generation } = tree;
    for (const job of jobs)
      while (job.next().done !== true) {
        const pause = slices.pause();
        if (pause === undefined) continue;
        await pause;
        this.#stop.signal.throwIfAborted();
        if (this.zone.tree !== tree || tree.generation !== generation)
          throw new DnsError("BadTransfer", "the zone changed while an IXFR was being prepared");
      }
  }

  #succeed(): void {
    const { clock, random } = this.#runtime;
    if (this.#at !== "current") this.#log.info("secondary zone is up to date", { serial: this.zone.serial });
    this.#at = "current";
    this.#isFromOtherPrimaries = false;
    this.#saver.checkedAtMs = clock.now();
    this.zone.setReady();
    this.#problem = undefined;
    this.#oversized.clear();
    this.#failures = 0;
    this.#saver.mark("time");
    const { refreshMs, expireMs } = refreshTimes(this.zone.soa, this.#options.bounds);
    this.#dueMs = Math.min(this.#dueMs, clock.monotonicMs() + jittered(refreshMs, random));
    this.#expireAfter(expireMs);
  }

  #fail(problem: string): void {
    const { clock, random } = this.#runtime;
    if (this.#problem === undefined) this.#log.warn("failed to refresh a secondary zone", { problem });
    this.#problem = problem;
    const retryMs =
      this.#at === "empty"
        ? Math.min(firstRetryMaxMs, firstRetryMs * 2 ** Math.min(this.#failures, 10))
        : refreshTimes(this.zone.soa, this.#options.bounds).retryMs;
    this.#failures++;
    this.#dueMs = Math.min(this.#dueMs, clock.monotonicMs() + jittered(retryMs, random));
  }

  #expireAfter(ms: number): void {
    this.#cancelExpire?.();
    this.#cancelExpire = this.#runtime.clock.after(ms, () => {
      this.#at = "expired";
      this.zone.setReady(false);
      this.#log.warn("secondary zone has expired", { serial: this.zone.serial, problem: this.#problem });
    });
  }

  async #loadCopy(): Promise<void> {
    this.#saver.useFolder(this.#options.copyFolder);
    const before = this.#loadRetry;
    this.#loadRetry = undefined;
    if (this.#saver.folder === undefined) return;
    try {
      const loader = this.#startLoader();
      const checkedAtMs = await this.#saver.read(loader.take, () => this.#memory?.hold(loader.usedBytes));
      if (checkedAtMs === undefined) return;
      await this.#adopt(loader);
      this.#saver.checkedAtMs = checkedAtMs;
      const { expireMs } = refreshTimes(this.zone.soa, this.#options.bounds);
      // If the clock was set back, treat the copy as just refreshed.
      const leftMs = expireMs - Math.max(0, this.#runtime.clock.now() - checkedAtMs);
      this.#at = leftMs > 0 ? "current" : "expired";
      this.#log.info("loaded the secondary zone from disk", {
        serial: this.zone.serial,
        expired: leftMs <= 0,
      });
      if (leftMs > 0) {
        this.zone.setReady();
        this.#expireAfter(leftMs);
      }
    } catch (error) {
      this.#loadRetry = this.#nextRetry(before);
      if (before === undefined)
        this.#log.warn("failed to load the secondary zone from disk", { error: (error as Error).message });
    } finally {
      this.#memory?.release();
    }
  }
}

function checkPrimaries({ origin, primaries }: Pick<SecondaryZoneOptions, "origin" | "primaries">): void {
  if (primaries.length === 0)
    throw new DnsError("BadZone", `secondary zone ${origin} has no primary; add at least one`);
}

/** A zone without records. It is never served, because it is not ready. */
function emptyZone(origin: string, soa: ZoneSoa, hashSeed: number | undefined): Zone {
  const tree = new ZoneTree(nameFromText(origin), hashSeed);
  return new Zone({ origin, soa, nameServers: ["."], nameServerTtl: 0, ready: false }, tree);
}
