import { headerOctets, rcode } from "../message/header.ts";
import { composeMessage, tryParseMessage } from "../message/message.ts";
import { OctetReader } from "../message/octets.ts";
import { typeOpt } from "../message/type-numbers.ts";
import { readName } from "../message/wire-name.ts";
import { foldName, nameToText, type Name } from "../name/name.ts";

export interface TransferRequest {
  readonly id: number;
  /** The zone name in its original case. */
  readonly zone: Name;
  /** The zone name in lower case, without the trailing dot. */
  readonly origin: string;
  /** The client's serial (RFC 1995 §3), or `undefined` for AXFR. */
  readonly haveSerial: number | undefined;
  /** The question section as received. */
  readonly question: Uint8Array;
  readonly hasEdns: boolean;
  /** Maximum size of a UDP response to this client. */
  readonly payloadSize: number;
}

/** The response code and Extended DNS Error (RFC 8914) of a rejected transfer. */
export interface TransferRefusal {
  readonly rcode: number;
  readonly extendedError?: number;
}

/** Parses an AXFR or IXFR request. Returns a response code if it is invalid. */
export function readTransferRequest(octets: Uint8Array): TransferRequest | number {
  const message = tryParseMessage(octets);
  if (message === undefined) return rcode.formErr;
  const [query] = message.questions;
  if (query === undefined || message.questions.length !== 1 || message.opcode !== 0) return rcode.formErr;
  if (query.class !== 1) return rcode.refused;
  let haveSerial: number | undefined;
  if (query.type === "IXFR") {
    const soa = message.authority.find((record) => record.type === "SOA");
    if (soa === undefined) return rcode.formErr;
    haveSerial = Number(soa.data.split(" ")[2]);
  } else if (query.type !== "AXFR") {
    return rcode.formErr;
  }
  const reader = new OctetReader(octets, headerOctets);
  const zone = readName(reader);
  return {
    id: message.id,
    zone,
    origin: nameToText(foldName(zone)),
    haveSerial,
    question: octets.slice(headerOctets, reader.at + 4),
    hasEdns: message.edns !== undefined,
    payloadSize: Math.min(1232, Math.max(512, message.edns?.payloadSize ?? 512)),
  };
}

/** Builds an error response. It includes the Extended DNS Error if the request used EDNS. */
export function composeRefusal(
  request: Uint8Array,
  { rcode: code, extendedError }: TransferRefusal,
): Uint8Array {
  // A malformed request gets only a header.
  const query = tryParseMessage(request);
  const options =
    extendedError === undefined
      ? []
      : [{ code: 15, octets: Uint8Array.of(extendedError >>> 8, extendedError) }];
  return composeMessage({
    id: (request[0]! << 8) | request[1]!,
    response: true,
    rcode: code,
    questions: query?.questions ?? [],
    ...(query?.edns === undefined
      ? {}
      : { edns: { payloadSize: 1232, version: 0, dnssecOk: false, options } }),
  });
}

/** An OPT record without options (RFC 6891 §6.1.2). */
export const plainOpt: Uint8Array = Uint8Array.of(0, 0, typeOpt, 1232 >>> 8, 1232 & 0xff, 0, 0, 0, 0, 0, 0);
