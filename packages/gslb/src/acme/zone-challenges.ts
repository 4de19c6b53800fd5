import type { RecordSet } from "@meridian/dns";
import {
  challengeTtlSeconds,
  planChallenges,
  type Challenge,
  type ChallengePlan,
  type ChallengeSnapshot,
} from "../decide/acme-challenge.ts";
import type { RecordIndex } from "../publish/record-index.ts";
import { SurroundingRecords } from "./surrounding-records.ts";

export interface ZoneChallengesInput extends Omit<ChallengeSnapshot<Challenge>, "redirection" | "copyBytes"> {
  readonly index: Pick<RecordIndex, "names" | "resolve" | "claimsAt">;
}

export interface ZoneChallenges extends ChallengePlan<Challenge> {
  /** The record sets to serve in addition to those of DNSEndpoints, by name. */
  readonly sets: ReadonlyMap<string, readonly RecordSet[]>;
  readonly surrounding: Pick<SurroundingRecords, "isOutdatedBy">;
}

/** Turns the plan for a zone's challenges into records. */
export function zoneChallenges(input: ZoneChallengesInput): ZoneChallenges {
  const { zone } = input;
  const surrounding = new SurroundingRecords(input.index, zone);
  const redirection = (name: string): string | undefined => surrounding.redirection(name);
  const copyBytes = (name: string): number => surrounding.copyBytes(name);
  const plan = planChallenges({ ...input, redirection, copyBytes });

  const sets = new Map<string, readonly RecordSet[]>();
  for (const name of plan.answers.keys())
    for (const [owner, copies] of surrounding.wildcardCopies(name)) sets.set(owner, copies);
  for (const [name, data] of plan.answers) sets.set(name, [challengeSet(name, data)]);
  return { ...plan, sets, surrounding };
}

export function challengeSet(name: string, data: readonly string[]): RecordSet {
  return { name, type: "TXT", ttl: challengeTtlSeconds, data };
}
