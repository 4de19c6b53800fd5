import { EventEmitter } from "node:events";
import { createOrUpdate, type KubeClient } from "@meridian/controller";
import { isNewerSerial, nextSerial } from "@meridian/dns";
import { configMapType, type ConfigMap } from "@meridian/kube";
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
  | { readonly kind: "behind" };

export interface SerialClaim {
  readonly digest: string;
  readonly last: StoredSerial | undefined;
  /** Wall-clock milliseconds. */
  readonly now: number;
  readonly signal: AbortSignal;
}

export const serialsName = "meridian-localtargets-serials";

/**
 * Persists the serials of the `_localtargets.` zones in one ConfigMap, with one entry per zone. All replicas share
 * them. Writes use optimistic concurrency, so exactly one replica assigns the serial for new content and the others
 * adopt it.
 */
export class SerialStore extends EventEmitter<{ change: [] }> {
  readonly #client: Pick<KubeClient, "get" | "create" | "update">;
  readonly #namespace: string;
  /** The last version seen, which saves a read before each write. */
  #known: ConfigMap | undefined;
  #watched: ConfigMap["data"];
  readonly #newest = new Map<string, number>();
  #queue: Promise<unknown> = Promise.resolve();

  constructor(client: Pick<KubeClient, "get" | "create" | "update">, namespace: string) {
    super();
    // One listener per zone.
    this.setMaxListeners(0);
    this.#client = client;
    this.#namespace = namespace;
  }

  /** Takes the watched ConfigMap, which has the other replicas' claims. After a restart, it may come from the snapshot. */
  observe([object]: readonly ConfigMap[]): void {
    this.#watched = object?.data;
    this.#recordSerials(object);
    this.emit("change");
  }

  /** The zone's newest serial that a watch or a write has returned. */
  newest(zone: string): number | undefined {
    return this.#newest.get(canonicalName(zone));
  }

  /** The zone's watched entry, if it has this digest and is newer than `last`. */
  adoptable(zone: string, { digest, last }: Pick<SerialClaim, "digest" | "last">): StoredSerial | undefined {
    const watched = decode(this.#watched?.[canonicalName(zone)]);
    if (watched?.digest !== digest) return undefined;
    return last === undefined || isNewerSerial(watched.serial, last.serial) ? watched : undefined;
  }

  /** Resolves when the serial is stored, and only then may it be published. Claims for all zones run one at a time. */
  claim(zone: string, claim: SerialClaim): Promise<ClaimedSerial> {
    const claimed = this.#queue.then(() => this.#claim(zone, claim));
    this.#queue = claimed.catch(() => {});
    return claimed;
  }

  async #claim(zone: string, claim: SerialClaim): Promise<ClaimedSerial> {
    const key = canonicalName(zone);
    let claimed = chooseSerial(undefined, claim);
    const desired: ConfigMap = {
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: {
        namespace: this.#namespace,
        name: serialsName,
        labels: { "app.kubernetes.io/managed-by": "meridian" },
      },
      data: { [key]: encode(claimed) },
    };
    const known = this.#known;
    this.#known = undefined;
    const { object } = await createOrUpdate(this.#client, configMapType, {
      desired,
      mutate: (current) => {
        const stored = decode(current.data?.[key]);
        claimed = chooseSerial(stored, claim);
        return isStored(claimed, stored)
          ? current
          : { ...current, data: { ...current.data, [key]: encode(claimed) } };
      },
      current: known,
      signal: claim.signal,
    });
    this.#known = object;
    this.#recordSerials(object);
    return claimed;
  }

  #recordSerials(object: ConfigMap | undefined): void {
    for (const [zone, text] of Object.entries(object?.data ?? {})) {
      const [serial, newest] = [decode(text)?.serial, this.#newest.get(zone)];
      if (serial !== undefined && (newest === undefined || isNewerSerial(serial, newest)))
        this.#newest.set(zone, serial);
    }
  }
}

function chooseSerial(stored: StoredSerial | undefined, { digest, last, now }: SerialClaim): ClaimedSerial {
  // The stored serial may be older than the one served, if a backup was restored.
  const isOlder = last !== undefined && (stored === undefined || isNewerSerial(last.serial, stored.serial));
  const newest = isOlder ? last : stored;
  if (newest?.digest === digest) return { kind: "claimed", ...newest };
  // This replica's content is unchanged but the store has moved on: another replica is ahead, and the caches will catch
  // up.
  if (last?.digest === digest) return { kind: "behind" };
  return { kind: "claimed", serial: serialAfter(newest?.serial, now), digest };
}

function isStored(claimed: ClaimedSerial, stored: StoredSerial | undefined): boolean {
  if (claimed.kind === "behind") return true;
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

function encode(claimed: ClaimedSerial): string {
  return claimed.kind === "behind" ? "" : JSON.stringify({ serial: claimed.serial, digest: claimed.digest });
}

function decode(text = ""): StoredSerial | undefined {
  const stored = parseJson(text, serialSchema);
  return stored && { serial: stored.serial, digest: stored.digest };
}
