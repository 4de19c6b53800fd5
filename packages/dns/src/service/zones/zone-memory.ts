import type { Clock } from "@meridian/runtime";
import { DnsError } from "../../dns-error.ts";
import { TransferMemory } from "../../index.ts";
import type { DnsSettings } from "../config/dns-settings.ts";
import { hasRoom, type ProcessMemory } from "../node/process-memory.ts";

const mebibyte = 2 ** 20;
/** What the server takes without zones, including the garbage of a transfer. */
const baseBytes = 76 * mebibyte;
const workerBytes = 12 * mebibyte;
/**
 * The most that workers take while they start. A third of it is for the JIT compiler, which runs after they are ready,
 * whether or not they get queries.
 */
const workerStartBytes = { first: 28 * mebibyte, further: 18 * mebibyte, perZone: 4 * 1024 };
/** Without its records, but with its first transfer. */
const secondaryZoneBytes = 48 * 1024;
/** For the kernel's memory of the sockets and files of transfers, and for what the workers allocate meanwhile. */
const transferReserveShare = 1 / 32;
const limitBytesMin = 16 * mebibyte;
/** Zones up to this size can be reloaded although updates to another zone have used up a fixed limit. */
const smallLoadBytes = mebibyte / 2;
/** A full collection is a pause that the reload of a small zone is not worth. */
const discardedBytesMin = 4 * mebibyte;

/** For the kernel's memory of sockets, and for what TLS and HTTPS clients allocate between two checks. */
const tlsReserveBytes = 20 * mebibyte;
/** Clients may use this much of the reserve, so that a server whose zones fill the memory does not collect constantly. */
const tlsGrowthBytes = 4 * mebibyte;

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
  /** Measures whether the process has room for an allocation, unless the limit is fixed. @throws DnsError `TooLarge` */
  readonly checkMemory: ((nextBytes: number) => void) | undefined;
  /**
   * Why what follows the reading of zone files and journals would not fit, if so.
   *
   * @param pending the secondary zones that will be opened, and the zones for which UDP workers will be started
   */
  roomProblem(pending: { readonly secondaries: number; readonly workerZones: number }): string | undefined;
  /** Keeps secondary zones from taking the room that the UDP workers need to start, until the result is disposed of. */
  reserveForWorkers(): Disposable;
  /** What the zones loaded so far leave for DNS over TLS or HTTPS. With both, `serverCount` is 2, and each gets half. */
  forTls(serverCount?: number): { readonly memoryBytes: number; readonly hasMemory: () => boolean };
  /** Call this with the size of zones that were read and then discarded. */
  discard(bytes: number): void;
}

/** One for each core but the main thread's, unless they would take over half of the memory. */
export function defaultWorkers(machine: { cores: number; limitBytes: number }, endpoints: number): number {
  const fitting = Math.floor(machine.limitBytes / 2 / workerStartBytes.first / Math.max(1, endpoints));
  return Math.max(1, Math.min(machine.cores - 1, fitting));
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
  const limitText = `the memory limit of ${Math.round(limitBytes / mebibyte)} MiB`;
  // The estimate for workers is capped at a quarter of the limit, because the datapath may start none of them.
  const freeBytes = limitBytes - baseBytes - Math.min(workers * listen.length * workerBytes, limitBytes / 4);
  const startBytes = (count: number, zones: number): number => {
    const { first, further, perZone } = workerStartBytes;
    return count === 0 ? 0 : first - further + count * listen.length * (further + zones * perZone);
  };
  const onRelease = (bytes: number): void => {
    collector.release(bytes);
    // The caller may still refer to the memory.
    if (bytes > 0) clock.after(0, () => collector.collectIfDue());
  };
  const checkMemory = (nextBytes: number): void => {
    if (hasRoom(memory, nextBytes)) return;
    throw new DnsError(
      "TooLarge",
      `the zone does not fit in ${limitText}; shrink the zone, or raise the memory limit`,
    );
  };
  let reservedBytes = 0;
  const checkTransfer = (nextBytes: number): void =>
    checkMemory(nextBytes + reservedBytes + limitBytes * transferReserveShare);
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
      remedy:
        mebibytes === undefined
          ? `shrink the zone, or raise the server's memory limit, which sets the default of ${setting}.memoryMiB`
          : `shrink the zone, or raise ${setting}.memoryMiB and restart`,
      onRelease,
      checkMemory: kind === "secondary" && mebibytes === undefined ? checkTransfer : undefined,
    });
  const secondary = limit("secondary", "transfersIn", transfersIn?.memoryMiB);
  const primary = limit("primary", "primaryZones", primaryZones?.memoryMiB);
  primary.open(staticZoneBytes);

  // The estimate above leaves room for sustained load, so it would refuse files that fit. Measure instead.
  const isMeasured = primaryZones?.memoryMiB === undefined;
  /** The message suggests a change to the workers only if that would be enough. */
  const roomProblem: ZoneLimits["roomProblem"] = ({ secondaries, workerZones }) => {
    const fits = (count: number): boolean => {
      const bytes =
        secondaries * secondaryZoneBytes + (workerZones === 0 ? 0 : startBytes(count, workerZones));
      return bytes === 0 || hasRoom(memory, bytes);
    };
    if (!isMeasured || fits(workers)) return undefined;
    const remedies = ["serve fewer or smaller zones"];
    if (workerZones > 0) {
      if (workers > 1 && fits(1)) remedies.push(`lower workers from ${workers}`);
      else if (fits(0)) remedies.push("set datapath to dgram (slower, but without worker threads)");
    }
    const subject = workerZones > 0 ? "the zones and the UDP worker threads" : "the zones";
    return `${subject} do not fit in ${limitText}; ${remedies.join(", ")}, or raise the memory limit`;
  };
  return {
    secondary,
    primary,
    checkMemory: isMeasured ? checkMemory : undefined,
    checkLoad(readBytes, nextBytes) {
      if (isMeasured) checkMemory(nextBytes);
      else if (readBytes + nextBytes > smallLoadBytes) primary.checkRoom(readBytes + nextBytes);
    },
    roomProblem,
    reserveForWorkers() {
      reservedBytes = startBytes(workers, 0);
      return { [Symbol.dispose]: () => void (reservedBytes = 0) };
    },
    forTls: (serverCount = 1) => ({
      memoryBytes: Math.max(limitBytesMin, freeBytes - primary.usedBytes - secondary.usedBytes) / serverCount,
      hasMemory: tlsMemoryCheck(memory),
    }),
    discard(bytes) {
      if (bytes >= discardedBytesMin) clock.after(0, () => collector.collect());
    },
  };
}

function tlsMemoryCheck(memory: ProcessMemory): () => boolean {
  /** The lowest use that a garbage collection has failed to reduce enough. */
  let liveBytes: number | undefined;
  return () => {
    if (liveBytes !== undefined && memory.neededBytes() < liveBytes + tlsGrowthBytes) return true;
    if (hasRoom(memory, tlsReserveBytes)) return true;
    liveBytes = Math.min(liveBytes ?? Infinity, memory.neededBytes());
    return false;
  };
}
