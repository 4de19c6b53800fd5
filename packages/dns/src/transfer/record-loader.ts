import { DnsError } from "../dns-error.ts";
import { equalNames, foldName, nameToText, type Name } from "../name/name.ts";
import type { FileRecord } from "../zone/file-record.ts";
import type { WireRecord } from "../zone/wire-record.ts";
import { bufferedBytes, ZoneLoader, type LoadProblem } from "../zone/zone-loader.ts";
import type { Zone } from "../zone/zone.ts";
import type { TakeRecord } from "./transfer-reader.ts";

/** Streams the records of a transfer into a new zone, SOA first, without buffering them. */
export class RecordLoader {
  readonly take: TakeRecord;
  readonly #origin: Name;
  readonly #loader: ZoneLoader;
  #record: FileRecord | undefined;
  /** The previous record's owner, in its original case. */
  #owner: Name | undefined;
  #problem: LoadProblem | undefined;
  /** The memory of the current owner's records, including the buffers that they are views of. */
  #ownerBytes = 0;
  #buffer: ArrayBufferLike | undefined;

  /** @param options `hashSeed` is the seed of the authority that will serve the zone */
  constructor(options: { readonly origin: Name; readonly hashSeed: number }) {
    const { origin, hashSeed } = options;
    this.#origin = foldName(origin);
    this.#loader = new ZoneLoader({
      origin: this.#origin,
      hashSeed,
      allowsPartialSigning: true,
      report: (problem) => void (this.#problem ??= problem),
    });
    this.take = (record) => this.#take(record);
  }

  /** Estimates the memory that the records so far take. */
  get usedBytes(): number {
    return this.#loader.usedBytes + this.#ownerBytes;
  }

  /**
   * Returns the zone.
   *
   * @throws DnsError `BadTransfer` if the records are not a valid zone
   */
  end(): Zone {
    const zone = this.#loader.end();
    const problem = this.#problem;
    if (zone !== undefined && problem === undefined) return zone;
    const what = problem?.owner === undefined ? "" : `${nameToText(problem.owner)}: `;
    throw new DnsError(
      "BadTransfer",
      `rejected the transfer of ${nameToText(this.#origin)}: ${what}${problem?.message ?? "it has no records"}`,
    );
  }

  #take({ owner, type, ttl, rdata }: WireRecord): void {
    // Skip the remaining records after the first error.
    if (this.#problem !== undefined) return;
    const record = (this.#record ??= { line: 0, owner: foldName(owner), type, ttl, rdata });
    // Records with the same owner are consecutive, and the loader compares owners by object identity.
    if (this.#owner !== owner && !equalNames(record.owner, owner)) {
      record.owner = foldName(owner);
      this.#ownerBytes = 0;
    }
    this.#ownerBytes += bufferedBytes(rdata) + (rdata.buffer === this.#buffer ? 0 : rdata.buffer.byteLength);
    this.#buffer = rdata.buffer;
    this.#owner = owner;
    record.type = type;
    record.ttl = ttl;
    record.rdata = rdata;
    this.#loader.record(record);
  }
}
