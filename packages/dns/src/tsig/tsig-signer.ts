import type { Clock } from "@meridian/runtime";
import { rcodeToText } from "../message/codes.ts";
import { OctetWriter } from "../message/octets.ts";
import { wallSeconds } from "../wall-seconds.ts";
import { macOctets, type TsigKey } from "./tsig-key.ts";
import { preparedKey } from "./prepared-key.ts";
import { computeMac } from "./tsig-mac.ts";
import { appendTsig, writeUint48, type TsigFields } from "./tsig-record.ts";

/** The allowed clock skew (RFC 8945 §10). */
export const tsigFudgeSeconds = 300;

/** Values of the TSIG Error field (RFC 8945 §3). */
export const tsigError = { none: 0, badSig: 16, badKey: 17, badTime: 18, badTrunc: 22 } as const;

const errorNames: ReadonlyMap<number, string> = new Map([
  [tsigError.badSig, "BADSIG"],
  [tsigError.badKey, "BADKEY"],
  [tsigError.badTime, "BADTIME"],
  [tsigError.badTrunc, "BADTRUNC"],
]);
const noOctets = new Uint8Array();

/**
 * Signs every response to one verified request. Each MAC covers the previous one. The first covers all TSIG variables,
 * and later messages of a transfer cover only the timers (RFC 8945 §5.3.1).
 */
export class TsigSigner {
  readonly key: TsigKey;
  readonly #clock: Clock;
  readonly #requestTimeSigned: number;
  #priorMac: Uint8Array;
  #first = true;

  constructor(options: {
    readonly key: TsigKey;
    readonly clock: Clock;
    readonly request: Pick<TsigFields, "mac" | "timeSigned">;
  }) {
    this.key = options.key;
    this.#clock = options.clock;
    this.#requestTimeSigned = options.request.timeSigned;
    this.#priorMac = options.request.mac;
  }

  /** Octets that signing adds to a message. */
  get octets(): number {
    return tsigOctets(this.key);
  }

  /** Returns the signed message. @throws DnsError `TooLarge` if it would exceed 65,535 octets */
  sign(message: Uint8Array, error: number = tsigError.none): Uint8Array {
    return this.#append(message, { timeSigned: wallSeconds(this.#clock), error, otherData: noOctets });
  }

  /**
   * Signs a BADTIME response, with the client's time in Time Signed and the server's in Other Data (RFC 8945 §5.2.3).
   */
  signBadTime(message: Uint8Array): Uint8Array {
    const writer = new OctetWriter();
    writeUint48(writer, wallSeconds(this.#clock));
    return this.#append(message, {
      timeSigned: this.#requestTimeSigned,
      error: tsigError.badTime,
      otherData: writer.take(),
    });
  }

  #append(
    message: Uint8Array,
    { timeSigned, error, otherData }: Pick<TsigFields, "timeSigned" | "error" | "otherData">,
  ): Uint8Array {
    const fields = { timeSigned, fudge: tsigFudgeSeconds, error, otherData };
    const mac = computeMac(this.key, {
      priorMac: this.#priorMac,
      messages: [message],
      fields,
      timersOnly: !this.#first,
    });
    this.#priorMac = mac;
    this.#first = false;
    const { name: keyName, algorithm } = preparedKey(this.key);
    return appendTsig(message, {
      ...fields,
      keyName,
      algorithm,
      mac,
      originalId: (message[0]! << 8) | message[1]!,
    });
  }
}

/** Returns the mnemonic of a TSIG error. 16 is BADSIG here, but BADVERS as a response code. */
export function tsigErrorToText(error: number): string {
  return errorNames.get(error) ?? rcodeToText(error);
}

/** Returns the size of a TSIG record with a full MAC and no Other Data. */
export function tsigOctets(key: TsigKey): number {
  const { name, algorithm } = preparedKey(key);
  return name.length + 10 + algorithm.length + 16 + macOctets(key.algorithm);
}
