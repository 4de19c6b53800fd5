import type { Random } from "@meridian/runtime";
import { DnsError } from "../dns-error.ts";
import { keyFromScalar, type SigningKey } from "./signing-key.ts";

const triesMax = 4;

/** Generates an ECDSA P-256 key pair. `random` must be cryptographically secure, as it is in the Node.js runtime. */
export function generateKey(
  random: Random,
  fields: Pick<SigningKey, "secureEntryPoint" | "times">,
): SigningKey {
  for (let left = triesMax; ; left--) {
    try {
      // 32 random bytes are an invalid P-256 scalar with a probability of about 2^-32.
      return keyFromScalar(random.bytes(32), fields);
    } catch (error) {
      if (left === 1 || !(error instanceof DnsError) || error.cause === undefined) throw error;
    }
  }
}
