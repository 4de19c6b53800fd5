import type { TransferredView, ViewChange, ViewTransferContent } from "../peers/transferred-view.ts";
import { finish } from "../tasks/steps.ts";

/** Applies a transfer in one step. @returns `undefined` if an IXFR does not match the view */
export function applyTransfer(view: TransferredView, transfer: ViewTransferContent): ViewChange | undefined {
  return finish(view.prepare(transfer))?.commit();
}
