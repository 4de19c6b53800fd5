import { HugePages } from "@meridian/runtime/node";
import type { SharedAuthority } from "../server/shared-authority.ts";

/**
 * Moves the memory of large zones to huge pages, in steps of about a millisecond. Lookups in a zone with a million
 * names mostly wait for memory, and huge pages cut that by a fifth. Several threads may safely do this at once.
 */
export class ZoneHugePages {
  #waiting: HugePages[] = [];
  #newest = 0;

  /** Queues the zones that were added since the last call. */
  add({ zones }: SharedAuthority): void {
    const seen = this.#newest;
    for (const { generation, memory } of zones) {
      if (generation <= seen) continue;
      this.#newest = Math.max(this.#newest, generation);
      const pages = new HugePages(memory);
      if (!pages.areGathered) this.#waiting.push(pages);
    }
  }

  get areGathered(): boolean {
    return this.#waiting.length === 0;
  }

  /** Collapses the next range into a huge page. */
  step(): void {
    const pages = this.#waiting.at(-1);
    pages?.gather();
    if (pages?.areGathered === true) this.#waiting.pop();
  }
}
