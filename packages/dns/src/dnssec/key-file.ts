import { createPrivateKey } from "node:crypto";
import { DnsError } from "../dns-error.ts";
import { octetsFromBase64, octetsToBase64 } from "../message/rdata-field.ts";
import { rdataFromText, rdataToText } from "../message/rdata.ts";
import { typeDnskey } from "../message/type-numbers.ts";
import { equalNames, nameFromText, nameToAbsoluteText, type Name } from "../name/name.ts";
import {
  algorithmEcdsaP256,
  dnskeyFlags,
  dnskeyOf,
  keyFromScalar,
  keyTagOf,
  type KeyTimes,
  type SigningKey,
} from "./signing-key.ts";

/** The contents of a BIND key pair: `Kname.+013+12345.key` and `Kname.+013+12345.private`. */
export interface KeyFiles {
  readonly publicText: string;
  readonly privateText: string;
}

/** The contents of a BIND key pair and its file name without the `.key` or `.private` extension. */
export interface NamedKeyFiles extends KeyFiles {
  readonly baseName: string;
}

/** Lines are matched one at a time, because splitting a large file takes many times its size. */
const linePattern = /[^\n]+/g;
/** A P-256 key needs about 100 characters. The limit keeps a large file from being tokenized. */
const dnskeyTextMax = 4_096;

const timeFields: ReadonlyMap<string, keyof KeyTimes> = new Map([
  ["Publish", "publish"],
  ["Activate", "activate"],
  ["Inactive", "retire"],
  ["Delete", "remove"],
]);

/**
 * Parses a BIND key pair (Private-key-format v1.2 or v1.3) and its timing metadata. A key without timing metadata is
 * published and active. SyncPublish and SyncDelete are ignored: a SEP key is in the CDS RRset from publication to
 * retirement.
 *
 * @throws DnsError `BadKey`. The error never contains private key material.
 */
export function keyFromFiles(zone: string, { publicText, privateText }: KeyFiles): SigningKey {
  const fields = new Map<string, string>();
  for (const [line] of privateText.matchAll(linePattern)) {
    const colon = line.indexOf(":");
    if (colon > 0) fields.set(line.slice(0, colon).trim(), line.slice(colon + 1).trim());
  }
  if (!(fields.get("Private-key-format") ?? "").startsWith("v1."))
    throw new DnsError(
      "BadKey",
      'the private key file has no "Private-key-format: v1.x" line; use the .private file',
    );
  const algorithm = Number.parseInt(fields.get("Algorithm") ?? "", 10);
  if (algorithm !== algorithmEcdsaP256)
    throw new DnsError(
      "BadKey",
      `unsupported DNSSEC algorithm ${algorithm}; only 13 (ECDSAP256SHA256) is supported for signing`,
    );
  const dnskey = readPublicText(publicText, nameFromText(zone));
  const flags = (dnskey[0]! << 8) | dnskey[1]!;
  const key = keyFromScalar(scalarFromText(fields.get("PrivateKey") ?? ""), {
    secureEntryPoint: (flags & dnskeyFlags.secureEntryPoint) !== 0,
    times: readTimes(fields),
  });
  if (Buffer.compare(dnskeyOf(key), dnskey) !== 0)
    throw new DnsError(
      "BadKey",
      `the .key file (tag ${keyTagOf(dnskey)}) does not match the .private file; use both files of one key pair`,
    );
  return key;
}

/** Formats a key pair as BIND key files. `privateText` is secret. */
export function keyToFiles(zone: string, key: SigningKey): NamedKeyFiles {
  const owner = nameToAbsoluteText(nameFromText(zone));
  const dnskey = dnskeyOf(key);
  const tag = String(keyTagOf(dnskey)).padStart(5, "0");
  const lines = [
    "Private-key-format: v1.3",
    "Algorithm: 13 (ECDSAP256SHA256)",
    `PrivateKey: ${octetsToBase64(key.privateKey)}`,
    `Created: ${timestampToText(key.times.publish)}`,
  ];
  for (const [field, time] of timeFields) {
    const seconds = key.times[time];
    if (seconds !== undefined) lines.push(`${field}: ${timestampToText(seconds)}`);
  }
  return {
    baseName: `K${owner}+013+${tag}`,
    publicText: `${owner} IN DNSKEY ${rdataToText(typeDnskey, dnskey)}\n`,
    privateText: `${lines.join("\n")}\n`,
  };
}

/**
 * Parses a PEM private key (PKCS #8, or SEC 1 as written by OpenSSL). PEM has no SEP flag or timing metadata, so
 * `fields` supplies them.
 *
 * @throws DnsError `BadKey`. The error never contains private key material.
 */
export function keyFromPem(pem: string, fields: Pick<SigningKey, "secureEntryPoint" | "times">): SigningKey {
  let jwk: { readonly crv?: string; readonly d?: string };
  try {
    jwk = createPrivateKey(pem).export({ format: "jwk" });
  } catch {
    // Omit the cause, because it may quote the key.
    throw new DnsError(
      "BadKey",
      "invalid private key: expected unencrypted PEM; generate one with openssl genpkey",
    );
  }
  if (jwk.crv !== "P-256" || jwk.d === undefined)
    throw new DnsError(
      "BadKey",
      "the private key must use the P-256 curve; generate one with openssl genpkey -algorithm EC -pkeyopt ec_paramgen_curve:P-256",
    );
  return keyFromScalar(Uint8Array.from(Buffer.from(jwk.d, "base64url")), fields);
}

function readPublicText(text: string, zone: Name): Uint8Array {
  for (const [line] of text.matchAll(linePattern)) {
    const match = /^(\S+)\s+(?:\d+\s+)?(?:IN\s+)?DNSKEY\s+([^;]+)/i.exec(line);
    if (match === null) continue;
    if (!equalNames(nameFromText(match[1]!), zone))
      throw new DnsError(
        "BadKey",
        `the key belongs to zone ${match[1]!}, not ${nameToAbsoluteText(zone)}; use a key for this zone`,
      );
    const data = match[2]!.trim();
    if (data.length > dnskeyTextMax)
      throw new DnsError(
        "BadKey",
        `the DNSKEY record has over ${dnskeyTextMax} characters; copy the .key file again`,
      );
    return rdataFromText(typeDnskey, data);
  }
  throw new DnsError("BadKey", "the public key file has no DNSKEY record; use the .key file");
}

function scalarFromText(text: string): Uint8Array {
  try {
    return octetsFromBase64(text);
  } catch {
    throw new DnsError(
      "BadKey",
      "PrivateKey in the private key file is not valid base64; copy the file again",
    );
  }
}

function readTimes(fields: ReadonlyMap<string, string>): KeyTimes {
  const times: Partial<Record<keyof KeyTimes, number>> = {};
  for (const [field, time] of timeFields) {
    const text = fields.get(field);
    if (text !== undefined) times[time] = timestampFromText(text, field);
  }
  if (times.publish !== undefined) return { ...times, publish: times.publish };
  const publish = Math.min(0, times.activate ?? 0);
  return { activate: 0, ...times, publish };
}

function timestampFromText(text: string, field: string): number {
  const parts = /^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)(\d\d)/.exec(text);
  if (parts === null)
    throw new DnsError("BadKey", `invalid ${field} time in the private key file; expected YYYYMMDDHHMMSS`);
  const [year, month, day, hour, minute, second] = parts.slice(1).map(Number);
  return Date.UTC(year!, month! - 1, day, hour, minute, second) / 1000;
}

function timestampToText(seconds: number): string {
  return new Date(seconds * 1000).toISOString().slice(0, 19).replace(/[-:T]/g, "");
}
