import type { CopyState, LabLogEntry, TruthState } from "../../lab-state.ts";
import { takenOutVersions } from "./taken-out.ts";

/**
 * How a copy will recover.
 *
 * - `fresh`: it is up to date.
 * - `differences`: its watch can resume once it is connected.
 * - `everything`: it must relist.
 * - `heldBack`: its events arrive once the wire releases them.
 * - `differs`: it missed an event and cannot detect that.
 * - `catchingUp`: it is receiving the missed events now.
 */
export type CopyOutlook = "fresh" | "differences" | "everything" | "heldBack" | "differs" | "catchingUp";

/** Predicts how a copy would recover if it were connected now. */
export function copyOutlook(
  copy: Pick<CopyState, "name" | "stale" | "behind" | "wire" | "version" | "heldBack">,
  lab: { readonly truth: Pick<TruthState, "oldestResumable">; readonly log: readonly LabLogEntry[] },
): CopyOutlook {
  if (!copy.stale) return "fresh";
  if (copy.heldBack > 0) return "heldBack";
  if (copy.behind === 0) return "differs";
  if (copy.wire === "open") return takenOutVersions(copy.name, lab.log).size > 0 ? "differs" : "catchingUp";
  return copy.version !== null && copy.version >= lab.truth.oldestResumable ? "differences" : "everything";
}
