import type { ZoneTransfer, ZoneTransferRequest } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import { ChildAbort } from "../tasks/child-abort.ts";

/** Transfers a zone over a connection that no other attempt uses. */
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
 * Opens another connection after each `delayMs` without a response, and at once if one fails, because a load balancer
 * may have sent the earlier ones to a frozen, muted or starting replica. The first transfer that starts is used, and the
 * others are cancelled.
 */
export async function hedgedTransfer(
  attempt: TransferAttempt,
  { clock, delayMs, signal }: HedgeOptions,
): Promise<ZoneTransfer> {
  const aborts: ChildAbort[] = [];
  let started: ChildAbort | undefined;
  let ended = 0;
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
        cancelTimer?.();
        if (aborts.length < maxAttempts) cancelTimer = clock.after(delayMs, connect);
        const onStart = (): void => {
          if (abort.signal.aborted) return;
          started = abort;
          cancelAllExcept(abort);
        };
        const isCancelled = (): boolean => abort.signal.aborted && !signal.aborted;
        const onEnd = (transfer: ZoneTransfer): void => {
          ended++;
          if (started === abort || !mayAffectOneReplica(transfer)) resolve(transfer);
          else if (aborts.length < maxAttempts) connect();
          // If the first connection has timed out, the others will too.
          else if (ended === maxAttempts || abort === aborts[0]) resolve(transfer);
        };
        attempt({ signal: abort.signal, onStart }).then(
          (transfer) => isCancelled() || onEnd(transfer),
          (error: Error) => isCancelled() || reject(error),
        );
      };
      connect();
    });
  } finally {
    cancelAllExcept();
  }
}

/** A muted replica resets connections, a starting one answers SERVFAIL or NOTAUTH, and one may still have an older key. */
function mayAffectOneReplica(transfer: ZoneTransfer): boolean {
  if (transfer.kind === "refused") return transfer.rcode === "SERVFAIL" || transfer.rcode === "NOTAUTH";
  return transfer.kind === "unreachable" && transfer.isTooLarge !== true;
}
