import type { Verdict } from "@meridian/dns";
import type { PeerAnswer, PeerView } from "../decide/peer-view.ts";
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
  /** The result of earlier queries. */
  readonly viewOf: (family: AddressFamily) => PeerView | undefined;
  readonly onAnswer: (family: AddressFamily, answer: PeerAnswer) => void;
}

/**
 * Queries a peer's targets for one host. When the host is withdrawn or returns, both families are applied together. With targets
 * in only one family the peer would be picked, and clients of the other would get an empty answer.
 *
 * @returns whether each query was answered
 */
export function queryTargets(
  host: string,
  options: TargetsQuery,
): Readonly<Record<"a" | "aaaa", Promise<boolean>>> {
  const { zone, query, hasReport, viewOf, onAnswer } = options;
  const report = hasReport ? queryReport(host, options) : undefined;
  const queryFamily = async (family: AddressFamily): Promise<{ verdict: Verdict; answer: PeerAnswer }> => {
    const verdict = await query(localTargetsName(host, zone), family);
    const answer = peerAnswer(verdict, family);
    if (report === undefined || answer.kind === "failed") return { verdict, answer };
    // Targets are applied together with the report, or a peer that is waiting would get traffic for a moment.
    return { verdict, answer: { ...answer, reportText: await report } };
  };
  const [ipv4, ipv6] = [queryFamily("A"), queryFamily("AAAA")];
  const aResult = ipv4.then(({ answer }) => {
    const isDeferred = answer.kind === "answered" && mayChangeBothFamilies(hasTargets(answer), viewOf);
    if (!isDeferred) onAnswer("A", answer);
    return { answer, isDeferred };
  });
  const isAaaaAnswered = Promise.all([aResult, ipv6]).then(([a, aaaa]) => {
    if (a.isDeferred) onAnswer("A", a.answer);
    // After a failure, a split-brain threshold would retain the IPv6 targets of a withdrawn host.
    const isWithdrawn = a.isDeferred && !hasTargets(a.answer) && aaaa.answer.kind === "failed";
    onAnswer("AAAA", isWithdrawn ? a.answer : aaaa.answer);
    return aaaa.answer.kind === "answered" || aaaa.verdict.state === "refused";
  });
  return { a: aResult.then(({ answer }) => answer.kind === "answered"), aaaa: isAaaaAnswered };
}

/** Whether a host is being withdrawn or is returning, and may have IPv6 targets. It is false for a peer that never answers AAAA. */
function mayChangeBothFamilies(hasIpv4: boolean, viewOf: TargetsQuery["viewOf"]): boolean {
  const [ipv4, ipv6] = [viewOf("A"), viewOf("AAAA")];
  if (ipv4 === undefined || ipv6 === undefined) return false;
  if (!hasIpv4) return ipv4.targets.length > 0 && ipv6.targets.length > 0;
  return ipv4.state !== "fresh" && (ipv6.state === "empty" || ipv6.targets.length > 0);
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
