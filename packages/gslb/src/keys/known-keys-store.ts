import { EventEmitter } from "node:events";
import { absentIfNotFound, createOrUpdate, type KubeClient } from "@meridian/controller";
import { dnskeyOf, type ForeignKey, type KeyTimes, type SigningKey, type SigningKeys } from "@meridian/dns";
import { secretType, type Secret } from "@meridian/kube";
import type { Logger } from "@meridian/runtime";
import * as v from "valibot";
import { canonicalName } from "../names/dns-name.ts";
import { parseJson, recordOf } from "../resources/stored-json.ts";
import type { StoredState } from "../snapshot/stored-state.ts";

/** The stored state of one zone. It is not confidential, but write access to it would allow signing for the zone. */
const keysSchema = v.object({
  /** The `KeyTimes` that this cluster chose for its keys and that no Secret specifies, by base64 DNSKEY RDATA. */
  own: recordOf(recordOf(v.pipe(v.number(), v.integer()))),
  foreign: v.array(v.object({ dnskey: v.string(), wantsDs: v.boolean() })),
});
type StoredKeys = v.InferInput<typeof keysSchema>;

const secretName = "meridian-known-keys";

/**
 * Persists the DNSSEC key state in one Secret. A cluster that starts while a peer is unreachable then still publishes
 * that peer's keys (RFC 8901 model 2), and a restart does not undo a rollover.
 */
export class KnownKeysStore extends EventEmitter<{ reload: [] }> {
  readonly #client: Pick<KubeClient, "get" | "create" | "update">;
  readonly #namespace: string;
  readonly #log: Pick<Logger, "error">;
  readonly #zones = new Map<string, StoredKeys>();

  constructor(
    log: Pick<Logger, "error">,
    options: { readonly client: Pick<KubeClient, "get" | "create" | "update">; readonly namespace: string },
  ) {
    super();
    this.#log = log;
    this.#client = options.client;
    this.#namespace = options.namespace;
  }

  /** Loads the persisted state. Call it before the first `restore`. An invalid entry is logged and skipped. */
  async load(signal: AbortSignal): Promise<void> {
    const ref = { namespace: this.#namespace, name: secretName };
    const secret = await absentIfNotFound(this.#client.get<Secret>(secretType, ref, { signal }));
    this.loadFrom(secret === undefined ? [] : [secret]);
  }

  get selection(): StoredState<Secret>["selection"] {
    return { type: secretType, namespace: this.#namespace, fieldSelector: `metadata.name=${secretName}` };
  }

  loadFrom([secret]: readonly Secret[]): void {
    for (const [zone, text] of Object.entries(secret?.data ?? {})) {
      const stored = decode(text);
      if (stored === undefined) this.#log.error("ignoring invalid persisted DNSSEC key state", { zone });
      else this.#zones.set(zone, stored);
    }
  }

  reloadFrom(secrets: readonly Secret[]): void {
    this.loadFrom(secrets);
    this.emit("reload");
  }

  /** Combines this cluster's keys with the stored state. Times from a Secret take precedence over stored ones. */
  restore(zone: string, own: readonly SigningKey[]): SigningKeys {
    const stored = this.#zones.get(canonicalName(zone));
    if (stored === undefined) return { own, foreign: [] };
    const ownTexts = new Set(own.map(textOf));
    return {
      own: own.map((key) => ({ ...key, times: { ...stored.own[textOf(key)], ...key.times } })),
      foreign: stored.foreign
        .filter(({ dnskey }) => !ownTexts.has(dnskey))
        .map(({ dnskey, wantsDs }): ForeignKey => ({
          dnskey: Uint8Array.from(Buffer.from(dnskey, "base64")),
          wantsDs,
        })),
    };
  }

  /**
   * Persists a zone's key state. The keys must not be used before this resolves.
   *
   * @param given this cluster's keys as specified in the Secrets. The times of retired keys among them are kept,
   *   because such a key would otherwise sign again.
   */
  async store(
    zone: string,
    keys: SigningKeys,
    { given, signal }: { readonly given: readonly SigningKey[]; readonly signal: AbortSignal },
  ): Promise<void> {
    const name = canonicalName(zone);
    const before = this.#zones.get(name)?.own ?? {};
    const times = new Map(keys.own.map((key) => [textOf(key), key.times]));
    const own = given.flatMap((key): [string, Partial<KeyTimes>][] => {
      const decided = times.has(textOf(key))
        ? without(times.get(textOf(key))!, key.times)
        : before[textOf(key)];
      return decided === undefined || Object.keys(decided).length === 0 ? [] : [[textOf(key), decided]];
    });
    const stored: StoredKeys = {
      own: Object.fromEntries(own),
      foreign: keys.foreign.map(({ dnskey, wantsDs }) => ({ dnskey: base64(dnskey), wantsDs })),
    };
    const data = { [name]: Buffer.from(JSON.stringify(stored)).toString("base64") };
    await createOrUpdate<Secret>(this.#client, secretType, {
      desired: {
        apiVersion: "v1",
        kind: "Secret",
        metadata: {
          namespace: this.#namespace,
          name: secretName,
          labels: { "app.kubernetes.io/managed-by": "meridian" },
        },
        data,
      },
      mutate: (current) => ({ ...current, data: { ...current.data, ...data } }),
      signal,
    });
    this.#zones.set(name, stored);
  }
}

function without(times: KeyTimes, given: KeyTimes): Partial<KeyTimes> {
  return Object.fromEntries(
    Object.entries(times).filter(([name]) => given[name as keyof KeyTimes] === undefined),
  );
}

function textOf(key: SigningKey): string {
  return base64(dnskeyOf(key));
}

function base64(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("base64");
}

function decode(text: string): StoredKeys | undefined {
  const stored = parseJson(Buffer.from(text, "base64").toString("utf8"), keysSchema);
  return stored && { own: stored.own, foreign: stored.foreign };
}
