import type { DnsEndpointRecord } from "../../resources/dns-endpoint.ts";
import { joinMessages, withClause } from "../../text/short-text.ts";
import {
  incompleteStatusText,
  isTooLarge,
  outdatedEndpointText,
  rejectedBy,
} from "../../text/stored-messages.ts";
import type { EndpointProblem, GslbSnapshot } from "../gslb-snapshot.ts";
import type { HostPlan } from "../host-plan.ts";
import { outcome, satisfied, type ConditionOutcome } from "./condition-types.ts";
import { truncatedAnswersMessage, truncatedPeersMessage } from "./truncated-peers.ts";

interface ProgrammedFacts {
  readonly snapshot: GslbSnapshot;
  readonly hosts: readonly HostPlan[];
  readonly records: readonly DnsEndpointRecord[] | undefined;
  readonly endpointProblem: EndpointProblem | undefined;
}

type Problem = Pick<ConditionOutcome, "reason" | "message">;

const splitRemedy = "split the hosts across several Gslbs";

/** Whether a Gslb's records are served and stored. Under any reason, the message names the objects that could not be written. */
export function programmed(facts: ProgrammedFacts): ConditionOutcome {
  const problem = firstProblem(facts);
  return problem === undefined
    ? satisfied("Programmed", "the DNSEndpoint is up to date")
    : outcome("Programmed", "False", problem);
}

function firstProblem(facts: ProgrammedFacts): Problem | undefined {
  const { endpointRefusal, isStatusTooLarge = false } = facts.snapshot;
  const unwritten = [
    ...(endpointRefusal === undefined ? [] : [outdatedEndpointText]),
    ...(isStatusTooLarge ? [incompleteStatusText] : []),
  ].join(" and ");
  // This goes before a rejected write, which the same addresses can cause, because it changes the answers.
  const problem = answerProblem(facts);
  if (problem !== undefined) return { ...problem, message: withClause(problem.message, unwritten) };
  const effect = `DNS answers are not affected, but ${unwritten}`;
  if (endpointRefusal !== undefined) {
    const remedy = isTooLarge(endpointRefusal) ? `; ${splitRemedy}` : "";
    const cause = `${rejectedBy(endpointRefusal)} rejected the DNSEndpoint: ${endpointRefusal}`;
    return { reason: "WriteRefused", message: withClause(cause, `${effect}${remedy}`) };
  }
  if (facts.records === undefined)
    return {
      reason: "NothingToPublish",
      message: "there are no records to publish; see the Accepted and ResolvedRefs conditions",
    };
  if (!isStatusTooLarge) return undefined;
  const cause = `the status of ${facts.hosts.length} hosts exceeds the API server's size limit`;
  return { reason: "StatusTooLarge", message: `${cause}; ${effect}; ${splitRemedy}` };
}

function answerProblem({ snapshot, hosts, endpointProblem }: ProgrammedFacts): Problem | undefined {
  const { recordRefusals = [] } = snapshot;
  if (endpointProblem !== undefined) return endpointProblem;
  const refused =
    recordRefusals.length > 0
      ? joinMessages(recordRefusals.map(({ message }) => message))
      : truncatedAnswersMessage(hosts);
  if (refused !== undefined) return { reason: "RecordRefused", message: refused };
  const truncated = truncatedPeersMessage(hosts);
  return truncated === undefined ? undefined : { reason: "TooManyPeerAddresses", message: truncated };
}
