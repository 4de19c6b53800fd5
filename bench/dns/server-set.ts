import type { BenchRun } from "./bench-run.ts";
import type { RunningServer, StartOptions } from "./running-server.ts";
import type { ServerDriver } from "./server-driver.ts";

/** Servers that run with the same zone. All but the one being measured are paused. */
export class ServerSet implements AsyncDisposable {
  readonly #servers = new Map<string, RunningServer>();

  /** Starts the servers one by one. A server that fails to start is recorded as a failure and left out. */
  static async start(
    run: BenchRun,
    drivers: readonly ServerDriver[],
    options: { readonly hosts: number } & Partial<Omit<StartOptions, "zoneFile">>,
  ): Promise<ServerSet> {
    const set = new ServerSet();
    for (const driver of drivers) {
      const server = await run.start(driver, options);
      if (server === undefined) continue;
      server.pause();
      set.#servers.set(driver.name, server);
    }
    return set;
  }

  get names(): readonly string[] {
    return [...this.#servers.keys()];
  }

  /** Resumes one server for the duration of `measure`. */
  async whileResumed<T>(name: string, measure: (server: RunningServer) => Promise<T>): Promise<T> {
    const server = this.#servers.get(name)!;
    server.resume();
    try {
      return await measure(server);
    } finally {
      server.pause();
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#servers.values()].map((server) => server[Symbol.asyncDispose]()));
  }
}
