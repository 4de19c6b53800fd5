import type { Clock, DatagramClient } from "@meridian/runtime";
import { wallSeconds } from "../wall-seconds.ts";
import type { CookieSecrets } from "./cookie-secrets.ts";
import { readHalf, SipHash } from "./sip-hash.ts";

const clientOctets = 8;
/** The maximum age and clock skew of a server cookie, and the age at which it is renewed (RFC 9018 §4.3). */
const ageSecondsMax = 3_600;
const aheadSecondsMax = 300;
const renewSeconds = 1_800;

/** Size of the COOKIE option data in responses: an 8-octet client cookie and a 16-octet server cookie (RFC 9018 §4). */
export const cookieOctets = 24;

/** Size of the cache of valid cookies. Clients repeat their cookies, and a lookup is faster than hashing. */
const cacheEntries = 256;
/** Size of a cache entry: cookie, client address and address length. A length of 0 marks an empty entry. */
const cacheEntryBytes = cookieOctets + 16 + 1;

/** The result of validating a server cookie. `none` means that the query has no server cookie. */
export type CookieVerdict = "none" | "valid" | "bad";

export interface CookieSource {
  readonly input: Uint8Array;
  readonly at: number;
  /** Length of the option data. Defaults to that of a client cookie alone. */
  readonly length?: number;
  readonly client: DatagramClient;
}

/** Generates and validates server cookies (RFC 9018). A valid cookie shows that the client's address is not spoofed. */
export class ServerCookie {
  readonly #secrets: CookieSecrets | undefined;
  readonly #clock: Clock;
  readonly #block: Uint8Array = new Uint8Array(32);
  /** Recently validated cookies of the active secret, each with its client's address. */
  readonly #cache: Uint8Array = new Uint8Array(cacheEntries * cacheEntryBytes);
  /** One per secret. The first generates cookies, and all are used for validation. */
  #hashes: readonly SipHash[] = [];
  #version = -1;
  /** Whether the last validated cookie can be echoed instead of renewed. */
  #isFresh = false;

  /** @param options either a fixed `secret`, or `secrets` that can be rotated */
  constructor(options: {
    readonly secret?: Uint8Array;
    readonly secrets?: CookieSecrets;
    readonly clock: Clock;
  }) {
    this.#secrets = options.secrets;
    this.#clock = options.clock;
    if (options.secret !== undefined) this.#hashes = [new SipHash(options.secret)];
  }

  verify({ input, at, length = clientOctets, client }: CookieSource): CookieVerdict {
    this.#isFresh = false;
    if (length === clientOctets) return "none";
    if (length !== cookieOctets || input[at + 8] !== 1) return "bad";
    const seconds = readUint32(input, at + 12);
    // The timestamp has 32 bits, so compare it with serial number arithmetic (RFC 9018 §4.3).
    const age = (this.#seconds() - seconds) | 0;
    if (age > ageSecondsMax || age < -aheadSecondsMax) return "bad";
    this.#refresh();
    const cacheAt = cacheOffsetOf(input, at + 16);
    if (this.#isCached(cacheAt, { input, at, client })) {
      this.#isFresh = age <= renewSeconds;
      return "valid";
    }
    const hashLength = this.#fill({ input, at, client });
    for (let index = 8; index < 16; index++) this.#block[index] = input[at + index]!;
    const hashes = this.#hashes;
    // oxlint-disable-next-line typescript/prefer-for-of -- iterating costs a tenth of a hash
    for (let index = 0; index < hashes.length; index++) {
      const hash = hashes[index]!;
      hash.hash(this.#block, hashLength);
      const difference = (hash.low ^ readHalf(input, at + 16)) | (hash.high ^ readHalf(input, at + 20));
      if (difference !== 0) continue;
      this.#isFresh = age <= renewSeconds && index === 0;
      if (index === 0) this.#addToCache(cacheAt, { input, at, client });
      return "valid";
    }
    return "bad";
  }

  /**
   * Writes the response cookie and returns the offset after it. Echoes the cookie that `verify` just accepted if it is
   * fresh, and otherwise generates a new one.
   */
  write(output: Uint8Array, outputAt: number, source: CookieSource): number {
    if (this.#isFresh) {
      for (let index = 0; index < cookieOctets; index++)
        output[outputAt + index] = source.input[source.at + index]!;
      return outputAt + cookieOctets;
    }
    this.#refresh();
    const length = this.#fill(source);
    const block = this.#block;
    block[8] = 1;
    block.fill(0, 9, 12);
    writeUint32(block, 12, this.#seconds());
    const hash = this.#hashes[0]!;
    hash.hash(block, length);
    for (let index = 0; index < 16; index++) output[outputAt + index] = block[index]!;
    writeHalf(output, outputAt + 16, hash.low);
    writeHalf(output, outputAt + 20, hash.high);
    return outputAt + cookieOctets;
  }

  reset(): void {
    this.#isFresh = false;
  }

  #seconds(): number {
    return wallSeconds(this.#clock) >>> 0;
  }

  /**
   * Copies the client cookie and address into the hash input and returns its length. The caller adds version and time.
   */
  #fill({ input, at, client }: CookieSource): number {
    const block = this.#block;
    for (let index = 0; index < clientOctets; index++) block[index] = input[at + index]!;
    const { octets, octetCount } = client;
    for (let index = 0; index < octetCount; index++) block[16 + index] = octets[index]!;
    return 16 + octetCount;
  }

  /** Whether the cache entry at `cacheAt` holds this cookie and client. Compares in constant time. */
  #isCached(cacheAt: number, { input, at, client }: CookieSource): boolean {
    const cache = this.#cache;
    const { octets, octetCount } = client;
    let difference = cache[cacheAt + cacheEntryBytes - 1]! ^ octetCount;
    for (let index = 0; index < cookieOctets; index++)
      difference |= cache[cacheAt + index]! ^ input[at + index]!;
    for (let index = 0; index < octetCount; index++)
      difference |= cache[cacheAt + cookieOctets + index]! ^ octets[index]!;
    return difference === 0;
  }

  #addToCache(cacheAt: number, { input, at, client }: CookieSource): void {
    const cache = this.#cache;
    const { octets, octetCount } = client;
    for (let index = 0; index < cookieOctets; index++) cache[cacheAt + index] = input[at + index]!;
    for (let index = 0; index < octetCount; index++) cache[cacheAt + cookieOctets + index] = octets[index]!;
    cache[cacheAt + cacheEntryBytes - 1] = octetCount;
  }

  #refresh(): void {
    const secrets = this.#secrets;
    if (secrets === undefined || secrets.version === this.#version) return;
    const { version, all } = secrets.read();
    this.#version = version;
    this.#cache.fill(0);
    this.#hashes = all.map((secret) => new SipHash(secret));
  }
}

function readUint32(octets: Uint8Array, at: number): number {
  return ((octets[at]! << 24) | (octets[at + 1]! << 16) | (octets[at + 2]! << 8) | octets[at + 3]!) >>> 0;
}

function writeUint32(octets: Uint8Array, at: number, value: number): void {
  octets[at] = value >>> 24;
  octets[at + 1] = value >>> 16;
  octets[at + 2] = value >>> 8;
  octets[at + 3] = value;
}

function writeHalf(octets: Uint8Array, at: number, value: number): void {
  octets[at] = value;
  octets[at + 1] = value >>> 8;
  octets[at + 2] = value >>> 16;
  octets[at + 3] = value >>> 24;
}

/** Returns the offset of a cookie's cache entry, selected by the last byte of its hash. */
function cacheOffsetOf(input: Uint8Array, hashAt: number): number {
  return (input[hashAt + 7]! % cacheEntries) * cacheEntryBytes;
}
