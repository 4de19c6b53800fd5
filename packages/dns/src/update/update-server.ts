import type { Runtime } from "@meridian/runtime";
import { DnsError, dnsErrorText } from "../dns-error.ts";
import { rcode } from "../message/header.ts";
import { foldName, nameToText } from "../name/name.ts";
import type { RequestHandler, RequestSignature, VerifiedRequest } from "../server/dns-request.ts";
import { composeEmptyAnswer, readRequestHead } from "../server/request-head.ts";
import { mebibytes, type TransferMemory, type ZoneMemory } from "../transfer/transfer-memory.ts";
import { ZoneCompactor } from "../transfer/zone-compactor.ts";
import { isNewerSerial, nextSerial } from "../zone/serial.ts";
import { WorkSlices } from "../zone/work-slices.ts";
import type { PreparedChanges, Zone } from "../zone/zone.ts";
import { applyUpdates } from "./apply-updates.ts";
import { checkPrerequisites } from "./prerequisites.ts";
import { prescan } from "./prescan.ts";
import { replayJournal, type ReplayOptions } from "./journal-replay.ts";
import { outcomeOf, ReplayCache, ReplayMemory, type UpdateOutcome } from "./replay-cache.ts";
import { UpdateJournal, workBytesPerByte } from "./update-journal.ts";
import { readUpdate, readUpdateZone } from "./update-message.ts";
import { UpdatePolicy, type UpdateRule } from "./update-policy.ts";
import { UpdateWork, type WorkLimits } from "./update-work.ts";
import { ZoneDraft, type ZoneChange } from "./zone-draft.ts";
import { checkGrowth } from "./zone-growth.ts";

/** A zone that accepts dynamic updates. Nothing else may modify it after it is added to the server. */
export interface UpdatableZone {
  /** The zone as loaded from its file. */
  readonly zone: Zone;
  /** Path of the zone's update journal on the runtime's disk. Each zone needs its own. */
  readonly journal: string;
  readonly rules: readonly UpdateRule[];
}

/** Options for {@link UpdateServer}. */
export interface UpdateServerOptions {
  readonly zones: readonly UpdatableZone[];
  /** Distinguishes served zones without updates (REFUSED) from unknown zones (NOTAUTH). `Authority` implements this. */
  readonly authority: { zone(origin: string): unknown };
  /**
   * Limits the zones, their compaction and their replay caches, and sets the size of the update queues. An update that
   * would grow a zone beyond it is REFUSED. One that exceeds it only temporarily gets SERVFAIL. Journals are replayed in
   * full. Default: no limit.
   */
  readonly memory?: TransferMemory | undefined;
  /**
   * Called before an update that touches many records allocates `nextBytes`. If it throws DnsError `TooLarge`, the update
   * is REFUSED. Also called while a journal is replayed, which then fails. Default: an update's temporary memory counts
   * against `memory`, and replay is not limited.
   */
  readonly checkMemory?: ((nextBytes: number) => void) | undefined;
}

/** Cumulative counters of dynamic updates. */
export interface UpdateCounters {
  /** Updates that changed a zone and were journaled. */
  applied: number;
  /** Updates that got NOERROR without changing anything. */
  unchanged: number;
  /** Updates that got any other response code. */
  refused: number;
}

interface Target {
  readonly zone: Zone;
  readonly journal: UpdateJournal;
  readonly seen: ReplayCache;
  readonly memory: ZoneMemory | undefined;
  readonly compactor: ZoneCompactor;
  policy: UpdatePolicy;
  /** The tail of the queue that serializes this zone's updates. */
  last: Promise<unknown>;
  waiting: number;
}

interface PreparedChange extends ZoneChange {
  readonly prepared: PreparedChanges;
}

interface SignedUpdate {
  /** Parsed only when its turn comes, because the records take many times its size. */
  readonly message: Uint8Array;
  readonly key: string;
  readonly signature: RequestSignature | undefined;
  readonly signal: AbortSignal;
  readonly onRefused: NonNullable<VerifiedRequest["onRefused"]>;
}

const waitingMax = 1_000;
/** The queues of all zones may take this part of the zones' memory limit, which a single zone leaves free. */
const waitingShare = 1 / 8;
const waitingBytesMin = 4 * 2 ** 20;
/** The memory of a queued request besides its message. */
const requestBytes = 3 * 1024;
/** Updates to different zones are processed concurrently until they take this much memory. */
const workBytesMax = 4 * 2 ** 20;
/** A larger NS RRset might not fit in a response. */
const nameServersMax = 200;

/**
 * Accepts dynamic updates (RFC 2136) that are signed with TSIG and allowed by a rule for their key. Each is atomic and
 * increments the serial once. NOERROR means that the change is on disk and being served; it is never served before it
 * is on disk.
 *
 * The zone file is never written. The journal is replayed over it when the server opens, in slices and with progress in
 * the log. An incomplete last record, which was never acknowledged, is truncated. Corruption before the end, or a zone
 * file with another serial, is a `BadJournal` error.
 */
export class UpdateServer implements AsyncDisposable {
  readonly counters: UpdateCounters = { applied: 0, unchanged: 0, refused: 0 };
  /** The UPDATE handler to pass to `createRequestPipeline`. */
  readonly handle: RequestHandler;
  readonly #runtime: Runtime;
  readonly #authority: UpdateServerOptions["authority"];
  readonly #memory: TransferMemory | undefined;
  readonly #checkMemory: WorkLimits["checkMemory"];
  readonly #replayMemory: ReplayMemory;
  readonly #targets = new Map<string, Target>();
  #waitingBytes = 0;
  #workBytes = 0;
  /** The number of zones that are being compacted. */
  #compactions = 0;
  /** Set while an update that exceeds `workBytesMax` is written. The others wait for it. */
  #busy: Promise<unknown> | undefined;

  private constructor(runtime: Runtime, { authority, memory, checkMemory }: UpdateServerOptions) {
    this.#runtime = runtime;
    this.#authority = authority;
    this.#memory = memory;
    this.#checkMemory = checkMemory;
    this.#replayMemory = new ReplayMemory(runtime.clock, memory);
    this.handle = (request) => this.#answer(request);
  }

  /**
   * Opens the journals and replays them into their zones.
   *
   * @throws DnsError `BadJournal` if a journal is unusable, or `BadName` or `BadRecord` if a rule is invalid
   */
  static async open(runtime: Runtime, options: UpdateServerOptions): Promise<UpdateServer> {
    const server = new UpdateServer(runtime, options);
    try {
      for (const zone of options.zones) await server.add(zone);
    } catch (error) {
      await server[Symbol.asyncDispose]();
      throw error;
    }
    return server;
  }

  /**
   * Replays a zone's journal, yielding to the event loop, and then accepts updates for the zone. Rejects with
   * `signal.reason` when aborted.
   *
   * @throws DnsError `BadJournal` if the journal is unusable, `BadName` or `BadRecord` if a rule is invalid,
   * `BadZone` if the zone is presigned, or `TooLarge` from `checkMemory`
   */
  async add({ zone, journal: path, rules }: UpdatableZone, signal?: AbortSignal): Promise<void> {
    if (zone.presigned)
      throw new DnsError(
        "BadZone",
        `zone ${zone.origin} is pre-signed, and updates would invalidate its signatures; send updates to the server that signs it`,
      );
    const policy = new UpdatePolicy(zone.origin, rules);
    const compactor = new ZoneCompactor(zone);
    const { journal, seen: known } = await UpdateJournal.open(this.#runtime, {
      path,
      zone,
      signal,
      checkMemory: this.#checkMemory,
    });
    const seen = new ReplayCache(this.#runtime.clock, known);
    this.#replayMemory.caches.add(seen);
    const memory = this.#memory?.open(() => zone.tree.usedOctets + journal.usedBytes);
    this.#targets.set(zone.origin, {
      zone,
      journal,
      seen,
      memory,
      compactor,
      policy,
      last: Promise.resolve(),
      waiting: 0,
    });
  }

  /**
   * Replays a journal into its zone like `add`, but writes nothing to disk. Rejects with `signal.reason` when aborted.
   *
   * @returns the size of the intact records, and of a torn final write that `add` would truncate
   *
   * @throws DnsError `BadJournal`
   */
  static async checkJournal(
    runtime: Pick<Runtime, "disk" | "clock" | "log">,
    reading: ReplayOptions,
  ): Promise<{ readonly wholeOctets: number; readonly tornOctets: number }> {
    return replayJournal(runtime, reading);
  }

  /**
   * Validates update rules.
   *
   * @throws DnsError `BadName` or `BadRecord` if a rule is invalid
   */
  static checkRules(origin: string, rules: readonly UpdateRule[]): void {
    new UpdatePolicy(origin, rules);
  }

  /**
   * Replaces a zone's rules, starting with the next update. Has no effect on a zone that was not added.
   *
   * @throws DnsError `BadName` or `BadRecord` if a rule is invalid. The previous rules then stay in effect.
   */
  setRules(origin: string, rules: readonly UpdateRule[]): void {
    const policy = new UpdatePolicy(origin, rules);
    const target = this.#targets.get(origin);
    if (target !== undefined) target.policy = policy;
  }

  /** Stops accepting updates for a zone and waits for those in progress. The journal file is kept. */
  async remove(origin: string): Promise<void> {
    const target = this.#targets.get(origin);
    this.#targets.delete(origin);
    if (target === undefined) return;
    await target.last;
    this.#replayMemory.caches.delete(target.seen);
    target.memory?.[Symbol.dispose]();
    await target.journal[Symbol.asyncDispose]();
  }

  /** Waits for updates in progress and closes the journals. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const origin of [...this.#targets.keys()]) await this.remove(origin);
    this.#replayMemory[Symbol.dispose]();
  }

  async *#answer(request: VerifiedRequest): AsyncGenerator<Uint8Array, void, undefined> {
    const code = await this.#decide(request);
    if (code !== rcode.noError) this.counters.refused++;
    yield composeEmptyAnswer(readRequestHead(request.message), { rcode: code });
  }

  #decide(request: VerifiedRequest): Promise<number> | number {
    const { message, key, signature, signal, onRefused = () => {} } = request;
    if (key === undefined) {
      onRefused("the update is not signed with TSIG");
      return rcode.refused;
    }
    const zone = readUpdateZone(message);
    if (typeof zone === "number") return zone;
    const origin = nameToText(foldName(zone));
    const target = this.#targets.get(origin);
    if (target === undefined) {
      onRefused("updates are not enabled for the zone");
      return this.#authority.zone(origin) === undefined ? rcode.notAuth : rcode.refused;
    }
    return this.#queue(target, { message, key, signature, signal, onRefused });
  }

  get #waitingBytesMax(): number {
    return Math.max(waitingBytesMin, (this.#memory?.limitBytes ?? Infinity) * waitingShare);
  }

  #queue(target: Target, signed: SignedUpdate): Promise<number> {
    let isQueued = false;
    const queue = async (): Promise<number> => {
      try {
        this.#replayMemory.checkGrowth(target.seen);
      } catch {
        signed.onRefused("too many recent updates are remembered for replay protection", {
          problem: `the zones and the results of unexpired updates fill the ${mebibytes(this.#memory!.limitBytes)} MiB for all primary zones; send fewer updates, or raise the memory limit`,
        });
        return rcode.servFail;
      }
      if (!target.policy.knows(signed.key)) {
        signed.onRefused("no update rule names this key");
        return rcode.refused;
      }
      if (target.waiting >= waitingMax) return rcode.servFail;
      // The pipeline also keeps the message with its signature.
      const bytes = requestBytes + 2 * signed.message.length;
      const neededBytes = this.#waitingBytes + bytes;
      if (neededBytes > waitingBytesMin && neededBytes > this.#waitingBytesMax) {
        signed.onRefused("too many updates are queued", {
          problem: `the queues of all zones are limited to ${mebibytes(this.#waitingBytesMax)} MiB; send fewer updates at once, or raise the memory limit`,
        });
        return rcode.servFail;
      }
      isQueued = true;
      target.waiting++;
      this.#waitingBytes += bytes;
      try {
        await target.last;
        return await this.#apply(target, signed);
      } finally {
        target.waiting--;
        this.#waitingBytes -= bytes;
      }
    };
    const { signature } = signed;
    const outcome = signature === undefined ? queue() : target.seen.once(signature, queue);
    // Compact after responding, so that the client does not wait and the replay cache includes this outcome.
    if (isQueued) {
      target.last = outcome.then(
        () => this.#compact(target),
        () => {},
      );
    }
    return outcome;
  }

  async #apply(target: Target, signed: SignedUpdate): Promise<number> {
    const { zone, journal } = target;
    const { signature, signal } = signed;
    while (this.#busy !== undefined) await this.#busy;
    signal.throwIfAborted();
    if (!zone.ready) return rcode.servFail;
    using work = new UpdateWork({ memory: this.#memory, checkMemory: this.#checkMemory });
    let change: PreparedChange | number;
    try {
      change = this.#draft(target, signed, work);
    } catch (error) {
      if (!(error instanceof DnsError && error.code === "TooLarge")) throw error;
      if (this.#compactions > 0) return failDuringCompaction(signed.onRefused);
      signed.onRefused("the update touches too many records", {
        problem:
          "the names in the update have more records than the free memory can hold; split the update, or raise the memory limit",
      });
      change = rcode.refused;
    }
    if (change === rcode.servFail) return change;
    if (typeof change === "number") {
      // Journal outcomes that depend on the zone's state, because a later replay of the update could succeed.
      const dependsOnZoneState = change !== rcode.formErr && change !== rcode.notZone;
      if (signature !== undefined && dependsOnZoneState) await journal.note(outcomeOf(signature, change));
      return change;
    }
    const committed = this.#commit(target, change, signature && outcomeOf(signature, rcode.noError));
    const workBytes = work.bytes + workBytesPerByte * signed.message.length;
    this.#workBytes += workBytes;
    if (this.#workBytes > workBytesMax)
      this.#busy = committed.catch(() => {}).then(() => (this.#busy = undefined));
    await committed.finally(() => (this.#workBytes -= workBytes));
    return rcode.noError;
  }

  async #commit(
    { zone, journal }: Target,
    change: PreparedChange,
    seen: UpdateOutcome | undefined,
  ): Promise<void> {
    let serial: number;
    do {
      serial = nextSerial(zone.serial, change.step.serial);
      await journal.append(change, { serial, seen });
      // A DNSSEC key change may have incremented the serial during the write. If so, journal a newer serial.
    } while (!isNewerSerial(serial, zone.serial));
    zone.replacePrepared(change.prepared, { ...change.step, serial });
    this.counters.applied++;
  }

  /** Returns the change to apply, or the response code if the update changes nothing. */
  #draft(
    { zone, policy, memory, compactor, journal }: Target,
    { message, key, onRefused }: SignedUpdate,
    work: UpdateWork,
  ): PreparedChange | number {
    const update = readUpdate(message);
    if (typeof update === "number") return update;
    const draft = new ZoneDraft(zone, work);
    const unmet =
      checkPrerequisites(update.prerequisites, { draft, zone: update.zone }) ||
      prescan(update.updates, update.zone);
    if (unmet !== rcode.noError) return unmet;
    if (!policy.allows(key, update.updates, draft)) {
      onRefused("the update rules do not allow this key to change these names or types");
      return rcode.refused;
    }
    applyUpdates(update.updates, draft);
    const change = draft.changes();
    if (change === undefined) {
      this.counters.unchanged++;
      return rcode.noError;
    }
    // One owner at a time, because decoded records take many times their stored size.
    const parts = [...change.owners].map((owner) => zone.prepare(new Map([owner])));
    const prepared = {
      contents: parts.flatMap(({ contents }) => contents),
      problems: parts.flatMap(({ problems }) => problems),
    };
    const [problem] = prepared.problems;
    if (problem !== undefined || (change.step.nameServers?.length ?? 0) > nameServersMax) {
      onRefused("the update would make the zone invalid", {
        ...(problem ?? { problem: "too many name servers" }),
      });
      return rcode.refused;
    }
    try {
      if (memory !== undefined) checkGrowth(prepared, { zone, memory, compactor });
    } catch (error) {
      if (this.#compactions > 0) return failDuringCompaction(onRefused);
      onRefused("the update would make the zone too large", { problem: dnsErrorText(error) });
      journal.reclaim();
      return rcode.refused;
    }
    return { ...change, prepared };
  }

  async #compactZone({ zone, memory, compactor }: Target): Promise<void> {
    if (!compactor.isSparse) return;
    this.#compactions++;
    try {
      await compactor.compactIfSparse(this.#runtime.clock, memory, { unlessPinned: true });
    } catch (error) {
      this.#runtime.log.warn("failed to compact the zone; retrying after the next update", {
        error,
        zone: zone.origin,
      });
    } finally {
      this.#compactions--;
    }
  }

  /** A failed compaction is only logged, because the updates are already durable. */
  async #compact(target: Target): Promise<void> {
    const { journal, zone, seen } = target;
    const { clock } = this.#runtime;
    await this.#compactZone(target);
    try {
      await journal.compactIfLarge({ slices: new WorkSlices(clock), seen: seen.known() });
    } catch (error) {
      this.#runtime.log.warn("failed to compact the update journal; retrying after the next update", {
        error,
        zone: zone.origin,
      });
    }
  }
}

/** The update may fit once the compaction ends. Unlike REFUSED, SERVFAIL is neither cached nor journaled. */
function failDuringCompaction(onRefused: SignedUpdate["onRefused"]): number {
  onRefused("the update does not fit in memory while another zone is compacted");
  return rcode.servFail;
}
