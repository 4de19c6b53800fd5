import { textToTxtData, type AnswerPolicy, type RecordSet, type WeightedGroup } from "@meridian/dns";
import { isIpv4, isIpv6 } from "@meridian/kube";
import { internalLabel, partsIn, rotateLabel, sharesLabel } from "../decide/answer-labels.ts";
import type { AnswerModes } from "../decide/answer-modes.ts";
import { weightGroups } from "../decide/weight-labels.ts";
import { labelLengthMax } from "../names/dns-name.ts";
import { strategyKind } from "../policy/strategy-table.ts";

/** One object's records for a name and type, merged across its entries. */
export interface MergedRecords {
  readonly name: string;
  readonly type: string;
  readonly ttl: number;
  readonly targets: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

/** Builds a DNS record set. Targets that are invalid for the type are returned as `refused` instead. */
export function toRecordSet(
  input: MergedRecords,
  modes: AnswerModes,
): {
  readonly set: RecordSet;
  readonly refused: readonly string[];
} {
  const targets: string[] = [];
  const refused: string[] = [];
  for (const target of input.targets) (isValidTarget(input.type, target) ? targets : refused).push(target);
  const records = targets.map((target) => presentation(input.type, target));
  const isJoined = input.type === "TXT" && modes.txtTargets === "strings" && records.length > 1;
  const data = isJoined ? [records.join(" ")] : records;
  const policy = answerPolicy(input, targets, modes);
  return { set: { name: input.name, type: input.type, ttl: input.ttl, data, policy }, refused };
}

/** Derives the answer policy from the labels, which are all that the DNS server knows about strategies. */
function answerPolicy(
  { type, labels }: MergedRecords,
  targets: readonly string[],
  modes: AnswerModes,
): AnswerPolicy {
  if (type !== "A" && type !== "AAAA") return { kind: "fixed" };
  const groupsIn = (label: string): readonly WeightedGroup[] | undefined =>
    partsIn(labels, label)?.map((part) => {
      const data = part.targets.filter((target) => isValidTarget(type, target));
      return { weight: part.percent, data, policy: policyOf(data, labels, modes) };
    });
  const shares = groupsIn(sharesLabel);
  const policy: AnswerPolicy = shares?.length
    ? { kind: "weighted", groups: shares }
    : policyOf(targets, labels, modes);
  const groups = groupsIn(internalLabel);
  if (groups === undefined) return policy;
  const data = [...new Set(groups.flatMap((group) => group.data))];
  const internal = {
    data,
    policy: groups.length === 1 ? groups[0]!.policy! : { kind: "weighted" as const, groups },
  };
  return { kind: "split", internal, policy };
}

/** By client location for geoip, then by weight if there are weight labels. Otherwise rotating, or in fixed order. */
function policyOf(
  targets: readonly string[],
  labels: MergedRecords["labels"],
  { weights }: AnswerModes,
): AnswerPolicy {
  const strategy = labels["strategy"]?.toLowerCase();
  const groups = weightGroups(labels, targets)?.map(({ geoTag, weight, targets: data }) => ({
    weight,
    // Every part stores the tag again. A real one fits in a DNS label.
    tag: geoTag.slice(0, labelLengthMax),
    data,
  }));
  if (strategyKind(strategy)?.usesLocation) return { kind: "geo", ...(groups && { weights: groups }) };
  if (groups !== undefined) return { kind: weights === "choice" ? "weighted" : "weightedOrder", groups };
  return strategy === "roundrobin" || rotateLabel in labels ? { kind: "rotate" } : { kind: "fixed" };
}

function isValidTarget(type: string, target: string): boolean {
  if (type === "A") return isIpv4(target);
  return type === "AAAA" ? isIpv6(target) : target !== "";
}

/** Adds what zone file syntax needs and DNSEndpoint targets omit: quotes around text, and the final dot of names. */
function presentation(type: string, target: string): string {
  switch (type) {
    case "TXT":
    case "SPF":
      return target.startsWith('"') ? target : textToTxtData(target);
    case "CNAME":
    case "DNAME":
    case "NS":
    case "PTR":
    case "MX":
    case "SRV":
      return target.endsWith(".") || target.startsWith("\\# ") ? target : `${target}.`;
    default:
      return target;
  }
}
