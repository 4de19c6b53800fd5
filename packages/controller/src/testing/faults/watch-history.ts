import type { HttpClientRequest } from "@meridian/runtime";

/** Delivered watch events, oldest first. Watches with the same path and selectors share one history. */
export class WatchHistory {
  readonly #lines = new Map<string, Uint8Array[]>();

  /** Returns the mutable history for a watch request. */
  of({ target }: HttpClientRequest): Uint8Array[] {
    const [path = "", search] = target.split("?");
    const query = new URLSearchParams(search);
    const objects = `${path}?${query.get("labelSelector") ?? ""}&${query.get("fieldSelector") ?? ""}`;
    return this.#lines.getOrInsertComputed(objects, () => []);
  }
}
