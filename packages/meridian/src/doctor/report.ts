import { counted, groupBy } from "@meridian/gslb/diagnosis";
import { clusterChecks, dnsChecks, skipped } from "./results.ts";
import type { Causality, Check, Finding, Result, Skip } from "./results.ts";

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
  const ordered = checks.flatMap((check) => {
    const own = distinct(results.filter((result) => result.check === check));
    return own.length > 0 ? own : skipped([check], "found nothing to check");
  });
  const worst = (check: Check): Result["status"] =>
    worstFirst.find((status) => ordered.some((each) => each.check === check && each.status === status))!;
  const found = ordered.filter((result) => "remedy" in result);
  const errors = found
    .filter(({ status }) => status === "error")
    .sort((a, b) => Number(b.explains !== undefined) - Number(a.explains !== undefined));
  const causes = new Map(found.map((each) => [each, rootCause(each, errors)]));
  const findings = [...errors, ...found.filter(({ status }) => status === "warning")]
    .filter((each) => causes.get(each) === undefined)
    .map((each): Finding => {
      const { check, status, object, message, remedy } = each;
      const related = found.filter((other) => causes.get(other) === each).map(({ message }) => message);
      return { check, status, object, message, remedy, ...(related.length > 0 && { related }) };
    });
  const skips = ordered
    .filter((result) => result.status === "skipped")
    .flatMap((each): readonly Skip[] => {
      const { check, status, object, reason } = each;
      const cause = rootCause(each, errors);
      if (cause === undefined) return [{ check, status, ...(object !== undefined && { object }), reason }];
      if (cause.check === check) return [];
      return [{ check, status, object: cause.object, reason: `fix the [${cause.check}] error first` }];
    });
  return {
    ok: errors.length === 0,
    checked,
    checks: Object.fromEntries(checks.map((check) => [check, worst(check)])),
    findings,
    skipped: distinct(skips),
  };
}

/** The error at the start of a result's chain of causes, if it has one. */
function rootCause(
  result: (Finding | Skip) & Causality,
  errors: readonly (Finding & Causality)[],
): Finding | undefined {
  const { object, scopes = [object], causedBy = [] } = result;
  const others = errors.filter((each) => each !== result);
  const cause = others.find(
    (each) =>
      ("remedy" in result && each.explains?.includes(result.check)) ||
      (causedBy.includes(each.check) &&
        (each.scopes ?? [each.object]).some((scope) => scopes.includes(scope))),
  );
  return cause && (rootCause(cause, others) ?? cause);
}

function distinct<T>(values: readonly T[]): readonly T[] {
  return [...new Map(values.map((value) => [JSON.stringify(value), value])).values()];
}

/** The report as text: one line if everything passed. Findings with the same fix are listed together. */
export function reportLines(report: Report): readonly string[] {
  const findings = groupBy(report.findings, ({ status, remedy }) => `${status} ${remedy}`).flatMap(
    (group) => [
      ...group.flatMap(({ status, check, message, related = [] }) => [
        `${status.toUpperCase().padEnd(7)} [${check}] ${message}`,
        ...related.map((text) => `        Also: ${text}`),
      ]),
      `        Fix: ${group[0].remedy}`,
      "",
    ],
  );
  const skipText = ({ object, reason }: Skip): string =>
    object === undefined ? reason : `${object}: ${reason}`;
  const skips = groupBy(report.skipped, skipText).map(
    (group) => `SKIPPED [${group.map(({ check }) => check).join(", ")}] ${skipText(group[0])}`,
  );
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
