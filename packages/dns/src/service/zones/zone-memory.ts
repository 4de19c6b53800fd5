import type { Clock } from "@meridian/runtime";
import { DnsError } from "../../dns-error.ts";
import { TransferMemory } from "../../index.ts";
import type { DnsSettings } from "../config/dns-settings.ts";
import type { ProcessMemory } from "../node/process-memory.ts";

const mebibyte = 2 ** 20;
/** What the server takes without zones, including the garbage of a transfer. */
const baseBytes = 76 * mebibyte;
const workerBytes = 12 * mebibyte;
const limitBytesMin = 16 * mebibyte;
/** For the kernel's own memory, and for what is allocated between two checks. */
const marginBytes = 3 * mebibyte;
/** Zones up to this size can be reloaded although updates to another zone have used up a fixed limit. */
const smallLoadBytes = mebibyte / 2;
/** A full collection is a pause that the reload of a small zone is not worth. */
const discardedBytesMin = 4 * mebibyte;

/** The memory limits of a server's zones. */
export interface ZoneLimits {
  readonly secondary: TransferMemory;
  /** Has an account for the zones without dynamic updates. The `UpdateServer` adds the others. */
  readonly primary: TransferMemory;
  /**
   * Call this while zone files are read.
   *
   * @param readBytes the memory of the new zones so far
   * @param nextBytes a large allocation that is about to happen
   * @throws DnsError `TooLarge`
   */
  checkLoad(readBytes: number, nextBytes: number): void;
  /** Call this with the size of zones that were read and then discarded. */
  discard(bytes: number): void;
}

/** Limits each kind of zone to its `memoryMiB` setting, or else to the memory that the rest of the server leaves. */
export function zoneLimits(
  { clock, memory }: { readonly clock: Pick<Clock, "after">; readonly memory: ProcessMemory },
  {
    transfersIn,
    primaryZones,
    workers,
    listen,
  }: Pick<DnsSettings, "transfersIn" | "primaryZones" | "workers" | "listen">,
  staticZoneBytes: () => number,
): ZoneLimits {
  const { limitBytes, collector } = memory;
  // Workers that would not even fit must be idle, or unused by the datapath.
  const threadBytes = Math.min(workers * listen.length * workerBytes, limitBytes / 4);
  const freeBytes = limitBytes - baseBytes - threadBytes;
  const onRelease = (bytes: number): void => {
    collector.release(bytes);
    // The caller may still refer to the memory.
    if (bytes > 0) clock.after(0, () => collector.collectIfDue());
  };
  const limit = (
    kind: "primary" | "secondary",
    setting: string,
    mebibytes: number | undefined,
  ): TransferMemory =>
    new TransferMemory({
      kind,
      limitBytes: () =>
        mebibytes === undefined
          ? Math.max(limitBytesMin, freeBytes - (kind === "primary" ? secondary : primary).usedBytes)
          : mebibytes * mebibyte,
      remedy: `shrink the zone, or raise ${mebibytes === undefined ? "the memory limit or set " : ""}${setting}.memoryMiB${kind === "primary" ? " and restart" : ""}`,
      onRelease,
    });
  const secondary = limit("secondary", "transfersIn", transfersIn?.memoryMiB);
  const primary = limit("primary", "primaryZones", primaryZones?.memoryMiB);
  primary.open(staticZoneBytes);

  // The estimate above leaves room for sustained load, so it would refuse files that fit. Measure instead.
  const checkProcess = (nextBytes: number): void => {
    const spareBytes = (): number => limitBytes - marginBytes - nextBytes - memory.neededBytes();
    if (spareBytes() >= 0) return;
    // Earlier versions of the zones may still await collection.
    collector.collect();
    // Without some room, every following check would collect again.
    if (spareBytes() >= mebibyte) return;
    throw new DnsError(
      "TooLarge",
      `the zone does not fit in the memory limit of ${Math.round(limitBytes / mebibyte)} MiB; shrink the zone, or raise the memory limit`,
    );
  };
  return {
    secondary,
    primary,
    checkLoad(readBytes, nextBytes) {
      if (primaryZones?.memoryMiB === undefined) checkProcess(nextBytes);
      else if (readBytes + nextBytes > smallLoadBytes) primary.checkRoom(readBytes + nextBytes);
    },
    discard(bytes) {
      if (bytes >= discardedBytesMin) clock.after(0, () => collector.collect());
    },
  };
}
