import { ZoneKeys, type AnswerSigner, type SigningKey, type Zone, type ZoneSigning } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import type { KnownKeysStore } from "./known-keys-store.ts";

/** Connects DNSSEC signing to the DNS server. */
export interface SignedZonesOptions {
  /** The signer of the thread that updates the zones. */
  readonly answers: AnswerSigner;
  /** Called with the data from which other threads build their signers, or `undefined` when signing stops. */
  readonly onSigning?: ((origin: string, signing: ZoneSigning | undefined) => void) | undefined;
}

/** The label below a zone's apex at which each cluster publishes only its own keys, for its peers to fetch. */
export const ownKeysLabel = "_meridian-keys";

export const keyTtlSeconds = 3_600;

/** Signs every served zone that has keys, whether the zone or its keys arrive first. */
export class SignedZones {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: SignedZonesOptions & { readonly keyStore: Pick<KnownKeysStore, "restore"> };
  readonly #zones = new Map<string, Zone>();
  readonly #signed = new Map<string, ZoneKeys>();
  #keys: ReadonlyMap<string, readonly SigningKey[]> = new Map();

  /** `keyStore` supplies the peers' keys and the rollover times of this cluster's keys. */
  constructor(
    runtime: Pick<Runtime, "clock" | "log">,
    options: SignedZonesOptions & { readonly keyStore: Pick<KnownKeysStore, "restore"> },
  ) {
    this.#runtime = runtime;
    this.#options = options;
  }

  addZone(zone: Zone): void {
    this.#zones.set(zone.origin, zone);
    this.#reconcile(zone.origin);
  }

  removeZone(origin: string): void {
    this.#zones.delete(origin);
    this.#reconcile(origin);
  }

  setKeys(keys: ReadonlyMap<string, readonly SigningKey[]>): void {
    this.#keys = keys;
    this.reconcileAll();
  }

  /** Call it when the state in `keyStore` has been replaced. */
  reconcileAll(): void {
    for (const origin of [...this.#zones.keys()]) this.#reconcile(origin);
  }

  get signed(): ReadonlyMap<string, ZoneKeys> {
    return this.#signed;
  }

  /** This cluster's keys for a zone, as specified in the Secrets. */
  given(origin: string): readonly SigningKey[] {
    return this.#keys.get(origin) ?? [];
  }

  #reconcile(origin: string): void {
    const zone = this.#zones.get(origin);
    const own = zone === undefined ? [] : this.given(origin);
    const signed = this.#signed.get(origin);
    if (zone === undefined || own.length === 0) {
      if (signed === undefined) return;
      this.#signed.delete(origin);
      signed[Symbol.dispose]();
      this.#options.onSigning?.(origin, undefined);
      this.#runtime.log.warn("a zone is no longer signed; remove its DS record from the parent zone", {
        zone: origin,
      });
      return;
    }
    const keys = this.#options.keyStore.restore(origin, own);
    if (signed !== undefined) {
      signed.set(keys);
      return;
    }
    const { answers, onSigning } = this.#options;
    const { clock, log } = this.#runtime;
    const listener = onSigning && ((signing: ZoneSigning) => onSigning(origin, signing));
    const settings = { keys, ownKeysLabel, keyTtl: keyTtlSeconds };
    this.#signed.set(origin, new ZoneKeys(zone, settings, { clock, log, answers, onSigning: listener }));
  }
}
