/** The code of a `DnsError`. */
export type DnsErrorCode =
  /** A name has an empty or overlong label, an invalid escape, or more than 255 bytes. Correct the name. */
  | "BadName"
  /** A record's data, TTL, type or weight is invalid. Correct the record. */
  | "BadRecord"
  /** The bytes are not a valid DNS message. Discard them. */
  | "BadMessage"
  /** A change would make the zone invalid, or another Authority serves the zone. `Zone.check` lists the problems of a change. */
  | "BadZone"
  /** A zone transfer is invalid or exceeds a limit. The zone is unchanged. Check the primary. */
  | "BadTransfer"
  /** A TSIG or DNSSEC key is invalid or unsupported. Correct its file or generate another key. */
  | "BadKey"
  /** A geo database is corrupt or incomplete. Download it again. */
  | "BadGeoData"
  /** An update journal is corrupt or does not match the zone file. It is never discarded automatically; follow the message. */
  | "BadJournal"
  /** A message, record set or zone exceeds its size limit. Use fewer or shorter records. */
  | "TooLarge";

/**
 * The error class of this package. It is thrown when parsing text, composing messages and changing zones, but never
 * when answering queries.
 */
export class DnsError extends Error {
  override readonly name = "DnsError";
  readonly code: DnsErrorCode;
  constructor(code: DnsErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Returns the message of a `DnsError`, for callers that report problems as values. Rethrows any other error. */
export function dnsErrorText(error: unknown): string {
  if (error instanceof DnsError) return error.message;
  throw error;
}
