import { createPrivateKey, X509Certificate } from "node:crypto";
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { decodeText, messageOf, systemCodeOf, type Logger, type TlsServerIdentity } from "@meridian/runtime";
import { readCredentialFile } from "@meridian/runtime/node";
import {
  foldNameText,
  keyFromFiles,
  parseTsigKey,
  parseTsigKeyFile,
  type CookieSecretBytes,
  type ForeignKey,
  type SigningKey,
  type SigningKeys,
  type TsigKey,
} from "../index.ts";
import { canonicalName } from "./config/canonical-name.ts";
import type {
  DnsSettings,
  KeyReference,
  KeySettings,
  NamedFile,
  SigningSettings,
} from "./config/dns-settings.ts";

/** The TSIG keys, cookie secrets and certificates that the settings refer to. */
export interface DnsCredentials {
  /** By lower-case name. */
  readonly keys: ReadonlyMap<string, TsigKey>;
  readonly cookies: CookieSecretBytes | undefined;
  readonly identity: TlsServerIdentity | undefined;
  /** CA certificates in PEM format, by path. */
  readonly cas: ReadonlyMap<string, string>;
}

const cookieSecretsMax = 3;

/**
 * Reads the keys, certificates and cookie secrets, and checks that every referenced key is defined. Errors are appended
 * to `problems` and never quote a secret.
 */
export async function readCredentials(
  settings: DnsSettings,
  problems: string[],
  log: Logger,
): Promise<DnsCredentials> {
  const keys = new Map<string, TsigKey>();
  const unread: KeySettings[] = [];
  // Report an unreadable key once, not again at each reference to it.
  const mayBeUnread = (name: string): boolean =>
    unread.some((each) => each.kind === "named" && canonicalName(each.name) === canonicalName(name));
  for (const each of settings.keys) {
    const read = await readKeys(each, problems, log);
    if (read.length === 0) unread.push(each);
    for (const key of read) {
      const at = each.kind === "named" ? each.at : each.file.at;
      if (keys.has(key.name)) problems.push(`${at}: duplicate TSIG key ${key.name}; keep one`);
      keys.set(key.name, key);
    }
  }
  for (const { name, at } of keyReferences(settings))
    if (!keys.has(foldNameText(name)) && !mayBeUnread(name))
      problems.push(`${at}: TSIG key ${name} not found; define it under keys`);
  const { cookieSecrets, tls } = settings;
  const cas = new Map<string, string>();
  for (const zone of settings.zones) {
    for (const { tls: primaryTls } of zone.kind === "secondary" ? zone.primaries : []) {
      const pem = primaryTls?.ca && (await readNamed(primaryTls.ca, problems));
      if (pem !== undefined) cas.set(primaryTls!.ca!.path, pem);
    }
  }
  return {
    keys,
    cookies: cookieSecrets && (await readCookies(cookieSecrets, problems)),
    identity: tls && (await readIdentity(tls, problems)),
    cas,
  };
}

/** Reads a text file, or appends the error to `problems`. */
async function readNamed(file: NamedFile, problems: string[]): Promise<string | undefined> {
  try {
    return decodeText(await readCredentialFile(file.path), { lossy: true });
  } catch (error) {
    problems.push(unreadable(file, error));
    return undefined;
  }
}

export function unreadable({ path, at }: NamedFile, error: unknown): string {
  return `${at}: cannot read ${path} (${systemCodeOf(error)}); check that it exists and is readable`;
}

function* keyReferences({ zones }: DnsSettings): Generator<KeyReference> {
  for (const zone of zones) {
    const rules = zone.kind === "file" ? (zone.updates?.rules ?? []) : [];
    const primaries = zone.kind === "secondary" ? zone.primaries : [];
    for (const { key } of [...zone.transfers, ...zone.notify, ...rules, ...primaries])
      if (key !== undefined) yield key;
  }
}

async function readKeys(settings: KeySettings, problems: string[], log: Logger): Promise<readonly TsigKey[]> {
  if (settings.kind === "file") {
    const text = await readNamed(settings.file, problems);
    if (text === undefined) return [];
    try {
      const keys = parseTsigKeyFile(text, (problem) =>
        log.warn("ambiguous TSIG key file", { file: settings.file.path, problem }),
      );
      if (keys.length === 0) problems.push(`${settings.file.at}: ${settings.file.path} contains no TSIG key`);
      return keys;
    } catch (error) {
      problems.push(
        `${settings.file.at}: ${settings.file.path} is not a valid HMAC-SHA-2 key file in tsig-keygen format: ${messageOf(error)}`,
      );
      return [];
    }
  }
  const { name, algorithm, secret, at } = settings;
  const text = typeof secret === "string" ? secret : await readNamed(secret, problems);
  if (text === undefined) return [];
  try {
    return [parseTsigKey({ name, algorithm, secret: text.trim() })];
  } catch (error) {
    problems.push(`${at}: ${messageOf(error)}`);
    return [];
  }
}

async function readCookies(file: NamedFile, problems: string[]): Promise<CookieSecretBytes | undefined> {
  const text = await readNamed(file, problems);
  if (text === undefined) return undefined;
  const lines = text
    .matchAll(/[^\n]+/g)
    .map(([line]) => line.replace(/#.*/, "").trim())
    .filter((line) => line !== "")
    .take(cookieSecretsMax + 1)
    .toArray();
  const [active, ...accepted] = lines.map((line) => Uint8Array.from(Buffer.from(line, "hex")));
  if (
    active === undefined ||
    lines.length > cookieSecretsMax ||
    !lines.every((line) => /^[0-9a-fA-F]{32}$/.test(line))
  ) {
    problems.push(
      `${file.at}: ${file.path} must contain 1 to ${cookieSecretsMax} lines of 32 hexadecimal digits; generate one with "openssl rand -hex 16"`,
    );
    return undefined;
  }
  return { active, accepted };
}

async function readIdentity(
  { certificate, privateKey }: { readonly certificate: NamedFile; readonly privateKey: NamedFile },
  problems: string[],
): Promise<TlsServerIdentity | undefined> {
  const certificatePem = await readNamed(certificate, problems);
  const privateKeyPem = await readNamed(privateKey, problems);
  if (certificatePem === undefined || privateKeyPem === undefined) return undefined;
  let parsed: X509Certificate;
  try {
    parsed = new X509Certificate(certificatePem);
  } catch {
    problems.push(`${certificate.at}: ${certificate.path} is not a PEM certificate`);
    return undefined;
  }
  try {
    if (parsed.checkPrivateKey(createPrivateKey(privateKeyPem))) return { certificatePem, privateKeyPem };
    problems.push(`${privateKey.at}: ${privateKey.path} does not match the certificate ${certificate.path}`);
  } catch {
    problems.push(`${privateKey.at}: ${privateKey.path} is not an unencrypted PEM private key`);
  }
  return undefined;
}

/** Reads a zone's own DNSSEC keys, and the public keys of its other signers. */
export async function readSigningKeys(
  origin: string,
  { keys, foreignKeys }: SigningSettings,
  problems: string[],
): Promise<SigningKeys | undefined> {
  const own: SigningKey[] = [];
  const before = problems.length;
  try {
    if (!(await stat(keys.path)).isDirectory()) {
      problems.push(`${keys.at}: ${keys.path} is a file; specify the folder that contains the key files`);
      return undefined;
    }
    const names = (await readdir(keys.path)).filter((name) =>
      name.toLowerCase().startsWith(`k${origin === "." ? "" : origin}.+`),
    );
    for (const name of names.filter((each) => each.endsWith(".private")).sort()) {
      const pair = [name.replace(/private$/, "key"), name].map((file) => ({
        path: join(keys.path, file),
        at: keys.at,
      }));
      const [publicText, privateText] = await Promise.all(pair.map((file) => readNamed(file, problems)));
      if (publicText === undefined || privateText === undefined) continue;
      try {
        own.push(keyFromFiles(origin, { publicText, privateText }));
      } catch (error) {
        problems.push(`${keys.at}: ${join(keys.path, name)}: ${messageOf(error)}`);
      }
    }
  } catch (error) {
    problems.push(unreadable(keys, error));
    return undefined;
  }
  const foreign: ForeignKey[] = [];
  for (const file of foreignKeys) {
    const text = await readNamed(file, problems);
    for (const key of text === undefined ? [] : readForeignKeys(file, { text, problems })) foreign.push(key);
  }
  if (problems.length > before) return undefined;
  if (own.length > 0) return { own, foreign };
  problems.push(
    `${keys.at}: ${keys.path} contains no DNSSEC key for ${origin}; generate one with "meridian dns keygen --zone ${origin} --folder ${keys.path}"`,
  );
  return undefined;
}

/** Parses the DNSKEY records of a `.key` file. Keys with the SEP flag need a DS record. */
function readForeignKeys(
  file: NamedFile,
  { text, problems }: { readonly text: string; readonly problems: string[] },
): readonly ForeignKey[] {
  const keys: ForeignKey[] = [];
  for (const match of text.matchAll(
    /^[^;\s]\S*\s+(?:\d+\s+)?(?:IN\s+)?DNSKEY\s+(\d+)\s+(\d+)\s+(\d+)\s+([A-Za-z0-9+/=\t ]+)/gim,
  )) {
    const [flags = 0, protocol = 0, algorithm = 0] = match.slice(1, 4).map(Number);
    const key = Buffer.from(match[4]!.replace(/\s/g, ""), "base64");
    const dnskey = new Uint8Array(
      Buffer.concat([Uint8Array.of(flags >>> 8, flags & 0xff, protocol, algorithm), key]),
    );
    keys.push({ dnskey, wantsDs: (flags & 1) !== 0 });
  }
  if (keys.length === 0)
    problems.push(
      `${file.at}: ${file.path} contains no single-line DNSKEY record; use the public key file, which ends in .key`,
    );
  return keys;
}
