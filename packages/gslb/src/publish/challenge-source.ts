import type { RecordSet } from "@meridian/dns";
import type { ExplainedChallenge } from "../decide/acme-challenge.ts";
import type { Steps } from "../tasks/steps.ts";
import type { IndexedEndpoint } from "./indexed-endpoint.ts";
import type { RecordSource } from "./record-claims.ts";
import type { RecordIndex } from "./record-index.ts";

/** The records of a DNSEndpoint that may be served. `commit` stores its challenges. */
export interface ScreenedSource {
  readonly source: RecordSource | undefined;
  readonly commit: () => void;
}

/** What the zone publisher needs in order to serve ACME challenges. `Challenges` implements and documents it. */
export interface ChallengeSource {
  readonly explained: readonly ExplainedChallenge[];
  names(): Iterable<string>;
  setsOf(name: string, index: RecordIndex): readonly RecordSet[];
  publish(name: string): void;
  startReporting(): void;
  takeStaleKeys(): readonly string[];
  prepare(key: string, found: IndexedEndpoint | undefined, index: RecordIndex): Steps<ScreenedSource>;
  update(index: RecordIndex, changed: ReadonlySet<string>): readonly string[];
}
