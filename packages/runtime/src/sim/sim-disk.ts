import { checkPath, PathQueue } from "../disk-paths.ts";
import type { Disk, DiskLog, DiskLogOptions } from "../disk.ts";
import { never, type Boot } from "./boot.ts";
import type { SimDiskDevice } from "./sim-disk-device.ts";
import { scheduleAfter, type World } from "./world.ts";

/** The disk of one boot. Every operation takes virtual time, and operations on the same file are applied in order. */
export class SimDisk implements Disk {
  readonly #world: World;
  readonly #boot: Boot;
  readonly #device: SimDiskDevice;
  readonly #queue = new PathQueue();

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
    let size = device.sizeBytes(path);
    let closed = false;
    const checkOpen = (): void => {
      if (closed) throw new Error(`cannot write to ${path}: the log is closed; reopen it`);
    };
    const log: DiskLog = {
      get sizeBytes() {
        return size;
      },
      async append(bytes: Uint8Array): Promise<void> {
        checkOpen();
        const copy = new Uint8Array(bytes);
        size += copy.length;
        const appended = inOrder(() => device.append(path, copy));
        // Append and sync are separate effects, so that a crash between them can tear the write, as on a real disk.
        await (durableAppends ? Promise.all([appended, log.sync()]) : appended);
      },
      async sync(): Promise<void> {
        checkOpen();
        return inOrder(() => device.sync(path));
      },
      async truncate(sizeBytes: number): Promise<void> {
        checkOpen();
        size = Math.min(size, sizeBytes);
        return inOrder(() => device.truncate(path, sizeBytes));
      },
      async close(): Promise<void> {
        closed = true;
      },
    };
    return log;
  }

  /**
   * Applies `effect` after the file's earlier operations and a latency. If the node crashes in between, the effect may
   * or may not be applied, as with a real disk.
   */
  #inOrder<T>(path: string, effect: () => T): Promise<T> {
    if (!this.#boot.alive) return never();
    checkPath(path);
    return this.#queue.run(path, () => this.#afterLatency(effect));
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
