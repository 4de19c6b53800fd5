import {
  DnsError,
  keyFromFiles,
  parseTsigKeyFile,
  type CookieSecretBytes,
  type SigningKey,
  type TsigKey,
} from "@meridian/dns";
import type { Secret } from "@meridian/kube";
import { decodeText } from "@meridian/runtime";
import { canonicalName } from "../names/dns-name.ts";

/** The label of Secrets in the operator's namespace that hold DNS keys. Its value is the kind of key. */
export const dnsKeysLabel = "meridian/dns-keys";

/** The DNS keys from one or more Secrets. */
export interface DnsKeys {
  readonly tsig: readonly TsigKey[];
  /** TSIG keys that sign updates of parent zones. This cluster's DNS server does not accept them. */
  readonly parent: readonly TsigKey[];
  readonly cookies: CookieSecretBytes | undefined;
  /** DNSSEC keys by lower-case zone name. */
  readonly signing: ReadonlyMap<string, readonly SigningKey[]>;
  /** Lower-case names of zones that must not be signed, even if they have keys. */
  readonly unsigned: readonly string[];
}

const acceptedMax = 2;
const noKeys: DnsKeys = { tsig: [], parent: [], cookies: undefined, signing: new Map(), unsigned: [] };

/**
 * Parses a Secret according to the value of its label:
 * - `tsig`, `parent`: each entry is a key file in `tsig-keygen` format.
 * - `cookies`: `active` is 32 hexadecimal digits, and `accepted` has up to two more such secrets.
 * - `dnssec`: pairs of `<name>.key` and `<name>.private` entries in BIND format. The DNSKEY's owner is the zone.
 * - `unsigned`: `zones` lists the zones that must no longer be signed.
 *
 * @returns the keys, or a one-line error message that contains no key material
 */
export function readDnsSecret(secret: Secret): DnsKeys | string {
  const kind = secret.metadata.labels?.[dnsKeysLabel];
  const texts = new Map(
    Object.entries(secret.data ?? {}).map(([key, value]) => [
      key,
      decodeText(Buffer.from(value, "base64"), { lossy: true }),
    ]),
  );
  try {
    switch (kind) {
      case "tsig":
        return { ...noKeys, tsig: [...texts].flatMap(readTsigKeys) };
      case "parent":
        return { ...noKeys, parent: [...texts].flatMap(readTsigKeys) };
      case "cookies":
        return { ...noKeys, cookies: readCookieSecrets(texts) };
      case "dnssec":
        return { ...noKeys, signing: readSigningKeys(texts) };
      case "unsigned":
        return { ...noKeys, unsigned: readZoneNames(texts.get("zones")) };
      case undefined:
      default:
        return `the label ${dnsKeysLabel} must be tsig, parent, dnssec, unsigned or cookies`;
    }
  } catch (error) {
    if (error instanceof DnsError) return error.message;
    throw error;
  }
}

/** Merges the keys of several Secrets. If several have cookie secrets, the first wins. */
export function mergeDnsKeys(all: readonly DnsKeys[]): DnsKeys {
  const signing = new Map<string, readonly SigningKey[]>();
  for (const [zone, own] of all.flatMap((keys) => [...keys.signing]))
    signing.set(zone, [...(signing.get(zone) ?? []), ...own]);
  return {
    tsig: all.flatMap((keys) => keys.tsig),
    parent: all.flatMap((keys) => keys.parent),
    cookies: all.find((keys) => keys.cookies !== undefined)?.cookies,
    signing,
    unsigned: all.flatMap((keys) => keys.unsigned),
  };
}

function readTsigKeys([name, text]: readonly [string, string]): readonly TsigKey[] {
  try {
    return parseTsigKeyFile(text);
  } catch (error) {
    if (!(error instanceof DnsError)) throw error;
    throw new DnsError(
      "BadKey",
      `${name} must contain HMAC-SHA-2 keys in tsig-keygen format: ${error.message}`,
    );
  }
}

function readCookieSecrets(texts: ReadonlyMap<string, string>): CookieSecretBytes {
  const [active] = readHexSecrets(texts.get("active"));
  if (active === undefined) throw new DnsError("BadKey", "the entry active must be 32 hexadecimal digits");
  const accepted = readHexSecrets(texts.get("accepted"));
  if (accepted.length > acceptedMax)
    throw new DnsError(
      "BadKey",
      `the entry accepted must have at most ${acceptedMax} secrets: the next one and the previous one`,
    );
  return { active, accepted };
}

function readHexSecrets(text = ""): readonly Uint8Array[] {
  return Array.from(text.matchAll(/[^\s,]+/g), ([line]) => {
    if (!/^[0-9a-fA-F]{32}$/.test(line))
      throw new DnsError(
        "BadKey",
        "a cookie secret must be 32 hexadecimal digits; generate one with openssl rand -hex 16",
      );
    return Uint8Array.from(Buffer.from(line, "hex"));
  });
}

function readSigningKeys(texts: ReadonlyMap<string, string>): ReadonlyMap<string, readonly SigningKey[]> {
  const signing = new Map<string, SigningKey[]>();
  for (const [name, privateText] of texts) {
    if (!name.endsWith(".private")) continue;
    const publicName = `${name.slice(0, -".private".length)}.key`;
    const publicText = texts.get(publicName);
    if (publicText === undefined) throw new DnsError("BadKey", `${name} has no matching ${publicName}`);
    const zone = /^([^;\s]\S*)\s+(?:\d+\s+)?(?:IN\s+)?DNSKEY\s/im.exec(publicText)?.[1];
    if (zone === undefined) throw new DnsError("BadKey", `${publicName} has no DNSKEY record`);
    const folded = canonicalName(zone);
    signing.set(folded, [...(signing.get(folded) ?? []), keyFromFiles(zone, { publicText, privateText })]);
  }
  if (signing.size === 0) throw new DnsError("BadKey", "no pair of .key and .private entries found");
  return signing;
}

function readZoneNames(text = ""): readonly string[] {
  const zones = text.split(/[\s,]+/).filter((name) => name !== "");
  if (zones.length === 0) throw new DnsError("BadKey", "the entry zones must list at least one zone");
  return zones.map(canonicalName);
}
