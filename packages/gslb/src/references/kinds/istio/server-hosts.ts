import { memoizeOnList } from "../../../decide/memoize-on-list.ts";
import { canonicalName } from "../../../names/dns-name.ts";
import type { IstioServer } from "../../../resources/istio.ts";

/** An entry in the `hosts` of a Gateway's server. */
export interface ServerHost {
  readonly server: IstioServer;
  readonly name: string;
  readonly position: number;
}

/** The entries that have the same namespace part. */
interface Scope {
  readonly all: ServerHost[];
  readonly wildcards: ServerHost[];
  readonly byName: Map<string, ServerHost[]>;
}

/** Finds the entries that may accept a host. A shared Gateway often has one server per host, and each host has a Gslb. */
export class ServerHosts {
  readonly #scopes = new Map<string, Scope>();

  static of(servers: readonly IstioServer[]): ServerHosts {
    return memoizeOnList(servers, ["server hosts"], () => new ServerHosts(servers));
  }

  private constructor(servers: readonly IstioServer[]) {
    let position = 0;
    for (const server of servers)
      for (const entry of server.hosts ?? []) {
        const [from = "", name = ""] = entry.includes("/") ? entry.split("/") : ["*", entry];
        const scope = this.#scopes.getOrInsertComputed(from, (): Scope => ({
          all: [],
          wildcards: [],
          byName: new Map(),
        }));
        const host = { server, name, position: position++ };
        scope.all.push(host);
        if (isPattern(name)) scope.wildcards.push(host);
        else scope.byName.getOrInsertComputed(canonicalName(name), (): ServerHost[] => []).push(host);
      }
  }

  /**
   * @param namespaces the namespace parts that apply: a name, `*` for any namespace, or `.` for the Gateway's
   * @returns the entries in the Gateway's order
   */
  candidates(host: string, namespaces: readonly string[]): readonly ServerHost[] {
    return namespaces
      .flatMap((namespace) => this.#scopes.get(namespace) ?? [])
      .flatMap(({ all, wildcards, byName }) =>
        isPattern(host) ? all : [...(byName.get(canonicalName(host)) ?? []), ...wildcards],
      )
      .sort((a, b) => a.position - b.position);
  }
}

/** Whether a name can match other names than itself. */
function isPattern(name: string): boolean {
  return name === "" || name.startsWith("*");
}
