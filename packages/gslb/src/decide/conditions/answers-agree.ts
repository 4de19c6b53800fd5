import { findCondition } from "@meridian/kube";
import { groupBy } from "../../text/group-by.ts";
import { truncatedList } from "../../text/phrases.ts";
import { joinMessages } from "../../text/short-text.ts";
import { describeDifference } from "../describe-difference.ts";
import { namedHostsMax } from "../difference.ts";
import type { GslbSnapshot } from "../gslb-snapshot.ts";
import type { HostPlan } from "../host-plan.ts";
import { outcome, satisfied, type ConditionOutcome } from "./condition-types.ts";

/** Absent until answers first differ. After a restart, it keeps its value until the peers have been compared. */
export function answersAgree(
  hosts: readonly HostPlan[],
  { gslb, differences }: Pick<GslbSnapshot, "gslb" | "differences">,
): ConditionOutcome | undefined {
  const known = hosts.map(({ host, zone }) => differences?.(host, zone)?.map((each) => ({ host, each })));
  const groups = groupBy(
    known.flatMap((found) => found ?? []),
    ({ each }) => JSON.stringify(each),
  );
  if (groups.length === 0) {
    const isReported = findCondition(gslb.status?.conditions, "AnswersAgree") !== undefined;
    return isReported && !known.includes(undefined)
      ? satisfied("AnswersAgree", "all reporting peers answer from the same clusters")
      : undefined;
  }
  const messages = groups.map((group) => {
    const hosts = group.map(({ host }) => host);
    const { message, remedy } = describeDifference(group[0].each, truncatedList(hosts, namedHostsMax));
    return `${message}; ${remedy[0]!.toLowerCase()}${remedy.slice(1, -1)}`;
  });
  const message = joinMessages(new Set(messages));
  return outcome("AnswersAgree", "False", { reason: groups[0]![0].each.cause, message });
}
