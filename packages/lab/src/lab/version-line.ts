/**
 * Converts resourceVersions to the small numbers that the page shows, counted from the start of the lab. Kubernetes
 * allows comparing resourceVersions as decimal numbers since 1.35. Only the display depends on that here.
 */
export class VersionLine {
  readonly #zero: bigint;

  /** `zero` is the resourceVersion that the page calls version 0. */
  constructor(zero: string) {
    this.#zero = BigInt(zero);
  }

  versionOf(resourceVersion: string): number {
    return /^\d+$/.test(resourceVersion) ? Number(BigInt(resourceVersion) - this.#zero) : 0;
  }

  /** Like `versionOf`, but returns `null` for the empty resourceVersion of a copy that has not synced. */
  versionIfAny(resourceVersion: string): number | null {
    return resourceVersion === "" ? null : this.versionOf(resourceVersion);
  }
}
