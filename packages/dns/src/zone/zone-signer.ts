import type { Name } from "../name/name.ts";

/** A response, before its OPT record is added, for a signer to complete. Positions are offsets in `output`. */
export interface UnsignedAnswer {
  /** Holds the question and the records. The header is written later, from the counts below. */
  readonly output: Uint8Array;
  /** The end of the message. The signer advances it. */
  at: number;
  /** The size limit of the message, less the space reserved for the OPT record. */
  readonly limit: number;
  answers: number;
  authority: number;
  additional: number;
  /** NXDOMAIN becomes NOERROR with compact denial (RFC 9824). */
  rcode: number;
  /** Set if the signatures do not fit. The response then contains only the question. */
  truncated: boolean;
  /** The result of the last lookup step. */
  readonly outcome: AnswerOutcome;
  /** Offset of the name of the last lookup step. In a negative response, this is the name to deny. */
  readonly nameAt: number;
}

/** The lookup result for the last name of an alias chain. */
export type AnswerOutcome = "data" | "nodata" | "nxdomain" | "referral" | "elsewhere";

/** What a signer needs to know about the query and the served zones. */
export interface SigningContext {
  /** The QTYPE. */
  readonly type: number;
  /** The CO flag: the client accepts NXDOMAIN with compact denial (RFC 9824 §5.1). */
  readonly compactOk: boolean;
  readonly overTcp: boolean;
  /** Whether a name in the response matched a wildcard. */
  readonly usedWildcard?: boolean;
  /** Returns the signer of the zone that a record in the response belongs to, or `undefined` if it is unsigned. */
  signerOf(owner: Name, type: number): ZoneSigner | undefined;
}

/**
 * Signs the responses of one zone. Each thread builds its own signer from the same keys, and calls it for every query
 * with the DO bit. It is synchronous and never throws.
 */
export interface ZoneSigner {
  /** `online` signs with keys; `stored` uses a presigned zone's signatures. A response may need one of each. */
  readonly kind: "online" | "stored";
  /** The zone's origin, in lowercase. */
  readonly origin: Name;
  /** Returns the types at a name: `undefined` if it does not exist, `[]` for an empty non-terminal. Set by the zone. */
  typesAt: ((name: Name) => readonly number[] | undefined) | undefined;
  /** Returns an RRset of the zone, such as the DS RRset for a referral or the SOA. Set by the zone. */
  recordsAt:
    | ((
        name: Name,
        type: number,
      ) => { readonly ttl: number; readonly rdatas: readonly Uint8Array[] } | undefined)
    | undefined;
  /**
   * Adds signatures and denial of existence. Called on the signer of the zone of the last lookup step or, if that zone
   * is unsigned, of the first signed zone.
   */
  sign(answer: UnsignedAnswer, context: SigningContext): void;
}
