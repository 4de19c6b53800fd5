import type { EventRecorder } from "@meridian/controller";
import { getOrInsert } from "@meridian/runtime/internal";
import type { IndexedEndpoint } from "../publish/indexed-endpoint.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { nameBytes } from "../resources/record-cost.ts";
import type { Demand } from "./allocate.ts";
import type { BudgetLedger } from "./budget-ledger.ts";
import { recordBytes } from "./endpoint-cost.ts";

/** A Gslb's stored records include its peers' addresses, and hosts that it has just lost. */
const storedFactor = 2;

/** Checks stored DNSEndpoints against the budget. One that exceeds it is served up to the first record that does not fit. */
export class EndpointAdmission {
  readonly #ledger: Pick<BudgetLedger, "request" | "release" | "grantedBytes">;
  readonly #events: Pick<EventRecorder, "record">;
  readonly #reported = new Map<string, string>();

  constructor(
    ledger: Pick<BudgetLedger, "request" | "release" | "grantedBytes">,
    events: Pick<EventRecorder, "record">,
  ) {
    this.#ledger = ledger;
    this.#events = events;
  }

  /** @param found `undefined` if no stored DNSEndpoint is served under this key */
  admit(key: string, found: IndexedEndpoint | undefined): IndexedEndpoint | undefined {
    const demand = found && demandOf(found);
    // Anyone can write an owner reference, so the Gslb's grant covers only a DNSEndpoint of a plausible size.
    const coveredBytes =
      found?.source.isOwn === true ? storedFactor * this.#ledger.grantedBytes("Gslb", key) : 0;
    if (found === undefined || demand === undefined || demand.bytes <= coveredBytes) {
      this.#ledger.release("DNSEndpoint", key);
      this.#reported.delete(key);
      return found;
    }
    const { records } = found.source;
    const refused = this.#ledger.request(demand);
    if (refused === undefined) {
      this.#reported.delete(key);
      return found;
    }
    const admitted = cutTo(found, refused.grantedBytes);
    const count = admitted.source.records.length;
    const message = `${count === 0 ? "none" : `only the first ${count}`} of ${records.length} entries of spec.endpoints are served: ${refused.message}`;
    if (this.#reported.get(key) !== message)
      this.#events.record(found.object, { type: "Warning", reason: "OverBudget", message });
    this.#reported.set(key, message);
    return admitted;
  }
}

/** The sizes of DNSEndpoints that no Gslb controls. Each is read several times for one change. */
const knownBytes = new WeakMap<readonly DnsEndpointRecord[], number>();

export function demandOf({ source: { since, records, isOwn }, object }: IndexedEndpoint): Demand {
  const { namespace = "", name = "" } = object.metadata;
  const count = (): number => records.reduce((sum, record) => sum + entryBytes(record, isOwn), 0);
  const bytes = isOwn ? count() : getOrInsert(knownBytes, records, count);
  return { kind: "DNSEndpoint", namespace, name, since, bytes, heldBytes: 0 };
}

/** The names of a Gslb are also stored in the view for peers, and indexed under each ancestor. */
function entryBytes(record: DnsEndpointRecord, isOwn: boolean): number {
  return recordBytes(record) + (isOwn ? 2 * nameBytes(record.dnsName ?? "") : 0);
}

function cutTo(found: IndexedEndpoint, bytes: number): IndexedEndpoint {
  const records: DnsEndpointRecord[] = [];
  let freeBytes = bytes;
  for (const record of found.source.records) {
    freeBytes -= entryBytes(record, found.source.isOwn);
    if (freeBytes < 0) return { object: found.object, source: { ...found.source, records } };
    records.push(record);
  }
  return found;
}
