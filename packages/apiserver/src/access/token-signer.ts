import {
  createHash,
  createPrivateKey,
  createPublicKey,
  generateKeyPair,
  type KeyObject,
  sign,
  verify,
  type webcrypto,
} from "node:crypto";
import { promisify } from "node:util";
import type { Random } from "@meridian/runtime";
import type { Storage } from "../storage/storage.ts";

/** A JWT signature algorithm (RFC 7518, RFC 8037). */
export type TokenAlgorithm = "EdDSA" | "RS256";

/** Outside the prefix of API objects, so that no request can read it. The value is a PKCS #8 key in PEM. */
const storageKey = "/meridian/service-account-key";

/** The PKCS #8 encoding of an Ed25519 key, up to its 32 random bytes (RFC 8410 §7). */
const ed25519Prefix = Buffer.from("302e020100300506032b657004220420", "hex");

interface SigningKey {
  readonly privateKey: KeyObject;
  readonly publicKey: KeyObject;
  readonly digest: "sha256" | null;
  readonly header: { readonly alg: TokenAlgorithm; readonly kid: string };
}

/** Signs and verifies JWTs with a key that is generated on first use and shared through the store. */
export class TokenSigner {
  readonly #storage: Storage;
  readonly #random: Random;
  readonly #algorithm: TokenAlgorithm;
  /** The parsed form of the stored value. */
  readonly #parsed = new WeakMap<Uint8Array, SigningKey>();
  /** Shared by concurrent requests, because an RSA key takes long to generate. */
  #generated: Promise<KeyObject> | undefined;

  /** `algorithm` applies only if the store has no key yet. */
  constructor(storage: Storage, random: Random, algorithm: TokenAlgorithm) {
    this.#storage = storage;
    this.#random = random;
    this.#algorithm = algorithm;
  }

  async sign(claims: object): Promise<string> {
    const { digest, header, privateKey } = await this.#key();
    const content = `${encoded(header)}.${encoded(claims)}`;
    return `${content}.${sign(digest, Buffer.from(content), privateKey).toString("base64url")}`;
  }

  /** Returns the claims of a token that `sign` made, and `undefined` for any other text. */
  async verify(token: string): Promise<unknown> {
    const [, header, payload = "", signature = ""] = /^([\w-]+)\.([\w-]+)\.([\w-]+)$/.exec(token) ?? [];
    const key = header === undefined ? undefined : await this.#storedKey();
    if (key === undefined) return undefined;
    // The key decides the algorithm. The token's header is signed, but never interpreted.
    const content = Buffer.from(`${header}.${payload}`);
    if (!verify(key.digest, content, key.publicKey, Buffer.from(signature, "base64url"))) return undefined;
    return JSON.parse(Buffer.from(payload, "base64url").toString());
  }

  async publicJwk(): Promise<webcrypto.JsonWebKey & SigningKey["header"]> {
    const { header, publicKey } = await this.#key();
    return { use: "sig", ...publicKey.export({ format: "jwk" }), ...header };
  }

  async #key(): Promise<SigningKey> {
    for (;;) {
      const key = await this.#storedKey();
      if (key !== undefined) return key;
      this.#generated ??= this.#generate();
      // If another server stores its key first, this write has no effect.
      const pem = (await this.#generated).export({ type: "pkcs8", format: "pem" });
      await this.#storage.create(storageKey, Buffer.from(pem));
    }
  }

  async #storedKey(): Promise<SigningKey | undefined> {
    const value = (await this.#storage.get(storageKey))?.value;
    if (value === undefined) return undefined;
    const key = this.#parsed.get(value) ?? signingKeyOf(createPrivateKey(Buffer.from(value)));
    this.#parsed.set(value, key);
    return key;
  }

  async #generate(): Promise<KeyObject> {
    if (this.#algorithm === "RS256")
      return (await promisify(generateKeyPair)("rsa", { modulusLength: 2048 })).privateKey;
    const key = Buffer.concat([ed25519Prefix, this.#random.bytes(32)]);
    return createPrivateKey({ key, type: "pkcs8", format: "der" });
  }
}

function signingKeyOf(privateKey: KeyObject): SigningKey {
  const publicKey = createPublicKey(privateKey);
  const kid = createHash("sha256")
    .update(publicKey.export({ type: "spki", format: "der" }))
    .digest("base64url");
  return privateKey.asymmetricKeyType === "rsa"
    ? { privateKey, publicKey, digest: "sha256", header: { alg: "RS256", kid } }
    : { privateKey, publicKey, digest: null, header: { alg: "EdDSA", kid } };
}

function encoded(value: object): string {
  return Buffer.from(JSON.stringify(value)).toString("base64url");
}
