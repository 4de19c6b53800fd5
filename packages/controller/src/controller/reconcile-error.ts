import { ControllerError } from "../controller-error.ts";

/** Limit on the length of the `cause` chain that is followed. */
const causesMax = 8;

/**
 * Creates an error that is not worth retrying. If a reconcile throws it, the failure is reported but the key is not
 * requeued.
 *
 * ```ts
 * throw terminalError("spec.schedule is not a valid cron expression", { cause });
 * ```
 */
export function terminalError(message: string, options?: ErrorOptions): ControllerError {
  return new ControllerError("Terminal", message, options);
}

/** Whether an error, or one of its causes, is terminal. */
export function isTerminal(error: unknown): boolean {
  return causesOf(error).some((each) => each.code === "Terminal");
}

/** Formats an error and its causes on one line, omitting repeated messages. */
export function errorText(error: unknown): string {
  const causes = causesOf(error);
  if (causes.length === 0) return String(error);
  return causes
    .map(({ message }) => message)
    .filter(
      (message, at, all) => message !== "" && !all.slice(0, at).some((outer) => outer.includes(message)),
    )
    .join(": ");
}

function causesOf(error: unknown): readonly (Error & { readonly code?: unknown })[] {
  const causes: Error[] = [];
  for (let each = error; each instanceof Error && causes.length < causesMax; each = each.cause)
    causes.push(each);
  return causes;
}
