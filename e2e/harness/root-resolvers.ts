import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { boundCommand } from "../../test/support/bound-command.ts";
import { output } from "../../test/support/command.ts";
import { dig, type DigAnswer } from "../../test/support/dig.ts";
import { eventually } from "../../test/support/eventually.ts";
import { LoggedProcess } from "../../test/support/logged-process.ts";
import { namedConfig, unboundConfig, type ResolverPlace } from "../../test/support/resolver-config.ts";

/** A resolver implementation that is configured with only the address of a root server. */
export interface RootResolver {
  readonly command: string;
  readonly address: string;
  /** Returns its configuration files by name, and the arguments that run it in the foreground. */
  readonly configure: (
    place: ResolverPlace,
    root: string,
  ) => { readonly files: Readonly<Record<string, string>>; readonly args: readonly string[] };
}

/** Three independent resolver implementations: Unbound, BIND and Knot Resolver. */
export const rootResolvers: readonly RootResolver[] = [
  {
    command: "unbound",
    address: "127.0.99.1",
    configure: (place, root) => ({
      files: {
        "unbound.conf": unboundConfig(place, {
          zone: ".",
          server: root,
          settings: [
            'module-config: "iterator"',
            "cache-max-negative-ttl: 1",
            "infra-host-ttl: 5",
            // By default Unbound drops a response after 1.9 s, and picking a dead name server twice takes 2.3 s.
            "discard-timeout: 30000",
          ],
        }),
      },
      args: ["-d", "-c", path.join(place.folder, "unbound.conf")],
    }),
  },
  {
    command: "named",
    address: "127.0.99.2",
    configure: (place, root) => ({
      files: {
        "named.conf": namedConfig(place, {
          settings: ["dnssec-validation no; max-ncache-ttl 1;"],
          statements: ['zone "." { type hint; file "root.hint"; };'],
        }),
        "root.hint": `. 5 NS root.\nroot. 5 A ${root}\n`,
      },
      args: ["-g", "-n", "1", "-c", path.join(place.folder, "named.conf")],
    }),
  },
  {
    command: "kresd",
    address: "127.0.99.3",
    configure: ({ folder, address, port }, root) => ({
      files: {
        "kresd.conf": `net.ipv6 = false
net.listen("${address}", ${port}, { kind = "dns" })
trust_anchors.remove(".")
for _, name in ipairs({ "ta_update", "ta_signal_query", "priming", "detect_time_skew" }) do modules.unload(name) end
modules.load("hints")
hints.root({ ["root."] = "${root}" })
cache.size = 10 * MB
cache.min_ttl(0)
cache.max_ttl(1)
`,
      },
      args: ["-n", "-q", "-c", path.join(folder, "kresd.conf"), folder],
    }),
  },
];

/** A running resolver. Requires a network namespace. */
export class RunningResolver implements AsyncDisposable {
  readonly #resolver: RootResolver;
  readonly #folder: string;
  readonly #process: LoggedProcess;

  private constructor(resolver: RootResolver, parts: { folder: string; process: LoggedProcess }) {
    this.#resolver = resolver;
    this.#folder = parts.folder;
    this.#process = parts.process;
  }

  /** Starts the resolver, and waits until it resolves the name `options.known`. */
  static async start(
    resolver: RootResolver,
    options: { readonly root: string; readonly known: string },
  ): Promise<RunningResolver> {
    const folder = await mkdtemp(path.join(tmpdir(), "meridian-resolver-"));
    const { command, address } = resolver;
    await output("ip", ["address", "add", `${address}/32`, "dev", "lo"]); // named listens only on assigned addresses
    const { files, args } = resolver.configure({ folder, address, port: 53 }, options.root);
    for (const [name, text] of Object.entries(files)) await writeFile(path.join(folder, name), text);
    const process = LoggedProcess.start(boundCommand([command, ...args]), path.join(folder, "log"));
    const running = new RunningResolver(resolver, { folder, process });
    try {
      await eventually(`${command} resolves`, async () => {
        const { status } = await running.query(options.known, "A");
        if (status !== "NOERROR") throw new Error(status);
      });
    } catch (error) {
      throw new Error(`${command} logged: ${await process.logTail()}`, { cause: error });
    }
    return running;
  }

  /** Sends a recursive query. The 8 s timeout lets the resolver work around unreachable name servers. */
  query(name: string, type = "A"): Promise<DigAnswer> {
    return dig({
      server: this.#resolver.address,
      port: 53,
      name,
      type,
      options: ["+recurse", "+time=8"],
    });
  }

  logTail(): Promise<string> {
    return this.#process.logTail();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#process[Symbol.asyncDispose]();
    await rm(this.#folder, { recursive: true, force: true });
  }
}
