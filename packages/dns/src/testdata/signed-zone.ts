import type { Clock } from "@meridian/runtime";
import { AnswerSigner, type AnswerSignerOptions } from "../dnssec/answer-signer.ts";
import { keyFromScalar, type SigningKey, type SigningKeys } from "../dnssec/signing-key.ts";
import { ZoneKeys, type ZoneKeysOptions } from "../dnssec/zone-keys.ts";
import { parseMessage, type Edns, type Message } from "../message/message.ts";
import type { Authority } from "../server/authority.ts";
import { silentLogger, type DatagramClient } from "@meridian/runtime";
import { exchange, question, frozenClock } from "./case-zone.ts";

/** A deterministic key pair that is always active. */
export function testKey(number: number, secureEntryPoint: boolean): SigningKey {
  const scalar = new Uint8Array(32).fill(number);
  return keyFromScalar(scalar, { secureEntryPoint, times: { publish: 0, activate: 0 } });
}

/** A KSK and a ZSK. */
export const testKeys: SigningKeys = { own: [testKey(1, true), testKey(2, false)], foreign: [] };

/** A clock that the test advances manually. */
export class ManualClock implements Clock {
  nowMs = 1_700_000_000_000;
  readonly #timers: { at: number; call: () => void }[] = [];

  now(): number {
    return this.nowMs;
  }

  monotonicMs(): number {
    return this.nowMs;
  }

  sleep(): Promise<void> {
    return Promise.resolve();
  }

  after(ms: number, call: () => void): () => void {
    const timer = { at: this.nowMs + ms, call };
    this.#timers.push(timer);
    return () => this.#remove(timer);
  }

  /** Advances the clock and fires the timers that become due. */
  advance(seconds: number): void {
    const end = this.nowMs + seconds * 1000;
    for (;;) {
      const next = this.#timers.filter(({ at }) => at <= end).toSorted((a, b) => a.at - b.at)[0];
      if (next === undefined) break;
      this.nowMs = Math.max(this.nowMs, next.at);
      this.#remove(next);
      next.call();
    }
    this.nowMs = end;
  }

  #remove(timer: { at: number; call: () => void }): void {
    const index = this.#timers.indexOf(timer);
    if (index >= 0) this.#timers.splice(index, 1);
  }
}

/** Enables online signing for the given zones of an authority. */
export function signZones(
  authority: Authority,
  origins: readonly string[],
  options: Partial<AnswerSignerOptions> & ZoneKeysOptions & { readonly keys?: SigningKeys } = {},
): { readonly answers: AnswerSigner; readonly zoneKeys: readonly ZoneKeys[] } {
  const { clock = frozenClock, keys = testKeys, ...rest } = options;
  const answers = new AnswerSigner({ clock, ...rest });
  const zoneKeys = origins.map((origin) => {
    const zone = authority.zone(origin);
    if (zone === undefined) throw new Error(`${origin} is not served`);
    return new ZoneKeys(zone, { keys, ...rest }, { clock, log: silentLogger, answers });
  });
  return { answers, zoneKeys };
}

const signedEdns: Edns = { payloadSize: 1232, version: 0, dnssecOk: true, options: [] };

/** Sends a query with the DO bit, and optionally the CO bit, and returns the response. */
export function askSigned(
  authority: Authority,
  [name, type]: readonly [string, string],
  more: {
    readonly compactOk?: boolean;
    readonly payloadSize?: number;
    readonly client?: Partial<DatagramClient>;
  } = {},
): Message & { readonly octets: Uint8Array } {
  const payloadSize = more.payloadSize ?? 1232;
  const octets = question(name, type, { edns: { ...signedEdns, payloadSize } });
  // Without options, the OPT flags start four octets from the end.
  if (more.compactOk === true) octets[octets.length - 4]! |= 0x40;
  const answer = exchange(authority, octets, more.client);
  if (answer === undefined) throw new Error("no answer");
  return { ...parseMessage(answer), octets: answer };
}
