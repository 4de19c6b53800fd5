import { totalmem } from "node:os";
import type { Clock } from "@meridian/runtime";
import { TransferMemory } from "../../index.ts";
import { GarbageCollector } from "../../workers/garbage-collector.ts";
import type { DnsSettings } from "../config/dns-settings.ts";

const mebibyte = 2 ** 20;
/** What the server takes without zones, including the garbage of a transfer. */
const baseBytes = 76 * mebibyte;
const workerBytes = 12 * mebibyte;
const limitBytesMin = 16 * mebibyte;

/** Limits the secondary zones to `transfersIn.memoryMiB`, or else to the memory that the rest of the server leaves. */
export function secondaryMemory(
  clock: Pick<Clock, "after">,
  { transfersIn, workers, listen }: DnsSettings,
  fileZoneBytes: () => number,
): TransferMemory {
  const processBytes = Math.min(process.constrainedMemory() || Infinity, totalmem());
  // Workers that would not even fit must be idle, or unused by the datapath.
  const threadBytes = Math.min(workers * listen.length * workerBytes, processBytes / 4);
  const freeBytes = processBytes - baseBytes - threadBytes;
  const collector = new GarbageCollector();
  return new TransferMemory({
    limitBytes: () =>
      transfersIn?.memoryMiB === undefined
        ? Math.max(limitBytesMin, freeBytes - fileZoneBytes())
        : transfersIn.memoryMiB * mebibyte,
    remedy: `shrink the zone, or raise ${transfersIn?.memoryMiB === undefined ? "the memory limit or set " : ""}transfersIn.memoryMiB`,
    onRelease: (bytes) => {
      collector.release(bytes);
      // The caller may still refer to the memory.
      if (bytes > 0) clock.after(0, () => collector.collectIfDue());
    },
  });
}
