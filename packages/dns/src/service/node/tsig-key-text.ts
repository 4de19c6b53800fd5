import type { Random } from "@meridian/runtime";
import { parseTsigKey } from "../../index.ts";

/** The secret length for each algorithm, which is the output size of its hash. */
export const tsigSecretBytes = { "hmac-sha256": 32, "hmac-sha384": 48, "hmac-sha512": 64 } as const;

/** An algorithm that `tsigKeyText` supports. */
export type TsigKeyAlgorithm = keyof typeof tsigSecretBytes;

/** Generates a random TSIG key in `tsig-keygen` format. @throws DnsError if `name` is not a valid key name */
export function tsigKeyText(
  random: Random,
  { name, algorithm }: { readonly name: string; readonly algorithm: TsigKeyAlgorithm },
): string {
  const secret = Buffer.from(random.bytes(tsigSecretBytes[algorithm])).toString("base64");
  // Parse the key to reject a name that could not be read back.
  const key = parseTsigKey({ name, algorithm, secret });
  return `key "${key.name}" {\n\talgorithm ${algorithm};\n\tsecret "${secret}";\n};`;
}
