import type { ManifestFinding, ManifestPlan } from "@meridian/gslb";
import { counted, durationText, listed } from "@meridian/gslb/diagnosis";
import { textTable } from "../cli/text-table.ts";
import { sharesText } from "../diagnosis/shares-text.ts";
import { sampleText } from "../drain/drain-text.ts";

/** What `meridian plan` reports. `clusters` is empty if it ran offline. */
export interface PlanReport extends ManifestPlan {
  readonly summary: string;
  /** Whether no finding is an error. */
  readonly valid: boolean;
  /** The number of Gslbs in the manifests, including those of annotated Ingresses. */
  readonly gslbs: number;
}

const rowsMax = 200;

export function isOutage({ change }: ManifestPlan["hosts"][number]): boolean {
  return change === "vanish" || change === "fail";
}

export function planReport(plan: ManifestPlan, gslbs: number): PlanReport {
  const { findings, hosts, clusters, policyDifferences } = plan;
  const errors = findings.filter(({ severity }) => severity === "error").length;
  const problems = [
    errors === 0 ? "no errors" : counted(errors, "error"),
    ...(findings.length > errors ? [counted(findings.length - errors, "warning")] : []),
  ];
  const changes = (["vanish", "fail", "move", "change", "appear"] as const).flatMap((change) => {
    const count = hosts.filter((host) => host.change === change).length;
    const delayed = hosts.filter((host) => host.change === change && host.graceSeconds).length;
    const when =
      delayed === 0 ? "" : delayed === count ? " after a grace period" : ` (${delayed} after a grace period)`;
    return count === 0 ? [] : `${counted(count, "host")} would ${change}${when}`;
  });
  const effects = [
    listed(changes) || "no answer would change",
    ...(policyDifferences.length > 0 ? ["policies would differ between clusters"] : []),
  ];
  const effect = clusters.length === 0 ? "" : ` Applied to ${listed(clusters)}, ${effects.join("; ")}.`;
  return {
    summary: `Checked ${counted(gslbs, "Gslb")}: ${listed(problems)}.${effect}`,
    valid: errors === 0,
    gslbs,
    ...plan,
  };
}

export function planText({ summary, findings, hosts, policyDifferences }: PlanReport): readonly string[] {
  const shown = hosts.toSorted((a, b) => Number(isOutage(b)) - Number(isOutage(a))).slice(0, rowsMax);
  const [header = "", ...lines] = textTable(
    [
      ["HOST", "WOULD", "NOW", "AFTER"],
      ...shown.map(({ host, change, from, to, graceSeconds }) => [
        host,
        graceSeconds ? `${change} in ${durationText(graceSeconds * 1000)}` : change,
        sharesText(from),
        sharesText(to),
      ]),
    ],
    "",
  );
  const rows = shown.flatMap(({ details = [], graceSeconds }, index) => [
    lines[index]!,
    ...(graceSeconds
      ? ["  its deletion grace period keeps it answered, unless its Ingress or route is deleted too"]
      : []),
    ...details.map((text) => `  ${text}`),
  ]);
  const more = hosts.length > rowsMax ? [`and ${hosts.length - rowsMax} more; -o json lists all`] : [];
  const sections = [
    findings.map(findingLine),
    rows.length === 0 ? [] : [header, ...rows, ...more],
    policyDifferences.flatMap(({ setting, values, hosts: affected }) => [
      `${setting} would differ for ${sampleText(affected.slice(0, 3), affected.length)}:`,
      ...textTable(
        Object.entries(values).map(([cluster, value]) => [cluster, value || "unset"]),
        "  ",
      ),
    ]),
    [summary],
  ];
  return sections.flatMap((lines) => (lines.length === 0 ? [] : ["", ...lines])).slice(1);
}

function findingLine({ severity, origin, object, message, clusters }: ManifestFinding): string {
  return `${[severity, origin, object, message].filter(Boolean).join(": ")}${clusters ? ` (in ${listed(clusters)})` : ""}`;
}
