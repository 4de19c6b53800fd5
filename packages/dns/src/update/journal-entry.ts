import type { RecordSet } from "../zone/record-set.ts";
import type { ZoneSoa } from "../zone/zone-apex.ts";
import { composeJournalRecord } from "./journal-record.ts";
import type { UpdateOutcome } from "./replay-cache.ts";

/** The first record of a journal. It identifies the zone version that the entries apply to. */
export interface JournalHead {
  readonly format: "meridian update journal 1";
  readonly origin: string;
  /** The zone's serial before the first update. */
  readonly baseSerial: number;
}

/** A journaled change: the complete new RRsets of each affected owner. */
export interface ChangeEntry {
  readonly serial: number;
  readonly owners: readonly (readonly [owner: string, sets: readonly RecordSet[]])[];
  readonly soa?: Partial<ZoneSoa>;
  readonly nameServers?: readonly string[];
  readonly nameServerTtl?: number;
  /** The outcome of the signed update that caused the change, for replay detection. */
  readonly seen?: readonly UpdateOutcome[];
}

/** The outcomes of signed updates that changed nothing, so that replaying them changes nothing either. */
export interface SeenEntry {
  readonly seen: readonly UpdateOutcome[];
}

export type JournalEntry = ChangeEntry | SeenEntry;

export function encodeEntry(value: JournalHead | JournalEntry): Uint8Array {
  return composeJournalRecord(new TextEncoder().encode(JSON.stringify(value)));
}

/** @throws SyntaxError if the payload is not JSON */
export function decodeEntry(payload: Uint8Array): unknown {
  return JSON.parse(new TextDecoder().decode(payload));
}
