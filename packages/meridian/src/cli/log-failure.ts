import type { Logger } from "@meridian/runtime";
import { asMeridianError } from "./as-meridian-error.ts";

/** Why a server ended, as lines of its log: the message where it says all, the stack where nobody foresaw it. */
export function logFailure(log: Logger, failure: unknown): void {
  const error = asMeridianError(failure);
  if (!(error instanceof Error) || !("code" in error)) return log.error("server failed", { error });
  for (const problem of error.message.split("\n")) log.error("server failed", { code: error.code, problem });
}
