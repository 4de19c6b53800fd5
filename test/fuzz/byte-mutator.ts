import { pick, type Integers } from "./fuzz-seed.ts";

const interestingBytes = [0, 1, 10, 13, 0x22, 0x3f, 0x40, 0x5c, 0x7b, 0x7f, 0x80, 0xbf, 0xc0, 0xc1, 0xff];

/** Mutates one sample with a few random bit flips, byte changes, cuts, splices, repetitions and pointers. */
export function mutateBytes(samples: readonly Uint8Array[], integer: Integers): Uint8Array {
  let bytes: Uint8Array = pick(samples, integer).slice();
  for (let change = integer(6); change >= 0; change--) {
    const at = integer(bytes.length + 1);
    switch (integer(8)) {
      case 0:
        if (at < bytes.length) bytes[at]! ^= 1 << integer(8);
        break;
      case 1:
        if (at < bytes.length) bytes[at] = pick(interestingBytes, integer);
        break;
      case 2:
        if (at < bytes.length) bytes[at] = integer(256);
        break;
      case 3:
        bytes = bytes.slice(0, at);
        break;
      case 4:
        bytes = joined(
          bytes,
          Uint8Array.from({ length: integer(40) }, () => integer(256)),
        );
        break;
      case 5: {
        const other = pick(samples, integer);
        bytes = joined(bytes.subarray(0, at), other.subarray(integer(other.length)));
        break;
      }
      case 6: {
        const end = at + integer(30);
        bytes = joined(bytes.subarray(0, end), bytes.subarray(at));
        break;
      }
      default:
        // A DNS compression pointer. For other formats it is just two bytes.
        if (at + 1 < bytes.length) {
          bytes[at] = 0xc0 | integer(2);
          bytes[at + 1] = integer(256);
        }
    }
  }
  return bytes;
}

/** Mutates text in the same way. Invalid UTF-8 becomes U+FFFD. */
export function mutateText(samples: readonly string[], integer: Integers): string {
  const bytes = samples.map((sample) => new TextEncoder().encode(sample));
  return new TextDecoder().decode(mutateBytes(bytes, integer));
}

function joined(...parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}
