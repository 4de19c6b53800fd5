import type { LookupName } from "./lookup-name.ts";

/**
 * The names in a zone at which a server publishes its own state. They get SERVFAIL after the `PublicationLease` expires.
 * Both fields are lowercase ASCII, and are compared with a name's first label.
 */
export interface ReservedNames {
  /**
   * Wildcards never match names with this prefix, unless the zone is presigned. If their addresses do not fit a UDP
   * response, it keeps those that do, for clients that use no EDNS and never retry over TCP.
   */
  readonly prefix?: string;
  /** A whole label. A NOTIFY for `<label>.<zone>` is accepted even before that zone is served. */
  readonly label?: string;
}

/** Recognizes `ReservedNames` without allocating. */
export class ReservedNameMatcher {
  readonly #prefix: Uint8Array;
  readonly #label: Uint8Array;

  constructor({ prefix = "", label = "" }: ReservedNames = {}) {
    this.#prefix = new TextEncoder().encode(prefix);
    this.#label = new TextEncoder().encode(label);
  }

  hasPrefix(name: LookupName): boolean {
    return startsWith(name, this.#prefix);
  }

  matches(name: LookupName): boolean {
    return this.hasPrefix(name) || (name.octets[0] === this.#label.length && startsWith(name, this.#label));
  }
}

function startsWith({ octets }: LookupName, prefix: Uint8Array): boolean {
  if (octets[0]! < prefix.length) return false;
  for (let index = 0; index < prefix.length; index++) if (octets[index + 1] !== prefix[index]) return false;
  return prefix.length > 0;
}
