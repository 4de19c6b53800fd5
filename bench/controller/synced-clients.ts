import type { TcpProxy } from "../../test/support/tcp-proxy.ts";
import type { BenchServer } from "./bench-server.ts";
import { ClientProcess } from "./client-process.ts";
import type { ControllerRun } from "./controller-run.ts";

/** A client with a synced cache, connected through its own proxy. */
export interface SyncedClient {
  readonly name: string;
  readonly process: ClientProcess;
  readonly proxy: TcpProxy;
}

/** All clients of one server. They are paused except while being measured. */
export class SyncedClients implements AsyncDisposable {
  readonly all: readonly SyncedClient[];

  private constructor(all: readonly SyncedClient[]) {
    this.all = all;
  }

  /** Starts the clients one by one. A client that fails to sync is recorded as a failure and left out. */
  static async start(run: ControllerRun, server: BenchServer): Promise<SyncedClients> {
    const all: SyncedClient[] = [];
    await server.fill(run.mainSize);
    for (const client of run.clientsOf(server)) {
      const proxy = await server.proxy();
      const { command, env } = await client.command(await server.kubeconfigFile(proxy.url));
      const process = ClientProcess.start(command, env);
      try {
        await process.next("ready");
        await process.ask("start", "synced");
        await process.ask("collect", "collected");
        process.pause();
        all.push({ name: client.name, process, proxy });
      } catch (error) {
        await process[Symbol.asyncDispose]();
        run.fail(`${client.name}: ${error instanceof Error ? error.message : String(error)}`);
      }
    }
    return new SyncedClients(all);
  }

  resume(): void {
    for (const { process } of this.all) process.resume();
  }

  pause(): void {
    for (const { process } of this.all) process.pause();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.all.map(({ process }) => process[Symbol.asyncDispose]()));
  }
}
