import type { Disk, Logger } from "@meridian/runtime";
import { isNewerSerial, type Zone } from "../../index.ts";

export interface PersistedSerialOptions {
  readonly zone: Zone;
  readonly path: string;
}

/** How far the stored serial is ahead of the served one, so that it is still newer after a crash between writes. */
const serialHeadroom = 10;

/**
 * Keeps the serial of a signed zone from decreasing across a restart. Key changes increment the serial, and nothing
 * else persists those increments, so secondaries would ignore changes until the zone file's serial caught up.
 */
export class PersistedSerial implements AsyncDisposable {
  readonly #disk: Disk;
  readonly #log: Logger;
  readonly #zone: Zone;
  readonly #path: string;
  readonly #subscription: Disposable;
  #stored: number;
  #writing: Promise<void> | undefined;

  private constructor(
    { disk, log }: { readonly disk: Disk; readonly log: Logger },
    { zone, path }: PersistedSerialOptions,
  ) {
    this.#disk = disk;
    this.#log = log.child({ zone: zone.origin });
    this.#zone = zone;
    this.#path = path;
    this.#stored = zone.serial;
    this.#subscription = zone.observe(() => {
      if (this.#isBehind) void this.#store();
    });
  }

  /**
   * Advances the serial of a zone that is not served yet past every serial served before. Read and write errors are
   * only logged, because serving the zone matters more.
   */
  static async open(
    runtime: { readonly disk: Disk; readonly log: Logger },
    options: PersistedSerialOptions,
  ): Promise<PersistedSerial> {
    const { zone, path } = options;
    try {
      const text = new TextDecoder().decode((await runtime.disk.read(path)) ?? new Uint8Array()).trim();
      const serial = Number(text);
      if (/^\d{1,10}$/.test(text) && serial < 2 ** 32 && isNewerSerial(serial, zone.serial))
        zone.setSoa({ serial });
    } catch (error) {
      runtime.log.warn("failed to read the saved serial of a signed zone", { error, zone: zone.origin });
    }
    const persisted = new PersistedSerial(runtime, options);
    await persisted.#store();
    return persisted;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#subscription[Symbol.dispose]();
    await this.#writing;
  }

  get #isBehind(): boolean {
    return !isNewerSerial(this.#stored, (this.#zone.serial + serialHeadroom / 2) >>> 0);
  }

  #store(): Promise<void> {
    return (this.#writing ??= this.#write().finally(() => (this.#writing = undefined)));
  }

  /** Repeats the write until the stored serial is also ahead of the increments made in the meantime. */
  async #write(): Promise<void> {
    try {
      do {
        const serial = (this.#zone.serial + serialHeadroom) >>> 0;
        await this.#disk.replace(this.#path, new TextEncoder().encode(`${serial}\n`));
        this.#stored = serial;
      } while (this.#isBehind);
    } catch (error) {
      this.#log.warn("failed to save the serial of a signed zone; it may decrease after a restart", {
        error,
      });
    }
  }
}
