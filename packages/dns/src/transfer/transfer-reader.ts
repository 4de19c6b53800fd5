import { DnsError } from "../dns-error.ts";
import { equalNames, isAtOrBelow, type Name } from "../name/name.ts";
import { typeSoa } from "../message/type-numbers.ts";
import { isNewerSerial } from "../zone/serial.ts";
import type { WireRecord, ZoneDelta } from "../zone/wire-record.ts";
import { soaSerial } from "./soa-record.ts";

export type TransferContent =
  /** The local serial is up to date. */
  | { readonly kind: "current"; readonly soa: WireRecord }
  /** The full zone, SOA first. `records` is empty if the records were streamed to a callback. */
  | { readonly kind: "whole"; readonly soa: WireRecord; readonly records: readonly WireRecord[] }
  /** The deltas from the local serial to the serial of `soa`, in order. */
  | { readonly kind: "deltas"; readonly soa: WireRecord; readonly deltas: readonly ZoneDelta[] };

/** Receives the records of a full transfer as they arrive, SOA first. It must not retain them. */
export type TakeRecord = (record: WireRecord) => void;

export interface TransferLimits {
  readonly recordsMax: number;
  /** Total size of all messages in bytes. */
  readonly octetsMax: number;
  readonly settingsPath?: string | undefined;
}

/** `opened` follows the first SOA. The next record shows whether the transfer is full or incremental. */
type State = "start" | "opened" | "whole" | "removing" | "adding" | "end";

/**
 * A state machine that parses the records of an AXFR (RFC 5936 §2.2) or IXFR (RFC 1995 §4) as they arrive.
 *
 * For example, `SOA5 SOA3 a SOA4 b SOA4 c SOA5 d SOA5` goes from serial 3 to 5 in two deltas, with each letter a
 * record. The second record is the local SOA, so the transfer is incremental. Each later SOA ends a list of deletions
 * or additions, and the newest SOA in place of another delta ends the transfer.
 *
 * Out-of-zone records are counted and dropped. Old primaries send such glue, and it must not be served.
 */
export class TransferReader {
  foreignRecords = 0;
  readonly #origin: Name;
  readonly #haveSerial: number | undefined;
  readonly #limits: TransferLimits;
  readonly #startWhole: (() => TakeRecord) | undefined;
  #state: State = "start";
  #soa: WireRecord | undefined;
  #records: WireRecord[] = [];
  #takeWhole: TakeRecord = (record) => void this.#records.push(record);
  #deltas: ZoneDelta[] = [];
  #removed: WireRecord[] = [];
  #added: WireRecord[] = [];
  #isWhole = false;
  #seen = 0;
  #octets = 0;

  /** @param haveSerial the local serial for IXFR, or `undefined` for AXFR */
  constructor(options: {
    readonly origin: Name;
    readonly haveSerial: number | undefined;
    readonly limits: TransferLimits;
    /** Called when a full transfer begins, and returns the callback for its records. If absent, they are buffered. */
    readonly startWhole?: (() => TakeRecord) | undefined;
  }) {
    this.#startWhole = options.startWhole;
    this.#origin = options.origin;
    this.#haveSerial = options.haveSerial;
    this.#limits = options.limits;
  }

  /** Whether the transfer has turned out to be a full one. */
  get isWhole(): boolean {
    return this.#isWhole;
  }

  get isOverLimit(): boolean {
    return this.#seen > this.#limits.recordsMax || this.#octets > this.#limits.octetsMax;
  }

  /**
   * Processes the records of the next message. Returns the content once the transfer is complete.
   *
   * @throws DnsError `BadTransfer` if the transfer is invalid for this zone or exceeds the limits
   */
  read(records: readonly WireRecord[], octets: number): TransferContent | undefined {
    this.#seen += records.length;
    this.#octets += octets;
    if (this.isOverLimit) {
      const { recordsMax, octetsMax, settingsPath } = this.#limits;
      const [setting, limit] =
        this.#seen > recordsMax
          ? ["recordsMax", `${recordsMax} records`]
          : ["octetsMax", `${octetsMax} bytes`];
      const raise = settingsPath === undefined ? "" : `, or raise ${settingsPath}.${setting}`;
      throw bad(`it exceeds the limit of ${limit}; shrink the zone${raise}`);
    }
    if (records.length === 0) throw bad("a message has no records");
    for (const record of records) this.#take(record);
    if (this.#state === "end") return this.#content();
    const soa = this.#soa!;
    const serial = soaSerial(soa);
    const isCurrent =
      this.#haveSerial !== undefined && this.#state === "opened" && !isNewerSerial(serial, this.#haveSerial);
    return isCurrent ? { kind: "current", soa } : undefined;
  }

  #take(record: WireRecord): void {
    if (!isAtOrBelow(record.owner, this.#origin)) {
      if (this.#state === "start") throw bad("it does not begin with the zone's SOA");
      if (this.#state === "end") throw bad("it has records after the final SOA");
      this.foreignRecords++;
      return;
    }
    const isSoa = record.type === typeSoa;
    if (isSoa && !equalNames(record.owner, this.#origin))
      throw bad("it has an SOA record below the zone apex");
    switch (this.#state) {
      case "start":
        if (!isSoa) throw bad("it does not begin with the zone's SOA");
        this.#soa = record;
        this.#state = "opened";
        break;
      case "opened":
        this.#open(record, isSoa);
        break;
      case "whole":
        if (!isSoa) this.#takeWhole(record);
        else this.#endWhole(record);
        break;
      case "removing":
        if (!isSoa) this.#removed.push(record);
        else this.#startAdding(record);
        break;
      case "adding":
        if (!isSoa) this.#added.push(record);
        else this.#endStep(record);
        break;
      case "end":
        throw bad("it has records after the final SOA");
    }
  }

  #open(record: WireRecord, isSoa: boolean): void {
    const serial = soaSerial(record);
    if (isSoa && this.#haveSerial !== undefined && serial === this.#haveSerial && serial !== this.#serial()) {
      this.#removed = [record];
      this.#state = "removing";
      return;
    }
    if (isSoa) {
      if (serial !== this.#serial())
        throw bad(`the IXFR starts at serial ${serial}, which is not the local serial`);
      throw bad("it has no records between its SOA records");
    }
    if (this.#startWhole !== undefined) this.#takeWhole = this.#startWhole();
    this.#takeWhole(this.#soa!);
    this.#takeWhole(record);
    this.#state = "whole";
    this.#isWhole = true;
  }

  #endWhole(record: WireRecord): void {
    // A stray SOA, or the zone changed during the transfer. Either way the records are not a consistent snapshot.
    if (soaSerial(record) !== this.#serial())
      throw bad(
        `it begins with serial ${this.#serial()} but has another SOA with serial ${soaSerial(record)}`,
      );
    this.#state = "end";
  }

  #startAdding(record: WireRecord): void {
    const from = soaSerial(this.#removed[0]!);
    if (!isNewerSerial(soaSerial(record), from))
      throw bad(`an IXFR delta goes from serial ${from} to ${soaSerial(record)}, which is not newer`);
    this.#added = [record];
    this.#state = "adding";
  }

  #endStep(record: WireRecord): void {
    const toSerial = soaSerial(this.#added[0]!);
    this.#deltas.push({
      fromSerial: soaSerial(this.#removed[0]!),
      toSerial,
      removed: this.#removed,
      added: this.#added,
    });
    if (soaSerial(record) !== toSerial)
      throw bad(`an IXFR delta ends at serial ${toSerial} but the next begins at ${soaSerial(record)}`);
    if (toSerial === this.#serial()) {
      this.#state = "end";
      return;
    }
    this.#removed = [record];
    this.#state = "removing";
  }

  #serial(): number {
    return soaSerial(this.#soa!);
  }

  #content(): TransferContent {
    const soa = this.#soa!;
    return this.#deltas.length > 0
      ? { kind: "deltas", soa, deltas: this.#deltas }
      : { kind: "whole", soa, records: this.#records };
  }
}

function bad(problem: string): DnsError {
  return new DnsError("BadTransfer", `rejected the transfer: ${problem}`);
}
