import type { Disk, DiskLog, DiskLogOptions } from "../disk.ts";
import { never, type Boot } from "./boot.ts";
import type { SimDiskDevice } from "./sim-disk-device.ts";
import { scheduleAfter, type World } from "./world.ts";

/** The disk of one boot. Every operation takes virtual time, and operations on the same file are applied in order. */
export class SimDisk implements Disk {
  readonly #world: World;
  readonly #boot: Boot;
  readonly #device: SimDiskDevice;
  readonly #lastByPath = new Map<string, Promise<void>>();

  constructor(world: World, boot: Boot, device: SimDiskDevice) {
    this.#world = world;
    this.#boot = boot;
    this.#device = device;
  }

  async read(path: string): Promise<Uint8Array | undefined> {
    return this.#inOrder(path, () => this.#device.read(path));
  }

  async replace(path: string, content: Uint8Array): Promise<void> {
    const copy = new Uint8Array(content);
    return this.#inOrder(path, () => this.#device.write(path, copy));
  }

  async remove(path: string): Promise<void> {
    return this.#inOrder(path, () => this.#device.remove(path));
  }

  async list(folder: string): Promise<readonly string[]> {
    return this.#inOrder(folder, () => this.#device.list(folder));
  }

  async openLog(path: string, { durableAppends = false }: DiskLogOptions = {}): Promise<DiskLog> {
    await this.#inOrder(path, () => this.#device.create(path));
    const device = this.#device;
    const inOrder = (effect: () => void): Promise<void> => this.#inOrder(path, effect);
    return new SimDiskLog(path, { device, inOrder, durableAppends });
  }

  /**
   * Applies `effect` after the file's earlier operations and a latency. If the node crashes in between, the effect may
   * or may not be applied, as with a real disk.
   */
  #inOrder<T>(path: string, effect: () => T): Promise<T> {
    if (!this.#boot.alive) return never();
    checkPath(path);
    const earlier = this.#lastByPath.get(path) ?? Promise.resolve();
    const result = earlier.then(() => this.#afterLatency(effect));
    const settled = result.then(
      () => {},
      () => {},
    );
    this.#lastByPath.set(path, settled);
    void settled.then(() => {
      if (this.#lastByPath.get(path) === settled) this.#lastByPath.delete(path);
    });
    return result;
  }

  #afterLatency<T>(effect: () => T): Promise<T> {
    if (!this.#boot.alive) return never();
    const pending = this.#device.begin(effect);
    return new Promise((resolve, reject) => {
      const callback = (): void => {
        this.#device.finish(pending);
        try {
          this.#device.checkHealth();
          resolve(effect());
        } catch (error) {
          reject(error);
        }
      };
      scheduleAfter(this.#world, this.#device.latencyMs(), { callback, owner: this.#boot });
    });
  }
}

class SimDiskLog implements DiskLog {
  readonly #path: string;
  readonly #device: SimDiskDevice;
  readonly #inOrder: (effect: () => void) => Promise<void>;
  readonly #durableAppends: boolean;
  #sizeBytes: number;
  #closed = false;

  constructor(
    path: string,
    options: {
      readonly device: SimDiskDevice;
      readonly inOrder: (effect: () => void) => Promise<void>;
      readonly durableAppends: boolean;
    },
  ) {
    const { device } = options;
    this.#path = path;
    this.#device = device;
    this.#inOrder = options.inOrder;
    this.#durableAppends = options.durableAppends;
    this.#sizeBytes = device.sizeBytes(path);
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  async append(bytes: Uint8Array): Promise<void> {
    this.#checkOpen();
    const copy = new Uint8Array(bytes);
    this.#sizeBytes += copy.length;
    const appended = this.#inOrder(() => this.#device.append(this.#path, copy));
    // Append and sync are separate effects, so that a crash between them can tear the write, as on a real disk.
    await (this.#durableAppends ? Promise.all([appended, this.sync()]) : appended);
  }

  async sync(): Promise<void> {
    this.#checkOpen();
    return this.#inOrder(() => this.#device.sync(this.#path));
  }

  async truncate(sizeBytes: number): Promise<void> {
    this.#checkOpen();
    this.#sizeBytes = Math.min(this.#sizeBytes, sizeBytes);
    return this.#inOrder(() => this.#device.truncate(this.#path, sizeBytes));
  }

  async close(): Promise<void> {
    this.#closed = true;
  }

  #checkOpen(): void {
    if (this.#closed) throw new Error(`cannot write to ${this.#path}: the log is closed; reopen it`);
  }
}

function checkPath(path: string): void {
  const parts = path.split("/");
  if (path.startsWith("/") || parts.includes("..")) {
    throw new Error(
      `invalid path ${JSON.stringify(path)}: it must be relative to the data folder and must not contain ..`,
    );
  }
}
