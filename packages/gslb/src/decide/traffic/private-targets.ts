import {
  hasTargets,
  isPrivateAddress,
  noTargets,
  publicTargets,
  type FamilyTargets,
} from "../../names/address-family.ts";
import { canonicalName } from "../../names/dns-name.ts";
import {
  hostReportText,
  parseHostReport,
  reportedHost,
  type HostReport,
} from "../../protocol/host-report.ts";
import type { ReportCipher } from "../../protocol/sealed-report.ts";
import type { PeerView } from "../peer-view.ts";

// With internal answers, `localtargets-` has only a cluster's public addresses. Its private ones travel in the sealed
// part of the host's report.

/** The report without private addresses, followed by the whole report in sealed form. */
export function sealedReportText(host: string, report: HostReport, cipher: ReportCipher | undefined): string {
  const addresses = publicTargets(report.addresses ?? noTargets);
  const open = hostReportText(host, { ...report, addresses, targets: undefined });
  return cipher === undefined ? open : `${open} ${cipher.seal(hostReportText(host, report))}`;
}

/** Adds each peer's private targets to its views, and replaces its report by the whole one. */
export function withPrivateTargets(
  host: string,
  views: readonly PeerView[],
  cipher: ReportCipher | undefined,
): readonly PeerView[] {
  return views.map((view) => {
    const reportText = cipher?.open(view.reportText ?? "");
    if (reportText === undefined || reportedHost(reportText) !== canonicalName(host)) return view;
    const { targets = noTargets } = parseHostReport(reportText);
    const opened = { ...view, reportText, isSealed: true };
    const hidden = matchesPublicTargets(targets, view.geoTag, views)
      ? targets[view.family].filter(isPrivateAddress)
      : [];
    if (hidden.length === 0) return opened;
    const state = view.state === "empty" ? "fresh" : view.state;
    return { ...opened, state, targets: [...new Set([...view.targets, ...hidden])].sort() };
  });
}

/** A report arrives apart from the public targets, and must not keep a cluster that has withdrawn them. */
function matchesPublicTargets(reported: FamilyTargets, geoTag: string, views: readonly PeerView[]): boolean {
  const hasPublished = views.some((view) => view.geoTag === geoTag && view.targets.length > 0);
  return hasPublished || !hasTargets(publicTargets(reported));
}
