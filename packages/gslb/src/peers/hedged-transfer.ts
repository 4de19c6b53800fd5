import type { ZoneTransfer, ZoneTransferRequest } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import { ChildAbort } from "../tasks/child-abort.ts";

/** Transfers a zone over a new connection. */
export type TransferAttempt = (
  hooks: Pick<ZoneTransferRequest, "onStart"> & { readonly signal: AbortSignal },
) => Promise<ZoneTransfer>;

export interface HedgeOptions {
  readonly clock: Pick<Clock, "after">;
  /** How long a working server needs to start the transfer. */
  readonly delayMs: number;
  readonly signal: AbortSignal;
}

/** This many connections all reach the faulty one of two replicas with a probability of 0.4%. */
export const maxAttempts = 8;

/**
 * Opens another connection after each `delayMs` without a response, and at once if one is turned away, because a load balancer
 * may have sent the earlier ones to a frozen, muted or starting replica. The first transfer that starts is used, and the
 * others are cancelled.
 */
export async function hedgedTransfer(
  attempt: TransferAttempt,
  { clock, delayMs, signal }: HedgeOptions,
): Promise<ZoneTransfer> {
  const aborts: ChildAbort[] = [];
  /** The connection whose end is awaited. */
  let chosen: ChildAbort | undefined;
  let hasStarted = false;
  let cancelTimer: (() => void) | undefined;
  const cancelAllExcept = (kept?: ChildAbort): void => {
    cancelTimer?.();
    for (const abort of aborts) if (abort !== kept) abort.end();
  };
  try {
    return await new Promise<ZoneTransfer>((resolve, reject) => {
      const connect = (): void => {
        const abort = new ChildAbort(signal);
        aborts.push(abort);
        chosen ??= abort;
        cancelTimer?.();
        if (aborts.length < maxAttempts) cancelTimer = clock.after(delayMs, connect);
        const onStart = (): void => {
          if (abort.signal.aborted) return;
          chosen = abort;
          hasStarted = true;
          cancelAllExcept(abort);
        };
        const onEnd = (transfer: ZoneTransfer): void => {
          if (hasStarted || aborts.length === maxAttempts || !mayAffectOneReplica(transfer))
            return resolve(transfer);
          chosen = undefined;
          connect();
        };
        attempt({ signal: abort.signal, onStart }).then(
          (transfer) => abort === chosen && onEnd(transfer),
          (error: Error) => abort === chosen && reject(error),
        );
      };
      connect();
    });
  } finally {
    cancelAllExcept();
  }
}

/** A muted replica resets connections, and a starting one answers SERVFAIL. */
function mayAffectOneReplica(transfer: ZoneTransfer): boolean {
  if (transfer.kind === "refused") return transfer.rcode === "SERVFAIL";
  return transfer.kind === "unreachable" && transfer.isTooLarge !== true;
}
