import type { Clock } from "@meridian/runtime";
import { DnsError } from "../dns-error.ts";
import { WorkSlices } from "../zone/work-slices.ts";
import type { Zone } from "../zone/zone.ts";
import type { ZoneMemory } from "./transfer-memory.ts";

/** Compact early, because the copy must still fit beside the zone. */
const compactFreeShare = 1 / 8;

/** Reclaims the blocks that changes have freed, which only records of the same size can reuse. */
export class ZoneCompactor {
  /** The freed blocks that building the zone leaves, as its hash table grows. Compaction cannot reclaim them. */
  builtFreeBytes: number;
  readonly #zone: Zone;

  constructor(zone: Zone) {
    this.#zone = zone;
    this.builtFreeBytes = zone.tree.freeOctets;
  }

  get reclaimableBytes(): number {
    return Math.max(0, this.#zone.tree.freeOctets - this.builtFreeBytes);
  }

  /** The zone's size after a compaction, which is also what loading it again takes. */
  get compactedBytes(): number {
    return this.#zone.tree.usedOctets - this.reclaimableBytes;
  }

  /** Whether enough is reclaimable to be worth a compaction. */
  get isSparse(): boolean {
    return this.#zone.tree.isSparse(this.#freeShare);
  }

  get #freeShare(): number {
    return compactFreeShare + this.builtFreeBytes / this.#zone.tree.usedOctets;
  }

  /** With `unlessPinned`, a tree that a snapshot reads is not replaced, because it would stay in memory uncounted. */
  async compactIfSparse(
    clock: Clock,
    memory: ZoneMemory | undefined,
    { unlessPinned = false }: { readonly unlessPinned?: boolean } = {},
  ): Promise<void> {
    const zone = this.#zone;
    const { tree } = zone;
    if (!this.isSparse || (unlessPinned && tree.isPinned)) return;
    const copyBytes = this.compactedBytes;
    try {
      // Checked first, because a failed `hold` causes a garbage collection.
      memory?.checkGrowth(copyBytes);
      // What the copy releases is measured from the zone's size at the previous `release`.
      memory?.release();
      memory?.hold(copyBytes);
      await new WorkSlices(clock).finish(zone.compactInSteps(this.#freeShare, unlessPinned));
      if (zone.tree !== tree) this.builtFreeBytes = zone.tree.freeOctets;
    } catch (error) {
      // Without room for the copy, the zone stays as it is.
      if (!(error instanceof DnsError)) throw error;
    } finally {
      memory?.release();
    }
  }
}
