import type { CopyState, LabLogEntry, LabState, TruthState } from "../../lab-state.ts";
import { takenOutVersions } from "./taken-out.ts";

/** Number of versions shown on a wide screen, and on a phone. */
const columnsMax = 12;
const columnsNear = 8;

/** The state of one cell in the timeline. */
export type ScoreMark =
  | "created"
  | "changed"
  | "deleted"
  | "forgotten"
  | "has"
  | "unseen"
  | "lost"
  | "takenOut"
  | "future"
  | "other";

/** One line: the truth, or a copy. */
export interface ScoreRow {
  /** Empty for the truth. */
  readonly copy: string;
  readonly version: number | null;
  readonly stale: boolean;
  readonly cells: readonly {
    readonly version: number;
    readonly mark: ScoreMark;
    readonly byController: boolean;
  }[];
}

/**
 * Builds the timeline of the latest versions. The first row shows the writes that are still in the history. Each copy's
 * row shows which versions it has seen, and whether a missing one can still be watched or was dropped from its stream.
 */
export function versionScore(state: Pick<LabState, "truth" | "copies" | "log">): {
  readonly versions: readonly number[];
  /** The versions that a phone shows. */
  readonly near: { readonly first: number; readonly last: number };
  readonly rows: readonly ScoreRow[];
} {
  const { copies, log, truth } = state;
  const last = Math.max(columnsMax, truth.version);
  const versions = Array.from({ length: columnsMax }, (_, index) => last - columnsMax + 1 + index);
  const writtenByController = new Set(
    truth.history.filter(({ by }) => by.who === "controller").map(({ version }) => version),
  );
  const row = (
    copy: string,
    of: Omit<ScoreRow, "cells" | "copy">,
    markOf: (version: number) => ScoreMark,
  ): ScoreRow => ({
    copy,
    ...of,
    cells: versions.map((version) => ({
      version,
      mark: version > truth.version ? "future" : markOf(version),
      byController: copy === "" && writtenByController.has(version),
    })),
  });
  const nearLast = Math.max(columnsNear, truth.version);
  return {
    versions,
    near: { first: nearLast - columnsNear + 1, last: nearLast },
    rows: [
      row("", { version: truth.version, stale: false }, (version) => markInTruth(version, truth)),
      ...copies.map((copy) => row(copy.name, copy, markInCopy(copy, truth, log))),
    ],
  };
}

function markInTruth(version: number, truth: TruthState): ScoreMark {
  const record = truth.history.find((each) => each.version === version);
  if (record !== undefined) return record.change;
  return version <= truth.oldestResumable ? "forgotten" : "other";
}

function markInCopy(
  copy: CopyState,
  truth: TruthState,
  log: readonly LabLogEntry[],
): (version: number) => ScoreMark {
  const takenOut: ReadonlySet<number> = copy.stale ? takenOutVersions(copy.name, log) : new Set();
  return (version) => {
    const passed = copy.version !== null && version <= copy.version;
    // A new watch starts after the copy's version, so it recovers dropped events that are newer than that.
    if (takenOut.has(version) && (passed || copy.wire !== "cut")) return "takenOut";
    if (passed) return "has";
    // Events that the wire holds back will still arrive, even if they were compacted.
    return version > truth.oldestResumable || copy.heldBack > 0 ? "unseen" : "lost";
  };
}
