/** A command-line usage error with a one-line message. */
export class BenchUsageError extends Error {
  override readonly name = "BenchUsageError";
}
