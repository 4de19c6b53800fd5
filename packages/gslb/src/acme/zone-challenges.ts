import type { RecordSet } from "@meridian/dns";
import {
  challengeTtlSeconds,
  planChallenges,
  type Challenge,
  type ChallengePlan,
  type ChallengeSnapshot,
} from "../decide/acme-challenge.ts";
import { nameLengthMax } from "../names/dns-name.ts";
import { metadataName } from "../protocol/published-host.ts";
import type { RecordIndex } from "../publish/record-index.ts";
import { challengeLabel, challengeText } from "./challenge-metadata.ts";
import { SurroundingRecords } from "./surrounding-records.ts";

export interface ZoneChallengesInput extends Omit<ChallengeSnapshot<Challenge>, "redirection" | "copyBytes"> {
  readonly index: Pick<RecordIndex, "names" | "resolve" | "claimsAt">;
}

export interface ZoneChallenges extends Pick<ChallengePlan<Challenge>, "answers" | "refusals"> {
  /** The record sets to serve in addition to those of DNSEndpoints, by name. */
  readonly sets: ReadonlyMap<string, readonly RecordSet[]>;
  /** The metadata records of this cluster's view, by label. */
  readonly metadata: ReadonlyMap<string, readonly string[]>;
  readonly surrounding: Pick<SurroundingRecords, "isOutdatedBy">;
}

/** Turns the plan for a zone's challenges into records. */
export function zoneChallenges(input: ZoneChallengesInput): ZoneChallenges {
  const { zone } = input;
  const surrounding = new SurroundingRecords(input.index, zone);
  const redirection = (name: string): string | undefined => surrounding.redirection(name);
  const copyBytes = (name: string): number => surrounding.copyBytes(name);
  const { answers, published, refusals } = planChallenges({ ...input, redirection, copyBytes });

  const sets = new Map<string, readonly RecordSet[]>();
  for (const name of answers.keys())
    for (const [owner, copies] of surrounding.wildcardCopies(name)) sets.set(owner, copies);
  for (const [name, data] of answers) sets.set(name, [challengeSet(name, data)]);

  const metadata = new Map<string, readonly string[]>();
  for (const [name, own] of published) {
    const label = challengeLabel(name);
    if (metadataName(label, zone).length <= nameLengthMax)
      metadata.set(label, [...new Set(own.map(challengeText))].sort());
  }
  return { answers, sets, metadata, refusals, surrounding };
}

export function challengeSet(name: string, data: readonly string[]): RecordSet {
  return { name, type: "TXT", ttl: challengeTtlSeconds, data };
}
