import { createHash } from "node:crypto";
import { parseReport, reportRecords, type ReportedDrain } from "./cluster-report.ts";
import { stringsOf } from "./txt-data.ts";

/**
 * The drains that a lost cluster stored, as another cluster last saw them. Clusters may have lost it at different times,
 * so those that share the key publish their copies, and all adopt the newest.
 */
export interface DrainCopy {
  /** The serial of the lost cluster's view, or 0 if that is not known after a restart. */
  readonly serial: number;
  readonly drains: readonly ReportedDrain[];
}

/** The label of the copy in a view. See `metadataName`. */
export function copyLabel(geoTag: string): string {
  return `lost-${createHash("sha256").update(geoTag.toLowerCase()).digest("hex").slice(0, 8)}`;
}

export function copyRecords({ serial, drains }: DrainCopy): readonly string[] {
  return [`"serial=${serial}"`, ...reportRecords({ drains, legacyOutages: [] })];
}

export function parseCopy(records: readonly string[]): DrainCopy | undefined {
  const serial = records.flatMap(stringsOf).find((part) => /^serial=\d{1,10}$/.test(part));
  const drains = parseReport(records)?.drains;
  return serial === undefined || drains === undefined
    ? undefined
    : { serial: Number(serial.split("=")[1]), drains };
}

/** A total order, so that the result does not depend on who compares. Expiry times are left out, since clocks differ. */
export function isNewerCopy(a: DrainCopy, b: DrainCopy | undefined): boolean {
  if (a.serial !== b?.serial) return a.serial > (b?.serial ?? -1);
  const textOf = ({ drains }: DrainCopy): string =>
    reportRecords({
      drains: drains.map((drain) => ({ ...drain, until: undefined })),
      legacyOutages: [],
    }).join();
  return textOf(a) > textOf(b);
}
