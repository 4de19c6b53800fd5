import { clusterChecks, dnsChecks, type Check, type Finding, type Result, type Skip } from "./results.ts";

/** The output of `meridian doctor -o json`. */
export interface Report {
  /** False if any finding is an error. */
  readonly ok: boolean;
  /** What was checked. */
  readonly checked: Readonly<Record<"zones" | "nameServers" | "hosts" | "clusters", number>>;
  /** Each check's worst result. It is `passed` only if the check ran for every object. */
  readonly checks: Readonly<Record<string, Result["status"]>>;
  /** Errors first, then from the parent zone to the Pods. */
  readonly findings: readonly Finding[];
  readonly skipped: readonly Skip[];
}

const checks: readonly Check[] = [...dnsChecks, ...clusterChecks];
const worstFirst = ["error", "warning", "skipped", "passed"] as const;

export function buildReport(results: readonly Result[], checked: Report["checked"]): Report {
  const distinct = [...new Map(results.map((result) => [JSON.stringify(result), result])).values()];
  const ordered = checks.flatMap((check): readonly Result[] => {
    const own = distinct.filter((result) => result.check === check);
    return own.length > 0 ? own : [{ check, status: "skipped", reason: "found nothing to check" }];
  });
  const worst = (check: Check): Result["status"] =>
    worstFirst.find((status) => ordered.some((each) => each.check === check && each.status === status))!;
  const findings = ordered.filter((result) => "remedy" in result);
  const errors = findings.filter(({ status }) => status === "error");
  return {
    ok: errors.length === 0,
    checked,
    checks: Object.fromEntries(checks.map((check) => [check, worst(check)])),
    findings: [...errors, ...findings.filter(({ status }) => status === "warning")],
    skipped: ordered.filter((result) => result.status === "skipped"),
  };
}

/** The report as text: one line if everything passed. */
export function reportLines(report: Report): readonly string[] {
  const findings = report.findings.flatMap(({ status, check, object, message, remedy }) => [
    `${status.toUpperCase().padEnd(7)} [${check}] ${object}: ${message}`,
    `        Fix: ${remedy}`,
    "",
  ]);
  const skippedByReason = new Map<string, Check[]>();
  for (const { check, object, reason } of report.skipped) {
    const text = object === undefined ? reason : `${object}: ${reason}`;
    skippedByReason.set(text, [...(skippedByReason.get(text) ?? []), check]);
  }
  const skips = [...skippedByReason].map(([text, names]) => `SKIPPED [${names.join(", ")}] ${text}`);
  return [...findings, ...skips, summary(report)];
}

function summary({ findings, checks: statuses, checked }: Report): string {
  const found = (["error", "warning"] as const).flatMap((status) => {
    const count = findings.filter((finding) => finding.status === status).length;
    return count === 0 ? [] : counted(count, status);
  });
  const having = (status: string): number => Object.values(statuses).filter((each) => each === status).length;
  const scope = Object.entries({
    zone: checked.zones,
    "name server": checked.nameServers,
    cluster: checked.clusters,
    host: checked.hosts,
  }).flatMap(([noun, count]) => (count === 0 ? [] : counted(count, noun)));
  return [
    `${found.length === 0 ? "No problems found" : `Found ${found.join(" and ")}`}. `,
    `${counted(having("passed"), "check")} passed`,
    having("skipped") === 0 ? "" : `, ${having("skipped")} skipped`,
    scope.length === 0 ? "." : ` (${scope.join(", ")}).`,
  ].join("");
}

function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? "" : "s"}`;
}
