import type { Endpoint, Runtime } from "@meridian/runtime";
import type { ServerAddress } from "../../config/environment-reader.ts";
import { familyOf } from "../../names/address-family.ts";

/** Resolves a host name to its addresses with the system resolver. */
export type ResolveHost = (name: string, signal: AbortSignal) => Promise<readonly string[]>;

export interface EdgeServersOptions {
  readonly servers: readonly ServerAddress[];
  /** Without it, as in the simulator, servers configured by host name are ignored. */
  readonly resolveHost: ResolveHost | undefined;
  readonly periodMs: number;
}

/** The retry interval while any name is unresolved. */
const retryMs = 5000;

/**
 * The edge DNS servers, in configured order. Host names are resolved with the system resolver every polling interval.
 * If that fails, the previous addresses are kept.
 */
export class EdgeServers {
  readonly #runtime: Pick<Runtime, "clock" | "log">;
  readonly #options: EdgeServersOptions;
  readonly #addresses = new Map<string, readonly string[]>();

  constructor(runtime: Pick<Runtime, "clock" | "log">, options: EdgeServersOptions) {
    this.#runtime = runtime;
    this.#options = options;
    for (const host of options.resolveHost === undefined ? this.#names : [])
      runtime.log.warn(
        "ignoring an edge DNS server because this process cannot resolve host names; use its IP address in EDGE_DNS_SERVERS",
        { host },
      );
  }

  /** The current endpoints. Servers whose names are unresolved are omitted. */
  get endpoints(): readonly Endpoint[] {
    return this.#options.servers.flatMap(({ host, port }) =>
      (familyOf(host) === undefined ? (this.#addresses.get(host) ?? []) : [host]).map((address) => ({
        address,
        port,
      })),
    );
  }

  /** Resolves every name once. `run` retries failures. */
  async open(signal: AbortSignal): Promise<void> {
    await Promise.all(this.#names.map((name) => this.#lookUp(name, signal)));
  }

  async run(signal: AbortSignal): Promise<void> {
    if (this.#names.length === 0 || this.#options.resolveHost === undefined) return;
    while (!signal.aborted) {
      const areAllResolved = this.#names.every((name) => this.#addresses.has(name));
      await this.#runtime.clock
        .sleep(areAllResolved ? this.#options.periodMs : retryMs, signal)
        .catch(() => {});
      if (!signal.aborted) await this.open(signal);
    }
  }

  get #names(): readonly string[] {
    return [...new Set(this.#options.servers.map(({ host }) => host))].filter(
      (host) => familyOf(host) === undefined,
    );
  }

  async #lookUp(name: string, signal: AbortSignal): Promise<void> {
    const { resolveHost } = this.#options;
    if (resolveHost === undefined) return;
    try {
      const found = await resolveHost(name, signal);
      if (found.length > 0) this.#addresses.set(name, found);
    } catch (error) {
      if (!signal.aborted)
        this.#runtime.log.warn("failed to resolve an edge DNS server; retrying", { host: name, error });
    }
  }
}
