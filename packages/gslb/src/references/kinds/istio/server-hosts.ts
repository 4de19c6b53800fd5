import { getOrInsert } from "@meridian/runtime/internal";
import { memoizeOnList } from "../../../decide/memoize-on-list.ts";
import { canonicalName } from "../../../names/dns-name.ts";
import type { IstioServer } from "../../../resources/istio.ts";

/** An entry in the `hosts` of a Gateway's server. */
export interface ServerHost {
  readonly server: IstioServer;
  readonly name: string;
  /** The namespace that may use it: `*` for any, and `.` for the Gateway's. */
  readonly from: string;
  readonly position: number;
}

/** Finds the entries that may accept a host. A shared Gateway often has one server per host, and each host has a Gslb. */
export class ServerHosts {
  readonly #all: ServerHost[] = [];
  readonly #wildcards: ServerHost[] = [];
  readonly #byName = new Map<string, ServerHost[]>();

  static of(servers: readonly IstioServer[]): ServerHosts {
    return memoizeOnList(servers, ["server hosts"], () => new ServerHosts(servers));
  }

  private constructor(servers: readonly IstioServer[]) {
    for (const server of servers)
      for (const entry of server.hosts ?? []) {
        const [from = "", name = ""] = entry.includes("/") ? entry.split("/") : ["*", entry];
        const host = { server, name, from, position: this.#all.length };
        this.#all.push(host);
        if (isPattern(name)) this.#wildcards.push(host);
        else getOrInsert(this.#byName, canonicalName(name), (): ServerHost[] => []).push(host);
      }
  }

  /** In the Gateway's order. */
  candidates(host: string): readonly ServerHost[] {
    if (isPattern(host)) return this.#all;
    const named = this.#byName.get(canonicalName(host));
    if (named === undefined) return this.#wildcards;
    return [...named, ...this.#wildcards].sort((a, b) => a.position - b.position);
  }
}

/** Whether a name can match other names than itself. */
function isPattern(name: string): boolean {
  return name === "" || name.startsWith("*");
}
