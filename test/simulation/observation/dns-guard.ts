import type { Authority } from "@meridian/dns";
import type { AnswerDatagram } from "@meridian/runtime";

const maxUdpBytes = 1232;
const plainUdpBytes = 512;

/** Checks every datagram that a DNS server receives, and its response. */
export class DnsGuard {
  readonly #onViolation: (message: string) => void;

  constructor(onViolation: (message: string) => void) {
    this.#onViolation = onViolation;
  }

  /**
   * Wraps `answer` to check that responses fit the size limit, responses get no reply, and no datagram changes a zone.
   */
  watching(name: string, answer: AnswerDatagram, authority: () => Authority | undefined): AnswerDatagram {
    // oxlint-disable-next-line max-params -- the shape of AnswerDatagram
    return (input, offset, length, client, output) => {
      const serials = serialsOf(authority());
      const isAnswer = length > 2 && (input[offset + 2]! & 0x80) !== 0;
      const limit = Math.min(maxUdpBytes, payloadSize(input.subarray(offset, offset + length)));
      const size = answer(input, offset, length, client, output);
      if (isAnswer && size > 0) this.#onViolation(`${name} replied to a DNS response with ${size} bytes`);
      if (size > limit) this.#onViolation(`${name} sent ${size} bytes, but the limit is ${limit}`);
      if (length < 12 && size > 0)
        this.#onViolation(`${name} replied to a datagram of ${length} bytes, shorter than a DNS header`);
      if (serialsOf(authority()) !== serials)
        this.#onViolation(`a datagram from ${client.address} changed a zone of ${name}`);
      return size;
    };
  }
}

function serialsOf(authority: Authority | undefined): string {
  let text = "";
  for (const zone of authority?.zones ?? []) text += `${zone.serial} `;
  return text;
}

/** The UDP payload size in a query's OPT record, or 512. Finds the record by scanning for the root name and type 41. */
function payloadSize(message: Uint8Array): number {
  let size = plainUdpBytes;
  for (let at = 12; at + 11 <= message.length; at++) {
    if (message[at] === 0 && message[at + 1] === 0 && message[at + 2] === 41)
      size = Math.max(size, (message[at + 3]! << 8) | message[at + 4]!);
  }
  return size;
}
