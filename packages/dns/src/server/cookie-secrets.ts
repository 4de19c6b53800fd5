import { DnsError } from "../dns-error.ts";

const secretsMax = 3;
const secretOctets = 16;
const headWords = 2;

/** The secret that generates server cookies, and others that are accepted when validating them. */
export interface CookieSecretBytes {
  readonly active: Uint8Array;
  /** Secrets used only for validation, typically the next and the previous one. Default: none. */
  readonly accepted?: readonly Uint8Array[];
}

/**
 * The server cookie secrets (RFC 9018 §5). All threads share them, and all servers behind one address need the same.
 *
 * To rotate the secret of several servers, first add the new one to `accepted` everywhere, then make it `active`
 * everywhere, and remove the old one an hour later.
 */
export class CookieSecrets {
  readonly memory: SharedArrayBuffer;
  readonly #words: Int32Array;
  readonly #octets: Uint8Array;

  /** @param memory the `memory` of another thread's `CookieSecrets` */
  constructor(memory: SharedArrayBuffer = new SharedArrayBuffer(4 * headWords + secretsMax * secretOctets)) {
    this.memory = memory;
    this.#words = new Int32Array(memory, 0, headWords);
    this.#octets = new Uint8Array(memory, 4 * headWords);
  }

  /** A number that changes whenever the secrets do. */
  get version(): number {
    return Atomics.load(this.#words, 0);
  }

  /**
   * Replaces all secrets. Cookies are generated with `active` and validated with any of them.
   *
   * @throws DnsError `BadRecord` if a secret is not 16 bytes long, or `accepted` has more than two
   */
  set({ active, accepted = [] }: CookieSecretBytes): void {
    const all = [active, ...accepted];
    if (all.length > secretsMax || all.some((secret) => secret.length !== secretOctets)) {
      throw new DnsError(
        "BadRecord",
        `expected 1 to ${secretsMax} cookie secrets of ${secretOctets} bytes each`,
      );
    }
    Atomics.add(this.#words, 0, 1);
    all.forEach((secret, index) => this.#octets.set(secret, index * secretOctets));
    this.#words[1] = all.length;
    Atomics.add(this.#words, 0, 1);
  }

  /** Returns copies of all secrets, the active one first. */
  read(): { readonly version: number; readonly all: readonly Uint8Array[] } {
    for (;;) {
      const version = this.version;
      const all = Array.from({ length: this.#words[1]! }, (_, index) =>
        this.#octets.slice(index * secretOctets, (index + 1) * secretOctets),
      );
      // The version is odd during a write, which is brief enough to spin on.
      if (version % 2 === 0 && version === this.version) return { version, all };
    }
  }
}
