import { createHmac, timingSafeEqual } from "node:crypto";
import { OctetWriter } from "../message/octets.ts";
import { preparedKey } from "./prepared-key.ts";
import type { TsigKey } from "./tsig-key.ts";
import { writeTimers, type TsigFields } from "./tsig-record.ts";

/** The data that a MAC covers (RFC 8945 §4.3 and §5.3). */
export interface MacInput {
  /** The request's MAC or, within a transfer, the MAC of the previous signed message. */
  readonly priorMac?: Uint8Array | undefined;
  /** The message and any unsigned ones before it, without TSIG records and with their original IDs. */
  readonly messages: readonly Uint8Array[];
  readonly fields: Pick<TsigFields, "timeSigned" | "fudge" | "error" | "otherData">;
  /** Only for the second and later messages of a transfer (RFC 8945 §5.3.1). */
  readonly timersOnly?: boolean;
}

/** Computes the untruncated MAC. */
export function computeMac(key: TsigKey, { priorMac, messages, fields, timersOnly }: MacInput): Uint8Array {
  const { hash, secret, name, algorithm } = preparedKey(key);
  const hmac = createHmac(hash, secret);
  if (priorMac !== undefined) {
    hmac.update(Uint8Array.of(priorMac.length >>> 8, priorMac.length));
    hmac.update(priorMac);
  }
  for (const message of messages) hmac.update(message);
  const writer = new OctetWriter();
  if (timersOnly !== true) {
    writer.octets(name);
    writer.uint16(255);
    writer.uint32(0);
    writer.octets(algorithm);
  }
  writeTimers(writer, fields);
  if (timersOnly !== true) {
    writer.uint16(fields.error);
    writer.uint16(fields.otherData.length);
    writer.octets(fields.otherData);
  }
  hmac.update(writer.take());
  return new Uint8Array(hmac.digest());
}

/** Compares a possibly truncated MAC with the expected one in constant time. */
export function isStartOfMac(received: Uint8Array, whole: Uint8Array): boolean {
  if (received.length === 0 || received.length > whole.length) return false;
  return timingSafeEqual(received, whole.subarray(0, received.length));
}

/** Copies a message with another ID. The MAC covers the original ID (RFC 8945 §5.2.2). */
export function withId(message: Uint8Array, id: number): Uint8Array {
  const copy = message.slice();
  copy[0] = id >>> 8;
  copy[1] = id;
  return copy;
}
