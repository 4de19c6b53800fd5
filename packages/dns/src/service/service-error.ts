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
