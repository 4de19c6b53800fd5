import { formatTime } from "@meridian/kube";
import type { AddressFamily } from "../names/address-family.ts";
import { prioritiesOf, rankOf } from "../policy/strategy-table.ts";
import type { Strategy } from "../policy/strategy-type.ts";
import { listed } from "../text/phrases.ts";
import type { Candidate } from "./candidates.ts";
import type { Deferral, Reason } from "./decision.ts";

interface Choice {
  readonly strategy: Strategy;
  readonly candidates: readonly Candidate[];
  readonly picked: readonly Candidate[];
}

type Grounds = Pick<Candidate, "rule" | "predicate"> & Pick<Reason, "until">;

export function worded(
  geoTag: string,
  self: string,
  { rule, predicate, until }: Grounds,
): Omit<Reason, "geoTag" | "picked"> {
  const words =
    geoTag === self
      ? { text: `${geoTag} (this cluster) ${predicate}`, predicate }
      : { text: `${geoTag} ${predicate}` };
  return until === undefined ? { rule, ...words } : { rule, ...words, until };
}

export function deferralReason({ predicate }: Candidate, deferral: Deferral, suffix: string): Grounds {
  const end = deferral.until === undefined ? {} : { until: formatTime(deferral.until) };
  return { rule: deferral.rule, predicate: `${predicate} but ${deferral.text}${suffix}`, ...end };
}

export function lastResortReason(candidate: Candidate, family: AddressFamily): Grounds {
  const { deferral, predicate } = candidate;
  const use = `is used only for ${family} records, because the preferred clusters have none`;
  return deferral === undefined
    ? { rule: "PrimaryUnavailable", predicate: `${predicate} and ${use}` }
    : deferralReason(candidate, deferral, `, and ${use}`);
}

export function reasonOf(candidate: Candidate, choice: Choice): Grounds {
  const { serves, deferral, rule, predicate } = candidate;
  const { strategy, picked } = choice;
  if (deferral !== undefined && serves) {
    const suffix = picked.includes(candidate) ? ", and is used only because no other cluster can be" : "";
    return deferralReason(candidate, deferral, suffix);
  }
  return serves && prioritiesOf(strategy).length > 0
    ? priorityReason(candidate, choice)
    : { rule, predicate };
}

function priorityReason(candidate: Candidate, { strategy, candidates, picked }: Choice): Grounds {
  const { geoTag, predicate } = candidate;
  const primaries = prioritiesOf(strategy)[0]!;
  const article = primaries.length === 1 ? "the" : "a";
  if (primaries.includes(geoTag))
    return { rule: "Primary", predicate: `${predicate} and is ${article} primary` };
  if (!picked.includes(candidate)) {
    const first = picked[0]!.geoTag;
    const preferred = primaries.includes(first)
      ? `the primary ${first}`
      : `${first}, earlier in the failover order,`;
    return {
      rule: "NotPrimary",
      predicate: `${predicate} and is on standby while ${preferred} is available`,
    };
  }
  const isListed = rankOf(strategy, geoTag) < prioritiesOf(strategy).length;
  const place = isListed ? ", as the next in the failover order," : "";
  const causes = primaries.map((primary) => whyNoPrimary(primary, candidates));
  return {
    rule: "PrimaryUnavailable",
    predicate: `${predicate} and is used${place} because ${listed(causes)}`,
  };
}

function whyNoPrimary(primary: string, candidates: readonly Candidate[]): string {
  if (primary === "") return "no primary is set";
  const known = candidates.find(({ geoTag }) => geoTag === primary);
  if (known === undefined) return `the primary ${primary} is not a known cluster`;
  if (known.rule === "Excluded") return `the primary ${primary} is excluded`;
  return `the primary ${primary} is ${known.serves ? "held back" : "unavailable"}`;
}
