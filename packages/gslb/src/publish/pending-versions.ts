/** A replica follows another's serials if it is at most this many changes ahead of what it has published. */
const versionsMax = 256;

interface Version<Change> {
  /** The digest of the whole content after these changes. */
  digest: string;
  /** The changes since the version before, by owner name. */
  readonly changes: Map<string, Change>;
}

/**
 * The versions of a view that have no serial yet, oldest first. Replicas mostly see the same changes in the same order, so
 * one can serve the version for which another has stored a serial, even if its own content has changed again.
 *
 * Versions beyond `versionsMax` are merged, so that memory does not grow while serials cannot be stored.
 */
export class PendingVersions<Change> {
  /** The first one is the version that was last taken, and has no changes. */
  readonly #versions: Version<Change>[];
  #pinned: Version<Change> | undefined;

  constructor(digest: string) {
    this.#versions = [{ digest, changes: new Map() }];
  }

  /** @param digest of the whole content after the change */
  add(owner: string, change: Change, digest: string): void {
    if (this.#versions.length <= versionsMax || this.#latest === this.#pinned)
      this.#versions.push({ digest, changes: new Map() });
    this.#latest.digest = digest;
    this.#latest.changes.set(owner, change);
  }

  /** Keeps the latest version from being merged until the next call, and returns its digest. */
  pin(): string {
    this.#pinned = undefined;
    for (const { digest, changes } of this.#versions.splice(versionsMax + 1))
      for (const [owner, change] of changes) this.add(owner, change, digest);
    this.#pinned = this.#latest;
    return this.#pinned.digest;
  }

  /** Removes and returns the changes up to a version with this digest, in order. `undefined` if there is no such version. */
  takeUpTo(digest: string): readonly ReadonlyMap<string, Change>[] | undefined {
    const countIn = (versions: readonly Version<Change>[]): number =>
      versions.findLastIndex((version) => version.digest === digest) + 1;
    // The content can return to an earlier digest. Taking that later version would discard the one whose serial is being stored.
    const upToPinned = this.#versions.slice(
      0,
      this.#versions.findIndex((version) => version === this.#pinned) + 1,
    );
    const count = countIn(upToPinned) || countIn(this.#versions);
    if (count === 0) return undefined;
    // The pin would keep the records of a large change in memory until the next one.
    if (count >= upToPinned.length) this.#pinned = undefined;
    return this.#versions.splice(0, count, { digest, changes: new Map() }).map(({ changes }) => changes);
  }

  get #latest(): Version<Change> {
    return this.#versions.at(-1)!;
  }
}
