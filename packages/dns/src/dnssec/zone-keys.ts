import type { Clock, Logger } from "@meridian/runtime";
import { DnsError } from "../dns-error.ts";
import { nameFromText, nameToText } from "../name/name.ts";
import { wallSeconds } from "../wall-seconds.ts";
import type { Zone } from "../zone/zone.ts";
import { apexKeySets, keySetProblem, ownKeySets, type KeySetOptions } from "./apex-key-sets.ts";
import type { AnswerSigner } from "./answer-signer.ts";
import { nextKeyChange } from "./key-rollover.ts";
import { OnlineSigner, type ZoneSigning } from "./online-signer.ts";
import type { SignatureLifetime } from "./record-signer.ts";
import type { SigningKeys } from "./signing-key.ts";

/** Signing options for {@link ZoneKeys}. */
export interface ZoneKeysOptions extends SignatureLifetime {
  /** TTL of DNSKEY, CDS and CDNSKEY, in seconds. Default 3,600. */
  readonly keyTtl?: number | undefined;
  /**
   * The label below the origin at which this cluster publishes only its own keys. Required if several clusters sign the
   * zone with different keys (RFC 8901 model 2): the apex holds the keys of all clusters, so it does not show which
   * ones a cluster has withdrawn. Default: none.
   */
  readonly ownKeysLabel?: string | undefined;
}

/** The dependencies of {@link ZoneKeys}, from the thread that modifies the zone. */
export interface ZoneKeysContext {
  readonly clock: Clock;
  readonly log: Logger;
  /** Signs this thread's responses. */
  readonly answers: AnswerSigner;
  /** Called with the configuration for other threads' signers, on construction and whenever keys are set. */
  readonly onSigning?: ((signing: ZoneSigning) => void) | undefined;
}

/** Maximum timer duration while waiting for a key change, so that a jump of the wall clock is noticed. */
const waitMsMax = 60_000;

/**
 * Keeps a zone signed: updates the key sets at the apex as keys change state, and installs the signer. Disposing it
 * removes the key sets and stops signing.
 *
 * A key with the SEP flag signs the key sets, and one without it signs the data. If there are only SEP keys, they sign
 * everything (CSK). A key's state depends only on its times and the clock, so threads that received `signing` switch
 * keys by themselves. If all keys have expired, the last one keeps signing: the zone is never served unsigned. The CDS
 * delete record is never published.
 */
export class ZoneKeys implements Disposable {
  readonly #zone: Zone;
  readonly #context: ZoneKeysContext;
  readonly #options: ZoneKeysOptions;
  #keys: SigningKeys;
  #cancel: () => void = () => {};

  constructor(
    zone: Zone,
    { keys, ...options }: ZoneKeysOptions & { readonly keys: SigningKeys },
    context: ZoneKeysContext,
  ) {
    this.#zone = zone;
    this.#options = options;
    this.#context = context;
    this.#keys = keys;
    this.set(keys);
  }

  /** The zone's origin, in lower case, without the trailing dot. */
  get origin(): string {
    return this.#zone.origin;
  }

  get keys(): SigningKeys {
    return this.#keys;
  }

  /** The configuration from which other threads build their signers. */
  get signing(): ZoneSigning {
    const { lifetimeSeconds } = this.#options;
    return {
      origin: nameFromText(this.#zone.origin),
      keys: this.#keys,
      ...(lifetimeSeconds === undefined ? {} : { lifetimeSeconds }),
    };
  }

  /**
   * Replaces the zone's keys.
   *
   * @throws DnsError `BadKey` if there is no local key, which would leave the zone unsigned, or `BadZone` if the zone
   * is presigned
   */
  set(keys: SigningKeys): void {
    const { answers, onSigning, log } = this.#context;
    if (keys.own.length === 0)
      throw new DnsError("BadKey", `zone ${this.#zone.origin} has no signing key; add at least one`);
    if (this.#zone.presigned)
      throw new DnsError(
        "BadZone",
        `zone ${this.#zone.origin} is already signed; load the unsigned zone, or remove the signing keys`,
      );
    this.#keys = keys;
    const problem = keySetProblem(this.#keySets, this.#now);
    if (problem !== undefined) log.warn("DNSKEY response is large", { zone: this.#zone.origin, problem });
    // Publish the keys first, so that no response is signed with an unpublished key.
    this.#publish();
    this.#zone.signing = new OnlineSigner(this.signing, answers);
    onSigning?.(this.signing);
  }

  [Symbol.dispose](): void {
    this.#cancel();
    this.#keys = { own: [], foreign: [] }; // lets a concurrent key exchange detect the disposal
    this.#zone.signing = undefined;
    this.#zone.setApexExtra([]);
    const { ownKeysLabel } = this.#options;
    if (ownKeysLabel !== undefined) this.#zone.replace(new Map([[this.#ownKeysName(ownKeysLabel), []]]));
  }

  get #now(): number {
    return wallSeconds(this.#context.clock);
  }

  get #keySets(): KeySetOptions {
    return { origin: nameFromText(this.#zone.origin), keys: this.#keys, ttl: this.#options.keyTtl ?? 3_600 };
  }

  #publish(): void {
    this.#cancel();
    const now = this.#now;
    const { ownKeysLabel } = this.#options;
    this.#zone.setApexExtra(apexKeySets(this.#keySets, now));
    if (ownKeysLabel !== undefined) {
      const name = this.#ownKeysName(ownKeysLabel);
      this.#zone.replace(new Map([[name, ownKeySets({ ...this.#keySets, name }, now)]]));
    }
    const next = nextKeyChange(this.#keys, now);
    if (next === undefined) return;
    const waitMs = Math.max(0, next * 1000 - this.#context.clock.now());
    this.#cancel = this.#context.clock.after(Math.min(waitMs, waitMsMax), () => this.#publish());
  }

  #ownKeysName(label: string): string {
    return `${label}.${nameToText(nameFromText(this.#zone.origin))}`;
  }
}
