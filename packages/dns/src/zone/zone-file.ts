import { dnsErrorText } from "../dns-error.ts";
import { foldName, nameFromText, type Name } from "../name/name.ts";
import { EntrySplitter } from "./entry-splitter.ts";
import { ExpansionBudget } from "./expansion-budget.ts";
import { FileRecordReader, type Expansion, type Include } from "./file-record.ts";
import type { WorkSlices } from "./work-slices.ts";
import { ZoneFileDecoder } from "./zone-file-decoder.ts";
import { ZoneFileReport } from "./zone-file-report.ts";
import { ZoneLoader } from "./zone-loader.ts";
import type { ZoneFileProblem } from "./zone-text.ts";
import type { Zone } from "./zone.ts";

/** The parsed zone, with warnings about likely mistakes, or the errors that prevent it from loading. */
export type ZoneFileResult =
  | { readonly zone: Zone; readonly warnings?: readonly ZoneFileProblem[]; readonly problems?: undefined }
  | {
      readonly zone?: undefined;
      readonly warnings?: undefined;
      readonly problems: readonly ZoneFileProblem[];
    };

export interface ZoneFileOptions {
  /** The zone's origin. It must match the owner of the SOA, and is the initial origin for relative names. */
  readonly origin?: string | undefined;
  /** Pass `Authority.hashSeed` to avoid rehashing every name when the authority starts to serve the zone. */
  readonly hashSeed?: number | undefined;
  /**
   * `ZoneFileReader.read` calls this regularly with the memory of the zone so far, and the size of a large allocation
   * that is about to happen, or 0. Throw to stop reading.
   */
  readonly checkMemory?: ((zoneBytes: number, nextBytes: number) => void) | undefined;
}

/** A zone file, or a file that it includes, for `ZoneFileReader.read`. */
export interface ZoneFileSource {
  /** The file name used in messages. */
  readonly path: string;
  /** Equal for all paths that lead to the same file. */
  readonly id: string;
  /** In bytes. */
  readonly size: number;
  /** The content. A chunk's memory may be reused for the next chunk. */
  chunks(): AsyncIterable<Uint8Array>;
  /** Resolves the file name of an `$INCLUDE` in this file, or returns an error message. */
  include(name: string): Promise<ZoneFileSource | string>;
}

/** A few milliseconds of parsing. */
const sliceBytes = 1 << 15;
const generatedPerCheck = 64;

/**
 * Reads a master file (RFC 1035 §5, RFC 2308 §4 `$TTL`, RFC 3597 `\#`, `$GENERATE`) into a zone with the records and
 * TTLs that BIND would load, or reports every problem with its line. `$INCLUDE` needs `ZoneFileReader.read`.
 *
 * The zone's origin is the owner of the SOA record; `origin`, where given, must be the same and is what relative names
 * start from. An RRset with several TTLs gets the lowest, and a warning. Addresses rotate.
 *
 * Uncommon types such as LOC, APL and EUI48 are read in their presentation format, but the library writes their data as
 * `\# length hex`, and some of their mnemonics as `TYPEnnn`.
 *
 * A zone whose SOA has an RRSIG is `presigned`. It is served with all of its signatures, and with NSEC3 (any salt,
 * opt-out) if the apex has NSEC3PARAM and otherwise with NSEC, so that either chain can be replaced while it is served.
 */
export function parseZoneFile(text: string, options: ZoneFileOptions = {}): ZoneFileResult {
  const reader = new ZoneFileReader(options);
  reader.write(new TextEncoder().encode(text));
  return reader.end();
}

/**
 * A streaming version of `parseZoneFile`. Records go into the zone's memory as they are read, so a file of any size
 * needs no more memory than its zone. Call either `write` and `end`, or `read`.
 */
export class ZoneFileReader {
  readonly #report = new ZoneFileReport();
  readonly #budget = new ExpansionBudget();
  readonly #decoder = new ZoneFileDecoder();
  readonly #splitter: EntrySplitter;
  readonly #records: FileRecordReader;
  readonly #loader: ZoneLoader;
  readonly #checkMemory: (nextBytes?: number) => void;
  #generated = 0;

  constructor(options: ZoneFileOptions = {}) {
    const report = this.#report;
    let origin: Name | undefined;
    try {
      if (options.origin !== undefined) origin = nameFromText(options.origin);
    } catch (error) {
      report.abort({ line: 0, message: dnsErrorText(error) });
    }
    this.#loader = new ZoneLoader({
      origin: origin === undefined ? undefined : foldName(origin),
      report: (problem) => report.error(problem),
      warn: (kind, problem) => report.warn(kind, problem),
      hashSeed: options.hashSeed,
    });
    this.#checkMemory = (nextBytes = 0) =>
      options.checkMemory?.(this.#loader.usedBytes, nextBytes + this.#loader.flushBytes);
    this.#records = new FileRecordReader({ origin, report, budget: this.#budget, onRecord: this.#loader });
    this.#splitter = new EntrySplitter(this.#records, 1);
  }

  /** Parses the next chunk of the file. The buffer may be reused once this returns. */
  write(octets: Uint8Array): void {
    this.#parseNow(this.#decoder.write(octets), false);
  }

  /** Finishes parsing and returns the zone or its errors. */
  end(): ZoneFileResult {
    this.#parseNow(this.#decoder.flush(), true);
    const zone = this.#report.isAborted ? undefined : this.#loader.end();
    const problems = this.#report.errors();
    if (problems.length > 0 || zone === undefined) return { problems };
    return { zone, warnings: this.#report.warnings() };
  }

  /**
   * Reads a whole file and the files it includes, yielding to the event loop in between.
   *
   * @throws any error that the source or `checkMemory` throws
   */
  async read(source: ZoneFileSource, slices: WorkSlices): Promise<ZoneFileResult> {
    await this.#readFile([source], { firstLine: 1, slices });
    return this.end();
  }

  #parseNow(bytes: Uint8Array, isLast: boolean): void {
    for (const step of this.#parse(this.#splitter, bytes, isLast)) {
      if (step === undefined) continue;
      const message = "$INCLUDE needs access to files; use ZoneFileReader.read, or put the records here";
      this.#report.abort({ line: step.line, message });
    }
  }

  /** Yields each `$INCLUDE`, and `undefined` after each generated record. */
  *#parse(splitter: EntrySplitter, bytes: Uint8Array, isLast: boolean): Expansion {
    if (this.#report.isAborted) return;
    for (const entry of splitter.cut(bytes, isLast)) {
      const expansion = this.#records.take(entry);
      if (expansion !== undefined) yield* expansion;
      if (this.#report.isAborted) return;
    }
  }

  /** @param stack the zone file first, and the file to read last */
  async #readFile(
    stack: readonly ZoneFileSource[],
    { firstLine, slices }: { readonly firstLine: number; readonly slices: WorkSlices },
  ): Promise<void> {
    const decoder = new ZoneFileDecoder();
    const splitter = new EntrySplitter(this.#records, firstLine);
    const parse = async (bytes: Uint8Array, isLast: boolean): Promise<void> => {
      for (const step of this.#parse(splitter, bytes, isLast)) {
        if (++this.#generated % generatedPerCheck === 0) this.#checkMemory();
        await (step === undefined ? slices.step() : this.#include(step, stack, slices));
      }
      this.#checkMemory(decoder.flushBytes);
    };
    for await (const chunk of stack.at(-1)!.chunks()) {
      await parse(decoder.write(chunk), false);
      if (this.#report.isAborted) return;
    }
    const held = decoder.flush();
    for (let at = 0; at < held.length; at += sliceBytes) {
      await parse(held.subarray(at, at + sliceBytes), false);
      await slices.pause();
    }
    await parse(new Uint8Array(), true);
  }

  async #include(
    { name, line }: Include,
    stack: readonly ZoneFileSource[],
    slices: WorkSlices,
  ): Promise<void> {
    const source = await stack.at(-1)!.include(name);
    const problem = typeof source === "string" ? source : this.#budget.include(source, stack);
    if (problem !== undefined) this.#report.abort({ line, message: `$INCLUDE ${name}: ${problem}` });
    else if (typeof source !== "string")
      await this.#readFile([...stack, source], { firstLine: this.#report.addFile(source.path), slices });
  }
}
