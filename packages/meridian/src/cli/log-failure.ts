import type { Logger } from "@meridian/runtime";
import { asMeridianError } from "./as-meridian-error.ts";

/** Logs a server's fatal error: one entry per line of an error with a code, or the stack of an unexpected one. */
export function logFailure(log: Logger, failure: unknown): void {
  const error = asMeridianError(failure);
  if (!(error instanceof Error) || !("code" in error)) return log.error("server failed", { error });
  for (const problem of error.message.split("\n")) log.error("server failed", { code: error.code, problem });
}
