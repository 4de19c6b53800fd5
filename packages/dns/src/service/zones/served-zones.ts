import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { messageOf, type Runtime } from "@meridian/runtime";
import { DnsError, dnsErrorText } from "../../dns-error.ts";
import {
  isNewerSerial,
  nextSerial,
  SecondaryZone,
  UpdateServer,
  WorkSlices,
  ZoneKeys,
  type AnswerSigner,
  type Authority,
  type DnsClient,
  type RecordSet,
  type SigningKeys,
  type TransferMemory,
  type TransferServer,
  type Zone,
  type ZoneFileOptions,
  type ZoneNotifier,
  type ZoneSigning,
  type ZoneTransferClient,
} from "../../index.ts";
import type { DnsSettings, FileZoneSettings } from "../config/dns-settings.ts";
import { readSigningKeys, type DnsCredentials } from "../read-credentials.ts";
import { diskPath } from "./disk-path.ts";
import { PersistedSerial } from "./persisted-serial.ts";
import {
  originOf,
  prepareSecondary,
  serversOf,
  transferPolicyOf,
  updateRulesOf,
  type PreparedFileZone,
  type PreparedSecondary,
  type PreparedZone,
} from "./prepared-zones.ts";
import { readZoneFile, stampOf } from "./read-zone-file.ts";
import type { ZoneLimits } from "./zone-memory.ts";

export interface ServedZonesOptions {
  readonly authority: Authority;
  readonly updates: UpdateServer;
  readonly transfers: TransferServer;
  readonly client: DnsClient;
  readonly notifier: ZoneNotifier;
  readonly transferClient: ZoneTransferClient;
  readonly limits: ZoneLimits;
  readonly answers: AnswerSigner;
  /** Whether UDP workers will be started for the zones that are being prepared. */
  readonly startsWorkers: () => boolean;
  /** Passes a zone's signing state to the worker threads; `undefined` if the zone is no longer signed. */
  readonly onSigning: (zone: Zone, signing: ZoneSigning | undefined) => void;
}

const afterJournals = "with the update journals, ";

interface ServedZone {
  prepared: PreparedZone;
  readonly zone: Zone;
  readonly secondary?: SecondaryZone;
  keys?: { readonly zoneKeys: ZoneKeys; readonly keys: SigningKeys } | undefined;
  persistedSerial?: { readonly folder: string; readonly serial: PersistedSerial } | undefined;
  notifySubscription?: Disposable | undefined;
}

/** The served zones with their signing, journals, transfers and NOTIFY. Reloads replace them without downtime. */
export class ServedZones implements AsyncDisposable {
  readonly #runtime: Runtime;
  readonly #options: ServedZonesOptions;
  readonly #served = new Map<string, ServedZone>();
  /** The memory of the zones that the last `prepare` read. */
  #readBytes = 0;

  constructor(runtime: Runtime, options: ServedZonesOptions) {
    this.#runtime = runtime;
    this.#options = options;
    options.authority.onNotify = (notify) =>
      this.#served.get(notify.zone)?.secondary?.takeNotify(notify) === true ? undefined : "refuse";
  }

  /** The memory of the secondary zones. */
  get memory(): TransferMemory {
    return this.#options.limits.secondary;
  }

  get secondaries(): readonly SecondaryZone[] {
    return [...this.#served.values()].flatMap(({ secondary }) => secondary ?? []);
  }

  /** The memory of the primary zones without dynamic updates. */
  get staticZoneBytes(): number {
    let bytes = 0;
    for (const { prepared } of this.#served.values())
      if ("zone" in prepared && prepared.settings.updates === undefined)
        bytes += prepared.zone.tree.usedOctets;
    return bytes;
  }

  /**
   * Loads and validates the zones, except their journals, without changing what is served. If this adds to `problems`,
   * the result must not be applied.
   *
   * @throws the signal's reason
   */
  async prepare(
    settings: DnsSettings,
    {
      credentials,
      signal,
    }: { readonly credentials: DnsCredentials; readonly signal: AbortSignal | undefined },
    problems: string[],
  ): Promise<readonly PreparedZone[]> {
    const prepared = new Map<string, PreparedZone>();
    let readBytes = (this.#readBytes = 0);
    const checkMemory = (zoneBytes: number, nextBytes: number): void => {
      // It is called throughout a large file, so it also ends the read.
      signal?.throwIfAborted();
      this.#readBytes = readBytes + zoneBytes + nextBytes;
      this.#options.limits.checkLoad(readBytes + zoneBytes, nextBytes);
    };
    for (const each of settings.zones) {
      let zone: PreparedZone | undefined;
      if (each.kind !== "file") zone = prepareSecondary(each, credentials, problems);
      else {
        try {
          zone = await this.#prepareFileZone(each, { credentials, checkMemory }, problems);
        } catch (error) {
          const restart =
            this.#served.size === 0
              ? ""
              : ". A reload needs room for the old and the new version of each changed zone, so a restart may also help";
          const others =
            prepared.size < 2 ? "" : `. ${prepared.size} zones that were read earlier also use this memory`;
          problems.push(`${each.file.path}: ${dnsErrorText(error)}${others}${restart}`);
          // The memory is exhausted, so the remaining files would fail too.
          return [];
        }
      }
      signal?.throwIfAborted();
      if (zone === undefined) continue;
      if ("zone" in zone && zone.isNew) readBytes += zone.zone.tree.usedOctets;
      const origin = originOf(zone);
      if (prepared.has(origin)) problems.push(`${each.at}: zone ${origin} is defined twice; keep one`);
      else prepared.set(origin, zone);
    }
    const zones = [...prepared.values()];
    try {
      transferPolicyOf(zones);
    } catch (error) {
      problems.push(messageOf(error));
    }
    this.#checkRoom(zones, problems);
    return zones;
  }

  /**
   * Replays the update journals onto the newly read zones. This is the last step before `apply`.
   *
   * @throws the signal's reason
   */
  async openJournals(
    prepared: readonly PreparedZone[],
    problems: string[],
    signal?: AbortSignal,
  ): Promise<void> {
    const { updates } = this.#options;
    const opened: string[] = [];
    for (const { zone, settings, journal, at } of journalsOf(prepared)) {
      try {
        await updates.add({ zone, journal: diskPath(journal), rules: updateRulesOf(settings) }, signal);
        opened.push(zone.origin);
      } catch (error) {
        signal?.throwIfAborted();
        problems.push(`${at}: ${messageOf(error).replaceAll(diskPath(journal), () => journal)}`);
        // The memory is exhausted, so the remaining journals would fail too.
        if (error instanceof DnsError && error.code === "TooLarge") break;
      }
    }
    if (opened.length > 0) this.#checkRoom(prepared, problems, afterJournals);
    if (problems.length > 0) for (const origin of opened) await updates.remove(origin);
  }

  /**
   * Replays the journals onto zones that will not be served, without modifying the files.
   *
   * @returns one line per journal with a torn tail, which the next start would truncate
   */
  async checkJournals(prepared: readonly PreparedZone[], problems: string[]): Promise<readonly string[]> {
    const torn: string[] = [];
    const { checkMemory } = this.#options.limits;
    for (const { zone, journal, at } of journalsOf(prepared)) {
      const path = diskPath(journal);
      try {
        const { wholeOctets, tornOctets } = await UpdateServer.checkJournal(this.#runtime, {
          zone,
          path,
          checkMemory,
        });
        if (tornOctets > 0)
          torn.push(
            `${at}: journal ${journal} ends with an incomplete update (${tornOctets} bytes at offset ${wholeOctets}), which is truncated at the next start`,
          );
      } catch (error) {
        problems.push(`${at}: ${messageOf(error).replaceAll(path, () => journal)}`);
      }
    }
    if (journalsOf(prepared).next().done !== true) this.#checkRoom(prepared, problems, afterJournals);
    return torn;
  }

  /** Serves these zones, and removes all others. */
  async apply(prepared: readonly PreparedZone[]): Promise<void> {
    const { authority, transfers } = this.#options;
    const running = this.secondaries;
    transfers.setPolicy(transferPolicyOf(prepared));
    for (const each of prepared) {
      if ("zone" in each) await this.#applyFileZone(each);
      else await this.#applySecondary(each);
    }
    const kept = new Set(prepared.map(originOf));
    for (const [origin, served] of [...this.#served]) {
      if (kept.has(origin)) continue;
      authority.removeZone(origin);
      this.#served.delete(origin);
      await this.#release(served);
    }
    // Last, so that a zone that did not fit gets the memory of the zones that were removed.
    for (const secondary of running) secondary.refresh();
  }

  /** Call this after a reload, which discards either the zones that it read or their previous versions. */
  collectGarbage(): void {
    this.#options.limits.discard(this.#readBytes);
  }

  /** Stops refreshing, signing and sending NOTIFY. Updates in progress are completed. */
  async [Symbol.asyncDispose](): Promise<void> {
    this.#options.authority.onNotify = undefined;
    await this.#options.updates[Symbol.asyncDispose]();
    for (const { secondary, notifySubscription, keys, persistedSerial } of this.#served.values()) {
      notifySubscription?.[Symbol.dispose]();
      await persistedSerial?.serial[Symbol.asyncDispose]();
      keys?.zoneKeys[Symbol.dispose]();
      await secondary?.[Symbol.asyncDispose]();
    }
  }

  /** See `ZoneLimits.roomProblem`. */
  #checkRoom(prepared: readonly PreparedZone[], problems: string[], prefix = ""): void {
    if (problems.length > 0) return;
    const { limits, startsWorkers } = this.#options;
    const added = prepared.filter((zone) => "primaries" in zone && !this.#served.has(zone.origin));
    const problem = limits.roomProblem({
      secondaries: added.length,
      workerZones: startsWorkers() ? prepared.length : 0,
    });
    if (problem !== undefined) problems.push(prefix + problem);
  }

  /** @throws DnsError `TooLarge` */
  async #prepareFileZone(
    settings: FileZoneSettings,
    {
      credentials,
      checkMemory,
    }: { readonly credentials: DnsCredentials } & Pick<ZoneFileOptions, "checkMemory">,
    problems: string[],
  ): Promise<PreparedFileZone | undefined> {
    const present = await this.#reusable(settings);
    const { hashSeed } = this.#options.authority;
    const read =
      present ?? (await readZoneFile(this.#runtime, { ...settings, hashSeed, checkMemory }, problems));
    if (read === undefined) return undefined;
    const { zone, stamp } = read;
    const isNew = present === undefined;
    const conflict = zone.presigned ? presignedConflict(settings) : undefined;
    if (conflict !== undefined)
      problems.push(
        `${conflict.at}: ${zone.origin} is already signed, and ${conflict.what} would invalidate its signatures; use an unsigned zone file, or remove this setting`,
      );
    if (isNew && settings.updates !== undefined && this.#acceptsUpdates(zone.origin))
      problems.push(`${settings.updates.journal.at}: changing the journal of a zone requires a restart`);
    try {
      UpdateServer.checkRules(zone.origin, updateRulesOf(settings));
    } catch (error) {
      problems.push(`${settings.at}: updates: ${messageOf(error)}`);
    }
    const signing = settings.signing && (await readSigningKeys(zone.origin, settings.signing, problems));
    return { settings, zone, stamp, isNew, signing, notify: serversOf(settings.notify, credentials) };
  }

  /** Finds a served zone to reuse, because its file is unchanged or because it accepts dynamic updates. */
  async #reusable(
    settings: FileZoneSettings,
  ): Promise<{ readonly zone: Zone; readonly stamp: string } | undefined> {
    const { file, origin, updates } = settings;
    for (const { prepared } of this.#served.values()) {
      if (!("zone" in prepared)) continue;
      const { settings: before, zone, stamp } = prepared;
      if (before.updates?.journal.path !== updates?.journal.path) continue;
      const isSame =
        before.file.path === file.path &&
        before.origin === origin &&
        isDeepStrictEqual(setsOf(before), setsOf(settings)) &&
        (await stampOf(file.path)) === stamp;
      if (isSame) return { zone, stamp };
      if (updates === undefined) continue;
      this.#runtime.log.warn(
        "ignoring changes to a zone with dynamic updates: its file is read only at start-up, which fails if the serial does not match the journal; restore the file and use dynamic updates instead",
        { zone: zone.origin, path: file.path },
      );
      return { zone, stamp };
    }
    return undefined;
  }

  #acceptsUpdates(origin: string): boolean {
    const prepared = this.#served.get(origin)?.prepared;
    return prepared !== undefined && "zone" in prepared && prepared.settings.updates !== undefined;
  }

  async #applyFileZone(given: PreparedFileZone): Promise<void> {
    const before = this.#served.get(given.zone.origin);
    const isAdopted = before !== undefined && (await this.#adopt(before, given));
    const prepared = isAdopted ? { ...given, zone: before.zone } : given;
    const { zone, settings } = prepared;
    const served: ServedZone = before?.zone === zone ? before : { prepared, zone };
    await this.#persistSerial(served, settings.signing?.keys.path);
    this.#sign(served, { prepared, before });
    this.#options.updates.setRules(zone.origin, updateRulesOf(settings));
    this.#options.authority.setZone(zone);
    this.#served.set(zone.origin, served);
    this.#updateNotifyTargets(served, prepared);
    if (before === undefined || before === served) return;
    if ("zone" in before.prepared && before.prepared.settings.updates && settings.updates === undefined)
      await this.#options.updates.remove(zone.origin);
    await this.#release(before, { isReplaced: true });
  }

  /** Applies the new file's content to the served zone object, so that transfers stay incremental. */
  async #adopt(
    { prepared, zone }: ServedZone,
    { zone: read, isNew, settings }: PreparedFileZone,
  ): Promise<boolean> {
    const isPlain =
      "zone" in prepared && prepared.settings.updates === undefined && settings.updates === undefined;
    if (!isNew || !isPlain) return false;
    // Key changes also increment the serial, so the file's may be behind, and secondaries would miss the change.
    if (settings.signing !== undefined && !isNewerSerial(read.serial, zone.serial))
      read.setSoa({ serial: nextSerial(zone.serial) });
    await zone.adopt(read, new WorkSlices(this.#runtime.clock));
    return true;
  }

  /** Must run before signing increments the serial, and after the journal, which is based on the file's serial. */
  async #persistSerial(served: ServedZone, folder: string | undefined): Promise<void> {
    if (served.persistedSerial?.folder === folder) return;
    await served.persistedSerial?.serial[Symbol.asyncDispose]();
    served.persistedSerial = undefined;
    if (folder === undefined) return;
    const { zone } = served;
    const path = diskPath(join(folder, `${encodeURIComponent(zone.origin)}.serial`));
    served.persistedSerial = { folder, serial: await PersistedSerial.open(this.#runtime, { zone, path }) };
  }

  /** Must run before the zone is served, so that no answer from a signed zone lacks signatures. */
  #sign(
    served: ServedZone,
    { prepared, before }: { readonly prepared: PreparedFileZone; readonly before: ServedZone | undefined },
  ): void {
    const { answers, onSigning } = this.#options;
    const { clock, log } = this.#runtime;
    const { zone, signing, settings } = prepared;
    const old = "zone" in served.prepared ? served.prepared.settings.signing : undefined;
    const isUnchanged = served.keys !== undefined && isDeepStrictEqual(old, settings.signing);
    if (signing === undefined || !isUnchanged) {
      served.keys?.zoneKeys[Symbol.dispose]();
      served.keys = undefined;
    }
    if (signing === undefined) {
      if (before?.keys !== undefined) onSigning(zone, undefined);
      return;
    }
    if (served.keys === undefined) {
      const { keys: _folder, foreignKeys: _files, ...options } = settings.signing!;
      const context = { clock, log, answers, onSigning: (made: ZoneSigning) => onSigning(zone, made) };
      served.keys = { keys: signing, zoneKeys: new ZoneKeys(zone, { keys: signing, ...options }, context) };
    } else if (!isDeepStrictEqual(served.keys.keys, signing)) {
      served.keys.zoneKeys.set(signing);
      served.keys = { zoneKeys: served.keys.zoneKeys, keys: signing };
    }
  }

  async #applySecondary(prepared: PreparedSecondary): Promise<void> {
    const { origin, primaries, settings } = prepared;
    const before = this.#served.get(origin);
    const copyFolder = settings.copyFolder === undefined ? undefined : diskPath(settings.copyFolder);
    if (before?.secondary !== undefined && "primaries" in before.prepared) {
      const old = before.prepared;
      if (!isDeepStrictEqual([old.primaries, old.settings.copyFolder], [primaries, settings.copyFolder]))
        before.secondary.reconfigure({ primaries, copyFolder });
      this.#updateNotifyTargets(before, prepared);
      return;
    }
    if (before !== undefined) await this.#release(before);
    const { client, transferClient: transfers, authority } = this.#options;
    const secondary = await SecondaryZone.open(this.#runtime, {
      origin,
      primaries,
      client,
      transfers,
      memory: this.memory,
      hashSeed: authority.hashSeed,
      copyFolder,
    });
    const served: ServedZone = { prepared, zone: secondary.zone, secondary };
    authority.setZone(secondary.zone);
    this.#served.set(origin, served);
    this.#updateNotifyTargets(served, prepared);
  }

  /** Sends NOTIFY to the zone's targets whenever it changes. */
  #updateNotifyTargets(served: ServedZone, prepared: PreparedZone): void {
    const isUnchanged =
      served.notifySubscription !== undefined && isDeepStrictEqual(served.prepared.notify, prepared.notify);
    served.prepared = prepared;
    if (isUnchanged) return;
    served.notifySubscription?.[Symbol.dispose]();
    served.notifySubscription =
      prepared.notify.length === 0 ? undefined : this.#options.notifier.follow(served.zone, prepared.notify);
  }

  /** Releases the resources of a zone that was removed or replaced. */
  async #release(served: ServedZone, { isReplaced = false } = {}): Promise<void> {
    const { updates, onSigning } = this.#options;
    served.notifySubscription?.[Symbol.dispose]();
    if (served.keys !== undefined && !isReplaced) onSigning(served.zone, undefined);
    // Removing the keys increments the serial, which need not be persisted for a zone that is no longer served.
    await served.persistedSerial?.serial[Symbol.asyncDispose]();
    served.keys?.zoneKeys[Symbol.dispose]();
    await served.secondary?.[Symbol.asyncDispose]();
    if (!isReplaced) await updates.remove(served.zone.origin);
  }
}

function* journalsOf(prepared: readonly PreparedZone[]): Generator<{
  readonly zone: Zone;
  readonly settings: FileZoneSettings;
  readonly journal: string;
  /** The location of the setting, for messages. */
  readonly at: string;
}> {
  for (const each of prepared) {
    if (!("zone" in each) || !each.isNew || each.settings.updates === undefined) continue;
    const { path: journal, at } = each.settings.updates.journal;
    yield { zone: each.zone, settings: each.settings, journal, at };
  }
}

function setsOf({ choices }: FileZoneSettings): readonly RecordSet[] {
  return choices.map(({ set }) => set);
}

/** The first setting that would invalidate the signatures of a presigned zone, and its location. */
function presignedConflict({
  signing,
  updates,
  choices,
}: FileZoneSettings): { readonly at: string; readonly what: string } | undefined {
  if (signing !== undefined) return { at: signing.keys.at, what: "signing it again" };
  if (updates !== undefined) return { at: updates.journal.at, what: "dynamic updates" };
  const [choice] = choices;
  return choice && { at: choice.at, what: "choices" };
}
