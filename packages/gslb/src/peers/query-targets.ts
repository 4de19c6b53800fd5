import type { Verdict } from "@meridian/dns";
import type { PeerAnswer } from "../decide/peer-view.ts";
import type { AddressFamily } from "../names/address-family.ts";
import { nameLengthMax } from "../names/dns-name.ts";
import { hostReportLabel, reportedHost } from "../protocol/host-report.ts";
import { localTargetsName } from "../protocol/local-targets-name.ts";
import { liveName } from "../protocol/published-host.ts";
import { peerAnswer } from "./peer-answer.ts";

interface TargetsQuery {
  readonly zone: string;
  readonly query: (name: string, type: AddressFamily | "TXT") => Promise<Verdict>;
  /** Whether to query the host's report too. */
  readonly hasReport: boolean;
  /** Whether the last answers had targets in both families. */
  readonly isDualStack: () => boolean;
  readonly onAnswer: (family: AddressFamily, answer: PeerAnswer) => void;
}

/**
 * Queries a peer's targets for one host. A dual-stack peer gains its IPv4 targets first and loses them last. With only its IPv6
 * targets it would still be picked, and IPv4 clients would get an empty answer.
 *
 * @returns whether each query was answered
 */
export function queryTargets(
  host: string,
  options: TargetsQuery,
): Readonly<Record<"a" | "aaaa", Promise<boolean>>> {
  const { zone, query, hasReport, isDualStack, onAnswer } = options;
  const report = hasReport ? queryReport(host, options) : undefined;
  const queryFamily = async (family: AddressFamily): Promise<{ verdict: Verdict; answer: PeerAnswer }> => {
    const verdict = await query(localTargetsName(host, zone), family);
    const answer = peerAnswer(verdict, family);
    if (report === undefined || answer.kind === "failed") return { verdict, answer };
    // Targets are applied together with the report, or a peer that is waiting would get traffic for a moment.
    return { verdict, answer: { ...answer, reportText: await report } };
  };
  const [ipv4, ipv6] = [queryFamily("A"), queryFamily("AAAA")];
  const isWithdrawal = (answer: PeerAnswer): boolean =>
    answer.kind === "answered" && !hasTargets(answer) && isDualStack();
  const a: Promise<boolean> = ipv4.then(async ({ answer }) => {
    if (isWithdrawal(answer) && !hasTargets((await ipv6).answer)) await aaaa;
    onAnswer("A", answer);
    return answer.kind === "answered";
  });
  const aaaa = ipv6.then(async ({ verdict, answer }) => {
    if (hasTargets(answer)) await a;
    // After a failure, a split-brain threshold would retain the IPv6 targets of a withdrawn host.
    const ipv4Answer = answer.kind === "failed" ? (await ipv4).answer : undefined;
    onAnswer("AAAA", ipv4Answer !== undefined && isWithdrawal(ipv4Answer) ? ipv4Answer : answer);
    return answer.kind === "answered" || verdict.state === "refused";
  });
  return { a, aaaa };
}

function hasTargets(answer: PeerAnswer): boolean {
  return answer.kind === "answered" && answer.targets.length > 0;
}

/** See `PeerAnswer.reportText`. */
async function queryReport(host: string, { zone, query }: TargetsQuery): Promise<string | null | undefined> {
  const name = liveName(hostReportLabel(host), zone);
  if (name.length > nameLengthMax) return undefined;
  const verdict = await query(name, "TXT").catch(() => undefined);
  if (verdict?.state !== "answered") return null;
  return verdict.records.find(({ type, data }) => type === "TXT" && reportedHost(data) === host)?.data;
}
