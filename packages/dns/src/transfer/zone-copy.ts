import { createHash } from "node:crypto";
import type { Clock, Disk } from "@meridian/runtime";
import { DnsError } from "../dns-error.ts";
import { openFileReader, replaceFile } from "../large-files.ts";
import { FrameReader, toFrame } from "../message/frame-reader.ts";
import { nameFromText } from "../name/name.ts";
import type { ZoneSnapshot } from "../zone/wire-record.ts";
import { WorkSlices } from "../zone/work-slices.ts";
import { BytePool } from "./byte-pool.ts";
import { readTransferMessage } from "./record-reader.ts";
import { TransferReader, type TakeRecord } from "./transfer-reader.ts";
import { wholeZone } from "./transfer-server.ts";
import { TransferWriter } from "./transfer-writer.ts";

const axfr = [0, 252, 0, 1];
/** About one message, so that the memory is checked as often as in a transfer. */
const chunkBytes = 16 * 1024;
const unlimited = { recordsMax: Number.POSITIVE_INFINITY, octetsMax: Number.POSITIVE_INFINITY };

/**
 * A secondary zone's copy on disk. One file holds the zone as AXFR messages and is replaced atomically. Another holds
 * the time of the last refresh. A corrupt copy is ignored, and the zone is transferred again.
 */
export class ZoneCopy {
  readonly folder: string;
  readonly #disk: Disk;
  readonly #clock: Clock;
  readonly #origin: string;
  readonly #path: string;

  constructor(options: {
    readonly disk: Disk;
    readonly clock: Clock;
    readonly folder: string;
    readonly origin: string;
  }) {
    this.folder = options.folder;
    this.#disk = options.disk;
    this.#clock = options.clock;
    this.#origin = options.origin;
    this.#path = `${options.folder}/${fileName(options.origin)}`;
  }

  /**
   * Streams the zone's records to `take`, SOA first, yielding to the event loop. Returns the time of the last refresh
   * in milliseconds since the epoch, or `undefined` if there is no copy.
   *
   * @param onChunk called after each part of the file, which is never in memory as a whole
   * @throws if the disk cannot be read, the copy is corrupt, or `onChunk` throws. Discard the records then.
   */
  async read(take: TakeRecord, onChunk: () => void): Promise<number | undefined> {
    await using file = await openFileReader(this.#disk, `${this.#path}.axfr`);
    if (file.sizeBytes === 0) return undefined;
    const corrupt = (): DnsError =>
      new DnsError("BadZone", `${this.#path}.axfr is truncated or corrupt; the next transfer replaces it`);
    const reader = new TransferReader({
      origin: nameFromText(this.#origin),
      haveSerial: undefined,
      limits: unlimited,
      startWhole: () => take,
    });
    const slices = new WorkSlices(this.#clock);
    const [frames, pool] = [new FrameReader(), new BytePool()];
    for (let at = 0, isWhole = false; !isWhole; at += chunkBytes) {
      if (at >= file.sizeBytes) throw corrupt();
      const chunk = await file.read(at, chunkBytes);
      try {
        for (const frame of frames.read(chunk)) {
          if (typeof frame === "string") throw corrupt();
          isWhole = reader.read(readTransferMessage(frame, pool).records, frame.length)?.kind === "whole";
          if (isWhole) break;
        }
      } catch (error) {
        throw error instanceof DnsError && error.code === "TooLarge" ? error : corrupt();
      }
      onChunk();
      await slices.pause();
    }
    return this.#readChecked();
  }

  /**
   * Saves a zone and the wall-clock time of its last refresh. If the zone cannot be written, its previous copy is
   * removed, because a restart would otherwise roll the answers back.
   *
   * @param onChunk called before each part of the file; it may throw
   */
  async write(snapshot: ZoneSnapshot, checkedAtMs: number, onChunk: () => void): Promise<void> {
    try {
      await replaceFile(this.#disk, `${this.#path}.axfr`, this.#frames(snapshot, onChunk));
    } catch (error) {
      await this.remove().catch(() => {}); // report the original error
      throw error;
    }
    await this.markChecked(checkedAtMs);
  }

  async exists(): Promise<boolean> {
    return (await this.#disk.read(`${this.#path}.checked`)) !== undefined;
  }

  async remove(): Promise<void> {
    for (const suffix of ["axfr", "checked"]) await this.#disk.remove(`${this.#path}.${suffix}`);
  }

  async markChecked(checkedAtMs: number): Promise<void> {
    await this.#disk.replace(`${this.#path}.checked`, new TextEncoder().encode(String(checkedAtMs)));
  }

  async *#frames(snapshot: ZoneSnapshot, onChunk: () => void): AsyncGenerator<Uint8Array> {
    const writer = new TransferWriter({
      id: 0,
      question: Uint8Array.from([...nameFromText(this.#origin), ...axfr]),
      octetsMax: 65_535,
    });
    const slices = new WorkSlices(this.#clock);
    for (const record of wholeZone(snapshot)) {
      const message = writer.add(record);
      if (message === undefined) continue;
      onChunk();
      yield toFrame(message);
      await slices.pause();
    }
    yield toFrame(writer.finish());
  }

  async #readChecked(): Promise<number> {
    const time = await this.#disk.read(`${this.#path}.checked`);
    const checkedAtMs = time === undefined ? Number.NaN : Number(new TextDecoder().decode(time));
    // A missing time counts as expired. A future time means that the clock was set back, and counts as now.
    return Number.isNaN(checkedAtMs) ? 0 : Math.min(checkedAtMs, this.#clock.now());
  }
}

/** Returns a portable file name. Special characters are percent-encoded, and long names are hashed. */
function fileName(origin: string): string {
  if (origin === ".") return "%2e";
  if (origin.length > 80) return `sha256-${createHash("sha256").update(origin).digest("hex")}`;
  return origin.replace(/[^a-z0-9._-]/g, (character) => `%${character.charCodeAt(0).toString(16)}`);
}
