import { isPrivateAddress } from "../names/address-family.ts";
import { isSameTag } from "../names/geo-tag.ts";
import { includedAddresses } from "../resources/record-cost.ts";
import { groupBy } from "../text/group-by.ts";
import { hostReportText, parseHostReport, reportedHost } from "./host-report.ts";
import type { ReportCipher } from "./sealed-report.ts";
import { stringsOf, txtData } from "./txt-data.ts";

export interface TruncateOptions {
  readonly truncate: (addresses: readonly string[]) => readonly string[];
  /** All clusters. What a report says about others has no effect. */
  readonly geoTags: readonly string[];
  readonly cipher: ReportCipher | undefined;
}

/** The cost of a host includes a report of this length, which is enough for four addresses and a sealed part. */
const includedLength = 768;
const charsPerAddress = 32;

/** The number of addresses that take as much memory as a `HostReport` of this length. */
export function reportSize(length: number): number {
  return includedAddresses + Math.ceil(Math.max(0, length - includedLength) / charsPerAddress);
}

/** Shortens the address lists of a `HostReport`, and removes whatever this cluster cannot use. The rest of the standing is kept. */
export function truncateReport(text: string, options: TruncateOptions): string {
  const { cipher } = options;
  const open = truncatePart(text, options);
  const sealed = cipher?.open(text);
  if (cipher === undefined || sealed === undefined) return open;
  // Internal and external clients must both keep an answer.
  const truncate: TruncateOptions["truncate"] = (addresses) =>
    groupBy(addresses, (address) => String(isPrivateAddress(address))).flatMap(options.truncate);
  return `${open} ${cipher.seal(truncatePart(sealed, { ...options, truncate }))}`;
}

/** Parsing an address is slow, so the lists are cut first. */
function truncatePart(text: string, { truncate, geoTags }: TruncateOptions): string {
  const strings = groupBy(stringsOf(text), addressPrefixOf).flatMap((group) => {
    const prefix = addressPrefixOf(group[0]);
    if (prefix === "") return group;
    const addresses = group.map((each) => each.slice(prefix.length)).sort();
    return groupBy(addresses, (address) => (address.includes(":") ? "AAAA" : "A"))
      .flatMap(truncate)
      .map((address) => prefix + address);
  });
  const { dropped = [], waits = {}, ...report } = parseHostReport(txtData(strings));
  const known = (tags: readonly string[]): readonly string[] =>
    geoTags.flatMap((geoTag) => tags.find((tag) => isSameTag(tag, geoTag)) ?? []);
  return hostReportText(reportedHost(text) ?? "", {
    ...report,
    dropped: known(dropped),
    waits: Object.fromEntries(known(Object.keys(waits)).map((tag) => [tag, waits[tag]!])),
  });
}

/** Empty for a string that holds no address. */
function addressPrefixOf(text: string): string {
  if (text.startsWith("address=")) return "address=";
  return text.startsWith("target=") ? "target=" : "";
}
