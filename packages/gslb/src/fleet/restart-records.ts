import { createHash } from "node:crypto";
import { limited } from "../decide/traffic/standing-facts.ts";
import { isUnconnectable, splitFamilies, type FamilyTargets } from "../names/address-family.ts";
import { canonicalName } from "../names/dns-name.ts";
import { reportedHost } from "../protocol/host-report.ts";
import { stringsOf, txtData } from "../protocol/txt-data.ts";

/** The last answer of a restarting peer for one host. */
export interface KeptAnswer {
  readonly targets: FamilyTargets;
  readonly reportText: string | undefined;
}

/** The label of the record that lists the restarting peers, for `liveName`. */
export const restartingLabel = "restarting";

/** A longer report might not fit in a record set with the targets. No version publishes one. */
const reportLengthMax = 55_000;

export function keptLabel(geoTag: string, host: string): string {
  const hash = createHash("sha256").update(`${canonicalName(geoTag)} ${host}`);
  return `kept-${hash.digest("hex").slice(0, 32)}`;
}

/** Encodes TXT data: one record with the targets, and the peer's host report as it was. */
export function keptRecords({ targets, reportText }: KeptAnswer): readonly string[] {
  const { A, AAAA } = limited(targets);
  const data = txtData(["targets", ...A, ...AAAA]);
  return reportText === undefined || reportText.length > reportLengthMax ? [data] : [data, reportText];
}

/** The inverse of `keptRecords`, or `undefined` if the records hold no answer. */
export function parseKept(records: readonly string[], host: string): KeptAnswer | undefined {
  const addresses = records.map(stringsOf).find(([first]) => first === "targets");
  if (addresses === undefined) return undefined;
  return {
    targets: splitFamilies(addresses.slice(1).filter((address) => !isUnconnectable(address))).targets,
    reportText: records.find((text) => reportedHost(text) === host),
  };
}
