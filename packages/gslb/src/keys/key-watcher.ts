import { EventEmitter } from "node:events";
import type { SigningKey } from "@meridian/dns";
import { Informer, type CollectionClient, type EventRecorder } from "@meridian/controller";
import { isForbidden, objectKey, secretType, type Secret } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { dnsKeysLabel, mergeDnsKeys, readDnsSecret, type DnsKeys } from "./dns-secrets.ts";

export interface KeyWatcherOptions {
  readonly client: CollectionClient;
  readonly namespace: string;
  readonly events: Pick<EventRecorder, "record">;
}

interface KeyWatcherEvents {
  /** A Secret has changed. Carries the keys of all Secrets. */
  change: [keys: DnsKeys];
}

/**
 * Watches the labelled Secrets and emits their keys. An invalid Secret is reported in an Event that contains no key
 * material, and its previous keys stay in use.
 *
 * A zone that loses its keys would be bogus while its parent has a DS record. Its last signing keys therefore stay in
 * use, with a warning Event, until new ones arrive or an `unsigned` Secret lists the zone.
 */
export class KeyWatcher extends EventEmitter<KeyWatcherEvents> {
  /** Resolves once the keys of the initial list of Secrets have been emitted. */
  readonly synced: Promise<void>;
  /** Resolves if the API server denies a request for the Secrets. */
  readonly forbidden: Promise<void>;
  readonly #options: KeyWatcherOptions;
  readonly #secrets: Informer<Secret>;
  readonly #log: Runtime["log"];
  readonly #keysBySecret = new Map<string, DnsKeys>();
  readonly #refused = new Set<string>();
  readonly #signing = new Map<string, readonly SigningKey[]>();
  /** Zones that are still signed with keys that were removed from the Secrets. */
  readonly #kept = new Set<string>();

  constructor(runtime: Pick<Runtime, "clock" | "log" | "random">, options: KeyWatcherOptions) {
    super();
    this.#options = options;
    this.#log = runtime.log;
    const { client, namespace } = options;
    const { promise, resolve: onForbidden } = Promise.withResolvers<void>();
    this.forbidden = promise;
    this.#secrets = new Informer<Secret>(runtime, {
      client,
      type: secretType,
      namespace,
      labelSelector: dnsKeysLabel,
      onFailure: (error) => {
        if (isForbidden(error)) onForbidden();
      },
    });
    const { synced } = this.#secrets.addHandler({
      onAdd: (secret) => this.#load(secret),
      onUpdate: (_old, secret) => this.#load(secret),
      onDelete: (secret) => {
        this.#refused.delete(objectKey(secret.metadata));
        if (this.#keysBySecret.delete(objectKey(secret.metadata))) this.#emitKeys(secret);
      },
    });
    this.synced = synced;
  }

  /** The invalid Secrets, as `namespace/name`, sorted. */
  get refused(): readonly string[] {
    return [...this.#refused].sort();
  }

  async run(signal: AbortSignal): Promise<void> {
    await this.#secrets.run(signal);
  }

  #load(secret: Secret): void {
    const keys = readDnsSecret(secret);
    if (typeof keys !== "string") {
      this.#refused.delete(objectKey(secret.metadata));
      this.#keysBySecret.set(objectKey(secret.metadata), keys);
      this.#emitKeys(secret);
      return;
    }
    this.#refused.add(objectKey(secret.metadata));
    const message = `failed to load the keys in this Secret: ${keys}`;
    this.#log.error("failed to load DNS keys from a Secret", {
      secret: objectKey(secret.metadata),
      problem: keys,
    });
    this.#options.events.record(secret, { type: "Warning", reason: "KeysRefused", message });
  }

  #emitKeys(changed: Secret): void {
    const keys = mergeDnsKeys(
      [...this.#keysBySecret].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, each]) => each),
    );
    const signing = new Map(keys.signing);
    for (const zone of keys.unsigned) {
      signing.delete(zone);
      this.#signing.delete(zone);
      this.#kept.delete(zone);
    }
    for (const [zone, last] of this.#signing) {
      if (signing.has(zone)) {
        this.#kept.delete(zone);
        continue;
      }
      signing.set(zone, last);
      if (!this.#kept.has(zone)) this.#warnKeysKept(changed, zone);
      this.#kept.add(zone);
    }
    for (const [zone, own] of signing) this.#signing.set(zone, own);
    this.emit("change", { ...keys, signing });
  }

  #warnKeysKept(secret: Secret, zone: string): void {
    const message = `the DNSSEC keys of zone ${zone} were removed; it stays signed with them until the operator restarts; restore the keys, or remove the DS record and list the zone in a Secret labelled ${dnsKeysLabel}=unsigned`;
    this.#log.error("a zone's DNSSEC keys were removed; signing with them until the operator restarts", {
      secret: objectKey(secret.metadata),
      zone,
    });
    this.#options.events.record(secret, { type: "Warning", reason: "SigningKeysKept", message });
  }
}
