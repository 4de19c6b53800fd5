/** A failure to start, check or reload the DNS service. The message has one line per problem. */
export class DnsServiceError extends Error {
  override readonly name = "DnsServiceError";
  /** `BadFile`: a file is unreadable or invalid. `StartFailed`: the requested datapath is not available. */
  readonly code: "BadFile" | "StartFailed";

  constructor(code: DnsServiceError["code"], message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** The message of any thrown value. */
export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** The system error code, such as `EACCES`, or the whole error as text if it has none. */
export function systemCodeOf(error: unknown): string {
  return error instanceof Error && "code" in error ? String(error.code) : String(error);
}
