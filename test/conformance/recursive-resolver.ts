import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { freePort } from "../support/free-port.ts";
import { namedConfig, unboundConfig, type ResolverPlace } from "../support/resolver-config.ts";
import { ChildServer } from "../support/child-server.ts";

/** Third-party resolvers, configured to query one server for one zone. */
export type ResolverKind = "unbound" | "named";

/** A resolver in a child process, listening on 127.0.0.1. */
export interface RecursiveResolver extends AsyncDisposable {
  readonly port: number;
}

interface Upstream {
  readonly zone: string;
  readonly server: number;
  /** The zone's DS record data. With it, Unbound validates. */
  readonly ds?: string;
}

/**
 * Starts a resolver, or returns `undefined` if it is not installed. Unbound sends the client's /24 subnet to the
 * server.
 */
export async function startResolver(
  kind: ResolverKind,
  of: Upstream,
): Promise<RecursiveResolver | undefined> {
  const folder = await mkdtemp(path.join(tmpdir(), "meridian-resolver-"));
  const port = await freePort();
  const file = path.join(folder, `${kind}.conf`);
  await writeFile(file, configurations[kind]({ folder, address: "127.0.0.1", port }, of));
  const remove = (): Promise<void> => rm(folder, { recursive: true, force: true });
  try {
    const [command, says] =
      kind === "unbound"
        ? [["unbound", "-d", "-c", file], /start of service/]
        : [["named", "-g", "-n", "1", "-c", file], / running\n/];
    const child = await ChildServer.start(command, says);
    const stop = async (): Promise<void> => {
      await child[Symbol.asyncDispose]();
      await remove();
    };
    return { port, [Symbol.asyncDispose]: stop };
  } catch (error) {
    await remove();
    if ((error as { readonly code?: unknown }).code === "ENOENT") return undefined;
    throw error;
  }
}

const configurations: Readonly<Record<ResolverKind, (place: ResolverPlace, of: Upstream) => string>> = {
  unbound: (place, { zone, server, ds }) =>
    unboundConfig(place, {
      zone,
      server: `127.0.0.1@${server}`,
      settings: [
        ...(ds === undefined
          ? ['module-config: "subnetcache iterator"']
          : ['module-config: "subnetcache validator iterator"', `trust-anchor: "${zone}. DS ${ds}"`]),
        "send-client-subnet: 127.0.0.1",
        "max-client-subnet-ipv4: 24",
      ],
    }),
  named: (place, { zone, server }) =>
    namedConfig(place, {
      settings: ["dnssec-validation no;"],
      statements: [
        `zone "${zone}" { type forward; forward only; forwarders { 127.0.0.1 port ${server}; }; };`,
      ],
    }),
};
