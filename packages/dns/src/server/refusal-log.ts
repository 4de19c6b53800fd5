import type { Clock, LogFields, Logger } from "@meridian/runtime";

/** A refused request. No field is secret. */
export interface Refusal {
  readonly what: "signature" | "transfer" | "update";
  /** A constant string: a TSIG error name or a sentence. */
  readonly reason: string;
  readonly client: string;
  /** The key name that the request claims, which may be unverified. */
  readonly key: string | undefined;
  /** The zone name or QNAME of the request. */
  readonly zone: string;
  readonly details?: LogFields | undefined;
}

interface LoggedRefusal {
  readonly untilMs: number;
  /** Repeats suppressed since the last log line. */
  more: number;
}

/** Identical refusals are logged once per interval. */
const intervalMs = 60_000;
/** Limit on log lines per interval, and on tracked entries. */
const linesMax = 100;

/**
 * Logs refused requests with rate limiting: once a minute for each kind, reason, client and key, and at most 100 lines
 * a minute. Suppressed refusals are counted: `more` is the number of repeats since this refusal was last logged, and
 * `others` is the number of other refusals that could not be logged.
 */
export class RefusalLog {
  readonly #clock: Clock;
  readonly #log: Logger;
  /** By deduplication key, in the order they were logged. */
  readonly #logged = new Map<string, LoggedRefusal>();
  #others = 0;

  constructor({ clock, log }: { readonly clock: Clock; readonly log: Logger }) {
    this.#clock = clock;
    this.#log = log;
  }

  /** @param knownKey whether the key is configured; a client can invent other names, so deduplication ignores them */
  note(refusal: Refusal, knownKey: boolean): void {
    const { details, ...fields } = refusal;
    const { what, reason, client, key } = fields;
    const nowMs = this.#clock.monotonicMs();
    const dedupKey = [what, reason, client, knownKey ? key : ""].join(" ");
    const logged = this.#logged.get(dedupKey);
    if (logged !== undefined && nowMs < logged.untilMs) {
      logged.more++;
      return;
    }
    this.#logged.delete(dedupKey);
    if (!this.#makeRoom(nowMs)) {
      this.#others++;
      return;
    }
    this.#logged.set(dedupKey, { untilMs: nowMs + intervalMs, more: 0 });
    const more = logged?.more ?? 0;
    const others = this.#others;
    this.#others = 0;
    this.#log.warn("DNS request refused", {
      ...details,
      ...fields,
      ...(more === 0 ? {} : { more }),
      ...(others === 0 ? {} : { others }),
    });
  }

  #makeRoom(nowMs: number): boolean {
    for (const [dedupKey, { untilMs, more }] of this.#logged) {
      if (this.#logged.size < linesMax) return true;
      if (nowMs < untilMs) return false;
      this.#logged.delete(dedupKey);
      this.#others += more;
    }
    return true;
  }
}
