import type { Endpoint, Runtime } from "@meridian/runtime";
import { SignedRequest, type SingleReplyVerdict } from "../tsig/signed-request.ts";
import type { TsigKey } from "../tsig/tsig-key.ts";

export type CheckedReply = SingleReplyVerdict;

export interface PreparedRequest {
  readonly octets: Uint8Array;
  readonly accept: (reply: Uint8Array) => CheckedReply;
}

/** Prepares a request for sending. Call it after setting the message ID, which TSIG covers. */
export type RequestSigner = (message: Uint8Array) => PreparedRequest;

/** Returns a function that signs requests with `key`, if there is one, and then accepts only signed responses. */
export function requestSignerFor(
  {
    runtime,
    memory,
  }: { readonly runtime: Runtime; readonly memory: { offsetSeconds(server: Endpoint): number } },
  server: Endpoint,
  key: TsigKey | undefined,
): RequestSigner {
  if (key === undefined)
    return (octets) => ({ octets, accept: (message) => ({ kind: "verified", message }) });
  const options = { key, clock: runtime.clock, offsetSeconds: memory.offsetSeconds(server) };
  return (message) => {
    const signed = new SignedRequest(message, options);
    return { octets: signed.message, accept: (reply) => signed.verify(reply) };
  };
}

export function verificationErrorText({
  reason,
  error,
}: Extract<CheckedReply, { readonly kind: "unverified" }>): string {
  return error === undefined || reason.includes(error) ? reason : `${reason} (unverified error: ${error})`;
}
