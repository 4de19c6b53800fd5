import { DnsError } from "../dns-error.ts";
import { octetsFromBase64 } from "../message/rdata-field.ts";
import { foldName, nameFromText, nameToText } from "../name/name.ts";

/** The supported HMAC algorithms (RFC 8945 §6). MD5 and SHA-1 are rejected. */
export type TsigAlgorithm = "hmac-sha224" | "hmac-sha256" | "hmac-sha384" | "hmac-sha512";

/** A TSIG key: a named shared secret that is valid with one algorithm. */
export interface TsigKey {
  /** In lower case, without the trailing dot. */
  readonly name: string;
  readonly algorithm: TsigAlgorithm;
  readonly secret: Uint8Array;
  /** Minimum accepted length of a truncated MAC in bytes (RFC 8945 §5.2.4). Default: the full length. */
  readonly macOctetsMin?: number;
}

/** A TSIG key as written in a Kubernetes Secret or a configuration file. */
export interface TsigKeyText {
  readonly name: string;
  /** For example `hmac-sha256`. `hmac-sha256-128` also accepts MACs truncated to 128 bits. */
  readonly algorithm: string;
  /** Base64. */
  readonly secret: string;
}

const macOctetsByAlgorithm: Readonly<Record<TsigAlgorithm, number>> = {
  "hmac-sha224": 28,
  "hmac-sha256": 32,
  "hmac-sha384": 48,
  "hmac-sha512": 64,
};
const algorithms = Object.keys(macOctetsByAlgorithm) as TsigAlgorithm[];
/** Shorter secrets can be guessed. */
const secretOctetsMin = 8;
/** Removing the whitespace from a secret takes up to 30 times its size. */
const secretCharactersMax = 65_536;

/**
 * Parses and validates a TSIG key.
 *
 * @throws DnsError `BadKey`. The error never contains the secret.
 */
export function parseTsigKey({ name, algorithm, secret }: TsigKeyText): TsigKey {
  let folded: string;
  try {
    folded = nameToText(foldName(nameFromText(name.trim())));
  } catch {
    // Do not quote the name: it may be a whole `algorithm:name:secret` in the wrong field.
    throw new DnsError("BadKey", "the TSIG key name is not a valid domain name");
  }
  const known = readAlgorithm(algorithm.trim(), folded);
  if (secret.length > secretCharactersMax) {
    throw new DnsError(
      "BadKey",
      `the secret of key ${folded} exceeds ${secretCharactersMax} characters; generate a key with tsig-keygen`,
    );
  }
  const octets = readBase64(secret);
  if (octets === undefined) {
    throw new DnsError("BadKey", `the secret of key ${folded} is not valid base64`);
  }
  if (octets.length < secretOctetsMin) {
    throw new DnsError(
      "BadKey",
      `the secret of key ${folded} is ${octets.length} bytes; it must be at least ${secretOctetsMin}`,
    );
  }
  return { name: folded, secret: octets, ...known };
}

/** Returns the length of an untruncated MAC. */
export function macOctets(algorithm: TsigAlgorithm): number {
  return macOctetsByAlgorithm[algorithm];
}

function readAlgorithm(text: string, key: string): Pick<TsigKey, "algorithm" | "macOctetsMin"> {
  const [, base = "", bits] = /^(.*?)(?:-(\d{1,9}))?\.?$/.exec(text.toLowerCase()) ?? [];
  const algorithm = algorithms.find((known) => known === base);
  if (algorithm === undefined) {
    // Quote the text only if it looks like an algorithm name. It may be a secret in the wrong field.
    const shown = /^(hmac|gss|md5|sha)[\w.-]{0,24}$/i.test(text) ? `algorithm "${text}"` : "the algorithm";
    throw new DnsError(
      "BadKey",
      `${shown} of key ${key} is not supported; use one of ${algorithms.join(", ")}`,
    );
  }
  if (bits === undefined) return { algorithm };
  const octets = Number(bits) / 8;
  // RFC 8945 §5.2.2.1: at least 10 octets and at least half of the hash length.
  if (
    !Number.isInteger(octets) ||
    octets < Math.max(10, macOctets(algorithm) / 2) ||
    octets > macOctets(algorithm)
  ) {
    throw new DnsError(
      "BadKey",
      `${text} of key ${key} has an invalid MAC truncation length; remove the -${bits}`,
    );
  }
  return { algorithm, macOctetsMin: octets };
}

function readBase64(text: string): Uint8Array | undefined {
  const packed = text.replace(/\s+/g, "");
  if (packed.length % 4 !== 0 || !/^[A-Za-z0-9+/]*={0,2}$/.test(packed)) return undefined;
  return octetsFromBase64(packed);
}
