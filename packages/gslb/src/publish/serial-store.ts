import { EventEmitter } from "node:events";
import { absentIfNotFound, type KubeClient } from "@meridian/controller";
import { isNewerSerial, nextSerial } from "@meridian/dns";
import { configMapType, isAlreadyExists, isConflict, isNotFound, type ConfigMap } from "@meridian/kube";
import type { Clock } from "@meridian/runtime";
import * as v from "valibot";
import { canonicalName } from "../names/dns-name.ts";
import { objectOf, parseJson } from "../resources/stored-json.ts";

/** A view's serial and the digest of its content. Equal serials mean equal content. */
export interface StoredSerial {
  readonly serial: number;
  readonly digest: string;
}

const serialSchema = objectOf<StoredSerial>({ serial: v.pipe(v.number(), v.integer()), digest: v.string() });

export type ClaimedSerial =
  | (StoredSerial & { readonly kind: "claimed" })
  /** Another replica has stored newer content than this replica has. */
  | { readonly kind: "behind" }
  /** `captureContent` returned `undefined`. */
  | { readonly kind: "cancelled" };

export interface SerialClaim {
  /**
   * Returns the digest of the latest content. It is called before each attempt to write, and the serial is for the last result.
   * Retrying with older content could overwrite another replica's newer one, and undo a failover at the peers.
   * `undefined` cancels the claim.
   */
  readonly captureContent: () => string | undefined;
  readonly last: StoredSerial | undefined;
  /** Wall-clock milliseconds. */
  readonly now: number;
  readonly signal: AbortSignal;
}

export const serialsName = "meridian-localtargets-serials";
/** Conflicts are normal while the content keeps changing, and a failed claim withdraws the view. */
const attemptsMax = 20;
/**
 * After a conflict, a replica must get the new version before it writes, so it mostly loses to one that writes without a pause. After this many
 * writes for one zone, a replica therefore pauses for twice as long as the last write took.
 */
const consecutiveWritesMax = 3;
const pauseMsMax = 400;

/**
 * Persists the serials of the `_localtargets.` zones in one ConfigMap, with one entry per zone. All replicas share
 * them. Writes use optimistic concurrency, so exactly one replica assigns the serial for new content and the others
 * adopt it.
 */
export class SerialStore extends EventEmitter<{ change: [] }> {
  readonly #clock: Clock;
  readonly #client: Pick<KubeClient, "get" | "create" | "update">;
  readonly #namespace: string;
  /** The last version seen, which saves a read before each write. */
  #known: ConfigMap | undefined;
  #watched: ConfigMap["data"];
  /** A watched version that is newer than `#known`. Writing on top of it saves a conflict and a read. */
  #successor: ConfigMap | undefined;
  readonly #newest = new Map<string, number>();
  #queue: Promise<unknown> = Promise.resolve();
  /** The writes since the last pause, by zone. */
  readonly #consecutiveWrites = new Map<string, number>();
  /** When a pause after the last write would end, in monotonic milliseconds. */
  #pauseEndMs = -Infinity;

  constructor(clock: Clock, client: Pick<KubeClient, "get" | "create" | "update">, namespace: string) {
    super();
    // One listener per zone.
    this.setMaxListeners(0);
    this.#clock = clock;
    this.#client = client;
    this.#namespace = namespace;
  }

  /** Takes the watched ConfigMap, which has the other replicas' claims. After a restart, it may come from the snapshot. */
  observe([object]: readonly ConfigMap[]): void {
    this.#watched = object?.data;
    if (this.#recordSerials(object)) this.#successor = object;
    this.emit("change");
  }

  /** The zone's newest serial that a watch or a write has returned. */
  newest(zone: string): number | undefined {
    return this.#newest.get(canonicalName(zone));
  }

  /** The zone's entry in the watched ConfigMap. */
  watched(zone: string): StoredSerial | undefined {
    return decode(this.#watched?.[canonicalName(zone)]);
  }

  /** Resolves when the serial is stored, and only then may it be published. Claims for all zones run one at a time. */
  claim(zone: string, claim: SerialClaim): Promise<ClaimedSerial> {
    const claimed = this.#queue.then(() => this.#claim(zone, claim));
    this.#queue = claimed.catch(() => {});
    return claimed;
  }

  /** Does not use `createOrUpdate`, which would capture the content again after the write. */
  async #claim(zone: string, claim: SerialClaim): Promise<ClaimedSerial> {
    const key = canonicalName(zone);
    const { signal } = claim;
    await this.#pauseIfNeeded(key, signal);
    let current = this.#takeSuccessor() ?? this.#known;
    this.#known = undefined;
    for (let attempt = 1; ; attempt++) {
      const stored = decode(current?.data?.[key]);
      const claimed = chooseSerial(stored, claim.captureContent(), claim);
      try {
        if (claimed.kind === "claimed" && !isStored(claimed, stored)) {
          const startMs = this.#clock.monotonicMs();
          current = await this.#write(current, { [key]: encode(claimed) }, signal);
          this.#countWrite(key, startMs);
        }
        this.#known = current;
        if (this.#recordSerials(current)) this.#successor = undefined;
        return claimed;
      } catch (error) {
        const isOvertaken =
          current === undefined ? isAlreadyExists(error) : isConflict(error) || isNotFound(error);
        if (!isOvertaken || attempt === attemptsMax) throw error;
      }
      const ref = { namespace: this.#namespace, name: serialsName };
      current =
        this.#takeSuccessor() ?? (await absentIfNotFound(this.#client.get(configMapType, ref, { signal })));
    }
  }

  /** It is used only once, because the watch may have stalled. */
  #takeSuccessor(): ConfigMap | undefined {
    const successor = this.#successor;
    this.#successor = undefined;
    return successor;
  }

  async #pauseIfNeeded(zone: string, signal: AbortSignal): Promise<void> {
    const pauseMs = this.#pauseEndMs - this.#clock.monotonicMs();
    if (pauseMs > 0 && (this.#consecutiveWrites.get(zone) ?? 0) < consecutiveWritesMax) return;
    this.#consecutiveWrites.clear();
    if (pauseMs > 0) await this.#clock.sleep(pauseMs, signal);
  }

  #countWrite(zone: string, startMs: number): void {
    const nowMs = this.#clock.monotonicMs();
    this.#consecutiveWrites.set(zone, (this.#consecutiveWrites.get(zone) ?? 0) + 1);
    this.#pauseEndMs = nowMs + Math.min(2 * (nowMs - startMs), pauseMsMax);
  }

  #write(
    current: ConfigMap | undefined,
    entry: Record<string, string>,
    signal: AbortSignal,
  ): Promise<ConfigMap> {
    if (current !== undefined)
      return this.#client.update(
        configMapType,
        { ...current, data: { ...current.data, ...entry } },
        { signal },
      );
    const labels = { "app.kubernetes.io/managed-by": "meridian" };
    const metadata = { namespace: this.#namespace, name: serialsName, labels };
    return this.#client.create(
      configMapType,
      { apiVersion: "v1", kind: "ConfigMap", metadata, data: entry },
      { signal },
    );
  }

  /** @returns whether a serial that was already known has increased */
  #recordSerials(object: ConfigMap | undefined): boolean {
    let hasIncreased = false;
    for (const [zone, text] of Object.entries(object?.data ?? {})) {
      const [serial, newest] = [decode(text)?.serial, this.#newest.get(zone)];
      if (serial === undefined || (newest !== undefined && !isNewerSerial(serial, newest))) continue;
      this.#newest.set(zone, serial);
      hasIncreased ||= newest !== undefined;
    }
    return hasIncreased;
  }
}

function chooseSerial(
  stored: StoredSerial | undefined,
  digest: string | undefined,
  { last, now }: Pick<SerialClaim, "last" | "now">,
): ClaimedSerial {
  if (digest === undefined) return { kind: "cancelled" };
  // The stored serial may be older than the one served, if a backup was restored.
  const isOlder = last !== undefined && (stored === undefined || isNewerSerial(last.serial, stored.serial));
  const newest = isOlder ? last : stored;
  // After such a restore, another replica may have given the served serial to other content.
  if (newest?.serial === last?.serial && newest?.digest !== last?.digest)
    return { kind: "claimed", serial: serialAfter(newest?.serial, now), digest };
  if (newest?.digest === digest) return { kind: "claimed", ...newest };
  // This replica's content is unchanged but the store has moved on: another replica is ahead, and the caches will catch
  // up.
  if (last?.digest === digest) return { kind: "behind" };
  return { kind: "claimed", serial: serialAfter(newest?.serial, now), digest };
}

function isStored(claimed: StoredSerial, stored: StoredSerial | undefined): boolean {
  return claimed.serial === stored?.serial && claimed.digest === stored.digest;
}

/**
 * Returns at least `newest` + 1 and at least the current time in seconds. The time ensures that serials keep increasing
 * after the ConfigMap is lost or restored from a backup.
 */
function serialAfter(newest: number | undefined, now: number): number {
  const time = Math.floor(now / 1000) >>> 0;
  if (newest === undefined) return time;
  const next = nextSerial(newest);
  return isNewerSerial(time, next) ? time : next;
}

function encode({ serial, digest }: StoredSerial): string {
  return JSON.stringify({ serial, digest });
}

function decode(text = ""): StoredSerial | undefined {
  const stored = parseJson(text, serialSchema);
  return stored && { serial: stored.serial, digest: stored.digest };
}
