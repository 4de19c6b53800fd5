import type { Clock } from "@meridian/runtime";
import { OctetReader } from "../message/octets.ts";
import { equalNames } from "../name/name.ts";
import { wallSeconds } from "../wall-seconds.ts";
import { preparedKey } from "./prepared-key.ts";
import { macOctets, type TsigKey } from "./tsig-key.ts";
import { computeMac, isStartOfMac, withId } from "./tsig-mac.ts";
import { appendTsig, findTsig, readUint48, stripTsig, type TsigRecord } from "./tsig-record.ts";
import { tsigError, tsigErrorToText, tsigFudgeSeconds } from "./tsig-signer.ts";

export type SingleReplyVerdict =
  /** The MAC is valid. It also covers any preceding unsigned messages. */
  | { readonly kind: "verified"; readonly message: Uint8Array }
  /** An authenticated BADTIME error. `serverSeconds` is the server's time since the epoch. */
  | { readonly kind: "badTime"; readonly serverSeconds: number }
  /** Verification failed. `error` is the TSIG error in the response, which may be forged. */
  | { readonly kind: "unverified"; readonly reason: string; readonly error?: string };

/** `pending` is an unsigned message within a transfer. Trust it only after a later message is verified. */
export type ReplyVerdict = SingleReplyVerdict | { readonly kind: "pending"; readonly message: Uint8Array };

/** Limit on consecutive unsigned messages in a transfer (RFC 8945 §5.3.1). */
const unsignedMax = 99;
const noOctets = new Uint8Array();

/**
 * Signs a request with TSIG and verifies its responses: a single one with `verify`, or the messages of a transfer in
 * order with `verifyNext`.
 */
export class SignedRequest {
  readonly message: Uint8Array;
  readonly #key: TsigKey;
  readonly #clock: Clock;
  readonly #offsetSeconds: number;
  readonly #mac: Uint8Array;
  #priorMac: Uint8Array;
  #first = true;
  #unsigned: Uint8Array[] = [];

  /** @param options.offsetSeconds how far the server's clock is ahead, learned from BADTIME. Default 0. */
  constructor(
    message: Uint8Array,
    options: { readonly key: TsigKey; readonly clock: Clock; readonly offsetSeconds?: number },
  ) {
    const { key, clock, offsetSeconds = 0 } = options;
    this.#key = key;
    this.#clock = clock;
    this.#offsetSeconds = offsetSeconds;
    const fields = {
      timeSigned: this.#nowSeconds(),
      fudge: tsigFudgeSeconds,
      error: tsigError.none,
      otherData: noOctets,
    };
    this.#mac = computeMac(key, { messages: [message], fields });
    this.#priorMac = this.#mac;
    this.message = appendTsig(message, {
      ...fields,
      keyName: preparedKey(key).name,
      algorithm: preparedKey(key).algorithm,
      mac: this.#mac,
      originalId: (message[0]! << 8) | message[1]!,
    });
  }

  /** Whether all messages passed to `verifyNext` are authenticated. Check this after the last message. */
  get complete(): boolean {
    return !this.#first && this.#unsigned.length === 0;
  }

  /** Verifies a single response. It changes no state, so a forged response does not invalidate the real one. */
  verify(reply: Uint8Array): SingleReplyVerdict {
    const search = findTsig(reply);
    if (search.kind === "none") return { kind: "unverified", reason: "the response is unsigned" };
    if (search.kind === "malformed")
      return { kind: "unverified", reason: "the response has a malformed TSIG record" };
    return this.#check(reply, search.record, { priorMac: this.#mac, before: [], timersOnly: false });
  }

  /** Verifies the next message of a transfer. The first and at least every hundredth must be signed. */
  verifyNext(reply: Uint8Array): ReplyVerdict {
    const search = findTsig(reply);
    if (search.kind === "malformed")
      return { kind: "unverified", reason: "the response has a malformed TSIG record" };
    if (search.kind === "none") {
      if (this.#first) return { kind: "unverified", reason: "the response is unsigned" };
      if (this.#unsigned.length >= unsignedMax)
        return { kind: "unverified", reason: `${unsignedMax + 1} consecutive messages are unsigned` };
      this.#unsigned.push(reply.slice());
      return { kind: "pending", message: reply };
    }
    const verdict = this.#check(reply, search.record, {
      priorMac: this.#priorMac,
      before: this.#unsigned,
      timersOnly: !this.#first,
    });
    if (verdict.kind === "verified") {
      this.#priorMac = search.record.mac;
      this.#first = false;
      this.#unsigned = [];
    }
    return verdict;
  }

  #check(
    reply: Uint8Array,
    record: TsigRecord,
    context: {
      readonly priorMac: Uint8Array;
      readonly before: readonly Uint8Array[];
      readonly timersOnly: boolean;
    },
  ): SingleReplyVerdict {
    const key = this.#key;
    const claim = record.error === 0 ? {} : { error: tsigErrorToText(record.error) };
    const unverified = (reason: string): SingleReplyVerdict => ({ kind: "unverified", reason, ...claim });
    if (
      !equalNames(record.keyName, preparedKey(key).name) ||
      !equalNames(record.algorithm, preparedKey(key).algorithm)
    )
      return unverified("the response is signed with a different TSIG key");
    if (record.mac.length === 0) return unverified("the response has a TSIG record without a MAC");
    const stripped = stripTsig(reply, record);
    const whole = computeMac(key, {
      priorMac: context.priorMac,
      messages: [...context.before, withId(stripped, record.originalId)],
      fields: record,
      timersOnly: context.timersOnly,
    });
    // Reject a truncated MAC unless the key allows truncation.
    const isWhole = record.mac.length >= (key.macOctetsMin ?? macOctets(key.algorithm));
    if (!isWhole || !isStartOfMac(record.mac, whole))
      return unverified("the response has an invalid TSIG MAC");
    if (record.error === tsigError.badTime) {
      const serverSeconds = readServerTime(record.otherData);
      if (serverSeconds !== undefined) return { kind: "badTime", serverSeconds };
    }
    if (Math.abs(this.#nowSeconds() - record.timeSigned) > record.fudge)
      return unverified("the response's TSIG time is outside the allowed clock skew");
    if (record.error !== 0)
      return unverified(`the server returned TSIG error ${tsigErrorToText(record.error)}`);
    return { kind: "verified", message: stripped };
  }

  #nowSeconds(): number {
    return wallSeconds(this.#clock) + this.#offsetSeconds;
  }
}

function readServerTime(otherData: Uint8Array): number | undefined {
  return otherData.length === 6 ? readUint48(new OctetReader(otherData)) : undefined;
}
