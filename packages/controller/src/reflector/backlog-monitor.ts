import type { Clock } from "@meridian/runtime";
import type { ObjectReading } from "../client/object-reading.ts";
import { compareVersions } from "./compare-versions.ts";

/** Smaller objects are ignored, so that ordinary churn causes no requests. */
const objectBytesMin = 16 * 1024;
const bytesPerCheck = 4 * 2 ** 20;
const checkIntervalMsMin = 1_000;
const lagMsMax = 2_000;

/**
 * Detects a watch that is behind because of large objects. Events have no timestamp, so it reads the server's resource
 * version: an event up to that version is late by at least the time since then.
 */
export class BacklogMonitor {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #readVersion: () => Promise<string | undefined>;
  #uncheckedBytes = 0;
  #nextCheckMs = -Infinity;
  /** A version of the server that the watch has not passed yet, and when it was read. */
  #ahead: { readonly version: string; readonly atMs: number } | undefined;

  /** @param readVersion reads the collection's latest resource version */
  constructor(clock: Pick<Clock, "monotonicMs">, readVersion: () => Promise<string | undefined>) {
    this.#clock = clock;
    this.#readVersion = readVersion;
  }

  /** Call this with the object of each watch event. After it returns true, the measurement starts again. */
  isLate({ start, end, version }: Pick<ObjectReading, "start" | "end" | "version">): boolean {
    if (end - start < objectBytesMin) return false;
    const nowMs = this.#clock.monotonicMs();
    if (this.#ahead !== undefined) {
      const order = compareVersions(String(version), this.#ahead.version);
      const isBehind = order !== undefined && order <= 0;
      if (isBehind && nowMs - this.#ahead.atMs <= lagMsMax) return false;
      this.#ahead = undefined;
      if (isBehind) return true;
    }
    this.#uncheckedBytes += end - start;
    if (this.#uncheckedBytes >= bytesPerCheck && nowMs >= this.#nextCheckMs) void this.#check();
    return false;
  }

  async #check(): Promise<void> {
    this.#uncheckedBytes = 0;
    this.#nextCheckMs = Infinity;
    // The watch itself reports a server that fails.
    const version = await this.#readVersion().catch(() => undefined);
    const atMs = this.#clock.monotonicMs();
    if (version !== undefined) this.#ahead = { version, atMs };
    this.#nextCheckMs = atMs + checkIntervalMsMin;
  }
}
