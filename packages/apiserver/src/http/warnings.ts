/** Warnings of one request, sent as `Warning: 299 - "text"` (RFC 7234 §5.5) and shown by kubectl. */
export class Warnings {
  readonly #texts = new Set<string>();
  #length = 0;

  /** Drops what cannot fit into the header, even if each rune takes two code units. */
  add(text: string): void {
    if (this.#length > 2 * runesMax) return;
    const kept = text.slice(0, 2 * runesMax + 1);
    if (!this.#texts.has(kept)) this.#length += Math.min(kept.length, runesPerTextMax);
    this.#texts.add(kept);
  }

  /** Returns the header value, or `undefined` if there are no warnings. */
  header(): string | undefined {
    if (this.#texts.size === 0) return undefined;
    const texts = [...this.#texts].map((text) => Array.from(text.replace(/\p{Cc}/gu, " ")));
    const total = texts.reduce((sum, text) => sum + text.length, 0);
    const cut = total > runesMax ? runesPerTextMax : runesMax;
    let left = runesMax;
    const values: string[] = [];
    for (const text of texts) {
      const kept = text.slice(0, cut);
      left -= kept.length;
      if (left < 0) break;
      values.push(`299 - "${kept.join("").replace(/[\\"]/g, "\\$&")}"`);
    }
    // HTTP libraries reject header values beyond Latin-1, so send only printable ASCII.
    return values.join(", ").replace(/[^\u0020-\u007e]/g, "?");
  }
}

const runesMax = 4096;
const runesPerTextMax = 256;
