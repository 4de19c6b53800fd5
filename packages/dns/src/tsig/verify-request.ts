import type { Clock } from "@meridian/runtime";
import { equalNames, foldName, nameToText } from "../name/name.ts";
import { wallSeconds } from "../wall-seconds.ts";
import { preparedKey } from "./prepared-key.ts";
import { macOctets } from "./tsig-key.ts";
import type { TsigKeyring } from "./tsig-keyring.ts";
import { computeMac, isStartOfMac, withId } from "./tsig-mac.ts";
import { appendTsig, findTsig, stripTsig, type TsigRecord } from "./tsig-record.ts";
import { tsigError, TsigSigner } from "./tsig-signer.ts";

/** The TSIG errors (RFC 8945 §5.2) with which a request is rejected. */
export type TsigFailure = "BADKEY" | "BADSIG" | "BADTIME" | "BADTRUNC";

export type RequestVerdict =
  | { readonly kind: "unsigned" }
  /** Respond with FORMERR. */
  | { readonly kind: "malformed" }
  | {
      readonly kind: "verified";
      /** The key name in lower case, without the trailing dot. */
      readonly key: string;
      /** A copy of the request without its TSIG record. */
      readonly message: Uint8Array;
      readonly signer: TsigSigner;
      /** The untruncated MAC and its expiry in seconds since the epoch, for replay detection. */
      readonly signature: { readonly mac: Uint8Array; readonly validUntilSeconds: number };
    }
  /** Respond with NOTAUTH. `seal` appends the TSIG record that carries the error (RFC 8945 §5.2). */
  | {
      readonly kind: "failed";
      readonly error: TsigFailure;
      /** The key name from the request, in lower case. It is unauthenticated for BADKEY and BADSIG. */
      readonly key: string;
      readonly seal: (answer: Uint8Array) => Uint8Array;
    };

const noOctets = new Uint8Array();

/**
 * Verifies a request as received, in the order of RFC 8945 §5.2: key, MAC, time, truncation. A key is valid only with
 * its configured algorithm. Never throws.
 */
export function verifyRequest(
  message: Uint8Array,
  { keyring, clock }: { readonly keyring: TsigKeyring; readonly clock: Clock },
): RequestVerdict {
  const search = findTsig(message);
  if (search.kind !== "found") return { kind: search.kind === "none" ? "unsigned" : "malformed" };
  const { record } = search;
  const key = keyring.find(record.keyName);
  if (key === undefined || !equalNames(record.algorithm, preparedKey(key).algorithm))
    return unsignedFailure(record, "BADKEY");
  const octetsMax = macOctets(key.algorithm);
  // RFC 8945 §5.2.2.1: at most the hash length, and at least half of it and 10 octets.
  if (record.mac.length > octetsMax) return { kind: "malformed" };
  if (record.mac.length < Math.max(10, octetsMax / 2))
    return record.mac.length === 0 ? unsignedFailure(record, "BADSIG") : { kind: "malformed" };
  const stripped = stripTsig(message, record);
  const whole = computeMac(key, { messages: [withId(stripped, record.originalId)], fields: record });
  if (!isStartOfMac(record.mac, whole)) return unsignedFailure(record, "BADSIG");
  const signer = new TsigSigner({ key, clock, request: record });
  if (Math.abs(wallSeconds(clock) - record.timeSigned) > record.fudge)
    return { kind: "failed", error: "BADTIME", key: key.name, seal: (answer) => signer.signBadTime(answer) };
  // RFC 8945 §5.2.4: the MAC is valid, but shorter than the key allows.
  if (record.mac.length < (key.macOctetsMin ?? octetsMax))
    return {
      kind: "failed",
      error: "BADTRUNC",
      key: key.name,
      seal: (answer) => signer.sign(answer, tsigError.badTrunc),
    };
  const signature = { mac: whole, validUntilSeconds: record.timeSigned + record.fudge };
  return { kind: "verified", key: key.name, message: stripped, signer, signature };
}

/** BADKEY and BADSIG responses have no MAC, because the client is not authenticated. */
function unsignedFailure(record: TsigRecord, error: "BADKEY" | "BADSIG"): RequestVerdict {
  return {
    kind: "failed",
    error,
    key: nameToText(foldName(record.keyName)),
    seal: (answer) =>
      appendTsig(answer, {
        ...record,
        mac: noOctets,
        originalId: (answer[0]! << 8) | answer[1]!,
        error: error === "BADKEY" ? tsigError.badKey : tsigError.badSig,
        otherData: noOctets,
      }),
  };
}
