import type { Clock } from "@meridian/runtime";
import { SignedRequest, type SingleReplyVerdict } from "../tsig/signed-request.ts";
import type { TsigKey } from "../tsig/tsig-key.ts";

export type CheckedReply = SingleReplyVerdict;

/** A request ready to send, and the function that verifies its responses. */
export interface PreparedRequest {
  readonly octets: Uint8Array;
  readonly accept: (reply: Uint8Array) => CheckedReply;
}

/** Prepares a request for sending. Call it after setting the message ID, which TSIG covers. */
export type RequestSigner = (message: Uint8Array) => PreparedRequest;

/** Used without a TSIG key: sends requests unchanged and accepts every response. */
const withoutTsig: RequestSigner = (message) => ({
  octets: message,
  accept: (reply) => ({ kind: "verified", message: reply }),
});

/** Returns a function that signs requests with `key`, if there is one, and then accepts only signed responses. */
export function requestSignerFor(options: {
  readonly key: TsigKey | undefined;
  readonly clock: Clock;
  /** How far the server's clock is ahead of the local clock. */
  readonly offsetSeconds: number;
}): RequestSigner {
  const { key, clock, offsetSeconds } = options;
  if (key === undefined) return withoutTsig;
  return (message) => {
    const signed = new SignedRequest(message, { key, clock, offsetSeconds });
    return { octets: signed.message, accept: (reply) => signed.verify(reply) };
  };
}

/** Describes why a response failed TSIG verification. */
export function verificationErrorText({
  reason,
  error,
}: Extract<CheckedReply, { readonly kind: "unproved" }>): string {
  return error === undefined || reason.includes(error) ? reason : `${reason} (unverified error: ${error})`;
}
