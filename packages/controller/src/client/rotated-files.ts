import { deepEqual } from "@meridian/kube";
import { decodeText, type Clock, type LocalSystem } from "@meridian/runtime";

export interface RotatedFilesOptions {
  readonly paths: readonly string[];
  /** Validates the contents; invalid contents are ignored. Default: no file is empty. */
  readonly isValid?: (texts: readonly string[]) => boolean;
}

/** A projected token lives for minutes and the kubelet rotates it at 80% of that, so one reload a minute is enough. */
const rereadMs = 60_000;
/** Delay before retrying a failed reload. */
const retryMs = 1000;
/** New contents must be unchanged after this delay, in case a writer was partway through the files. */
const settleMs = 20;
const readsMax = 10;

/**
 * Caches a set of files that are rotated together: a token, or a certificate and its key.
 *
 * The first request after a minute reloads them, while concurrent requests use the cached contents. If the files are
 * unreadable, empty or still changing, the last good contents stay in use.
 */
export class RotatedFiles {
  readonly #clock: Pick<Clock, "monotonicMs" | "sleep">;
  readonly #system: Pick<LocalSystem, "readFile">;
  readonly #paths: readonly string[];
  readonly #isValid: (texts: readonly string[]) => boolean;
  #texts: readonly string[] | undefined;
  #nextReloadMs = Number.NEGATIVE_INFINITY;
  #reloadedAtMs = Number.NEGATIVE_INFINITY;
  #reloading: Promise<readonly string[]> | undefined;

  constructor(
    clock: Pick<Clock, "monotonicMs" | "sleep">,
    system: Pick<LocalSystem, "readFile">,
    options: RotatedFilesOptions,
  ) {
    this.#clock = clock;
    this.#system = system;
    this.#paths = options.paths;
    this.#isValid = options.isValid ?? ((texts) => texts.every((text) => text.trim() !== ""));
  }

  /** The contents in the order of `paths`. Returns the same array until they change. */
  current(): Promise<readonly string[]> {
    const due = this.#clock.monotonicMs() >= this.#nextReloadMs;
    if (this.#texts !== undefined && (!due || this.#reloading !== undefined)) {
      return Promise.resolve(this.#texts);
    }
    return this.reload();
  }

  /** Makes the next request reload the files, at most once per second. Call it when the cached contents have failed. */
  expire(): void {
    this.#nextReloadMs = Math.min(this.#nextReloadMs, this.#reloadedAtMs + retryMs);
  }

  /** Reloads the files immediately. */
  reload(): Promise<readonly string[]> {
    this.#reloading ??= this.#load().finally(() => {
      this.#reloading = undefined;
    });
    return this.#reloading;
  }

  async #load(): Promise<readonly string[]> {
    this.#reloadedAtMs = this.#clock.monotonicMs();
    try {
      this.#texts = await this.#settled();
      this.#nextReloadMs = this.#clock.monotonicMs() + rereadMs;
    } catch (error) {
      if (this.#texts === undefined) throw error;
      this.#nextReloadMs = this.#clock.monotonicMs() + retryMs;
    }
    return this.#texts;
  }

  async #settled(): Promise<readonly string[]> {
    let texts = await this.#read();
    // Accept the first read at once: there is no fallback, and newly created files are not being rotated.
    if (this.#texts === undefined && this.#isValid(texts)) return texts;
    for (let reads = 1; !deepEqual(texts, this.#texts); reads++) {
      if (reads === readsMax)
        throw new Error(
          `${this.#paths.join(", ")}: files are empty, partially written, mismatched or still changing`,
        );
      await this.#clock.sleep(settleMs);
      const again = await this.#read();
      if (deepEqual(texts, again) && this.#isValid(again)) return again;
      texts = again;
    }
    return this.#texts ?? texts;
  }

  async #read(): Promise<readonly string[]> {
    const bytes = await Promise.all(this.#paths.map((path) => this.#system.readFile(path)));
    return bytes.map((content) => decodeText(content, { lossy: true }));
  }
}
