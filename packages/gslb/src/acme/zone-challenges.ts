import type { RecordSet } from "@meridian/dns";
import {
  challengeTtlSeconds,
  planChallenges,
  type Challenge,
  type ChallengeSnapshot,
} from "../decide/acme-challenge.ts";
import { nameLengthMax } from "../names/dns-name.ts";
import { metadataName } from "../protocol/published-host.ts";
import type { RecordIndex } from "../publish/record-index.ts";
import { challengeLabel, challengeText } from "./challenge-metadata.ts";
import { SurroundingRecords } from "./surrounding-records.ts";

export interface ZoneChallengesInput extends Omit<ChallengeSnapshot<Challenge>, "redirection"> {
  /** Challenge names that must exist even without a value. */
  readonly shielded: readonly string[];
  readonly index: Pick<RecordIndex, "names" | "resolve">;
}

export interface ZoneChallenges {
  /** The record sets to serve in addition to those of DNSEndpoints, by name. */
  readonly sets: ReadonlyMap<string, readonly RecordSet[]>;
  /** The metadata records of this cluster's view, by label. */
  readonly metadata: ReadonlyMap<string, readonly string[]>;
  readonly refusals: ReadonlyMap<Challenge, string>;
  readonly surrounding: Pick<SurroundingRecords, "isOutdatedBy">;
}

/** Turns the plan for a zone's challenges into records. */
export function zoneChallenges(input: ZoneChallengesInput): ZoneChallenges {
  const { zone, shielded } = input;
  const surrounding = new SurroundingRecords(input.index, zone);
  const redirection = (name: string): string | undefined => surrounding.redirection(name);
  const { answers, published, refusals } = planChallenges({ ...input, redirection });

  const sets = new Map<string, readonly RecordSet[]>();
  for (const name of answers.keys())
    for (const [owner, copies] of surrounding.wildcardCopies(name)) sets.set(owner, copies);
  for (const name of [...answers.keys(), ...shielded.filter((each) => redirection(each) === undefined)])
    sets.set(name, [{ name, type: "TXT", ttl: challengeTtlSeconds, data: answers.get(name) ?? [] }]);

  const metadata = new Map<string, readonly string[]>();
  for (const [name, own] of published) {
    const label = challengeLabel(name);
    if (metadataName(label, zone).length <= nameLengthMax)
      metadata.set(label, [...new Set(own.map(challengeText))].sort());
  }
  return { sets, metadata, refusals, surrounding };
}
