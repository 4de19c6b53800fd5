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
 * Opens another connection after each `delayMs` without a response, because a load balancer may have sent the earlier ones
 * to a frozen or lost replica. The first transfer that starts is used, and the others are cancelled. If none starts, the
 * result is that of the first connection.
 */
export async function hedgedTransfer(
  attempt: TransferAttempt,
  { clock, delayMs, signal }: HedgeOptions,
): Promise<ZoneTransfer> {
  const aborts: ChildAbort[] = [];
  let chosen: ChildAbort | undefined;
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
        if (aborts.length < maxAttempts) cancelTimer = clock.after(delayMs, connect);
        const onStart = (): void => {
          if (abort.signal.aborted) return;
          chosen = abort;
          cancelAllExcept(abort);
        };
        attempt({ signal: abort.signal, onStart }).then(
          (transfer) => abort === chosen && resolve(transfer),
          (error: Error) => abort === chosen && reject(error),
        );
      };
      connect();
    });
  } finally {
    cancelAllExcept();
  }
}
