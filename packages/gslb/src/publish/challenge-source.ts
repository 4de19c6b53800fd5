import type { RecordSet } from "@meridian/dns";
import type { ExplainedChallenge } from "../decide/acme-challenge.ts";
import type { IndexedEndpoint } from "./indexed-endpoint.ts";
import type { RecordIndex, RecordSource } from "./record-index.ts";

/** What the zone publisher needs in order to serve ACME challenges. `Challenges` implements and documents it. */
export interface ChallengeSource {
  readonly explained: readonly ExplainedChallenge[];
  names(): Iterable<string>;
  setsOf(name: string, index: RecordIndex): readonly RecordSet[];
  startReporting(): void;
  takeStaleKeys(): readonly string[];
  screen(key: string, found: IndexedEndpoint | undefined, index: RecordIndex): RecordSource | undefined;
  update(index: RecordIndex, changed: ReadonlySet<string>): readonly string[];
}
