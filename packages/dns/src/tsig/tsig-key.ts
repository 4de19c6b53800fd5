import { DnsError } from "../dns-error.ts";
import { foldName, nameFromText, nameToText } from "../name/name.ts";

/** The HMACs that are taken (RFC 8945 §6). MD5 and SHA-1 are refused. */
export type TsigAlgorithm = "hmac-sha224" | "hmac-sha256" | "hmac-sha384" | "hmac-sha512";

/** A shared secret, and the one algorithm that it is used with. */
export interface TsigKey {
  /** Folded to lower case, without the trailing dot. */
  readonly name: string;
  readonly algorithm: TsigAlgorithm;
  readonly secret: Uint8Array;
  /** Least octets of a MAC that are believed (RFC 8945 §5.2.4). Absent: all. */
  readonly macOctetsMin?: number;
}

/** A key as it stands in a Secret or a configuration. */
export interface TsigKeyText {
  readonly name: string;
  /** Such as `hmac-sha256`; `hmac-sha256-128` also believes MACs cut to 128 bits. */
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
const algorithmsByName: ReadonlyMap<string, TsigAlgorithm> = new Map(
  (Object.keys(macOctetsByAlgorithm) as TsigAlgorithm[]).map((algorithm) => [algorithm, algorithm]),
);
/** Shorter secrets can be guessed. */
const secretOctetsMin = 8;

/** Reads a key. The message of an error never has the secret. @throws DnsError `BadKey` */
export function parseTsigKey({ name, algorithm, secret }: TsigKeyText): TsigKey {
  let folded: string;
  try {
    folded = nameToText(foldName(nameFromText(name.trim())));
  } catch {
    // Not quoted: it may be a whole `algorithm:name:secret` in the wrong field.
    throw new DnsError("BadKey", "the TSIG key name is not a valid domain name");
  }
  const known = readAlgorithm(algorithm.trim(), folded);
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

/** Octets of a whole MAC. */
export function macOctets(algorithm: TsigAlgorithm): number {
  return macOctetsByAlgorithm[algorithm];
}

function readAlgorithm(text: string, key: string): Pick<TsigKey, "algorithm" | "macOctetsMin"> {
  const [, base = "", bits] = /^(.*?)(?:-(\d+))?\.?$/.exec(text.toLowerCase()) ?? [];
  const algorithm = algorithmsByName.get(base);
  if (algorithm === undefined) {
    // Anything else may be a secret in the wrong field.
    const shown = /^(hmac|gss|md5|sha)[\w.-]{0,24}$/i.test(text) ? `algorithm "${text}"` : "the algorithm";
    throw new DnsError(
      "BadKey",
      `${shown} of key ${key} is not supported; use one of ${[...algorithmsByName.keys()].join(", ")}`,
    );
  }
  if (bits === undefined) return { algorithm };
  const octets = Number(bits) / 8;
  // RFC 8945 §5.2.2.1: not under 10 octets, nor under half of the hash.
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
  return Uint8Array.from(atob(packed), (character) => character.charCodeAt(0));
}
