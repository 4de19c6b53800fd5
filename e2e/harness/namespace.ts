import { spawn } from "node:child_process";
import { run } from "../../test/support/command.ts";

/**
 * Set when the test runs in its own network namespace. That namespace has only a loopback interface, and the test is
 * root in it, so it can bind port 53 and drop packets without affecting the host. Requires Linux, and either
 * unprivileged user namespaces or root.
 */
const marker = "MERIDIAN_E2E_NAMESPACE";

/** True inside the namespace. */
export const inNamespace: boolean = process.env[marker] !== undefined;

/**
 * Runs this test file again in a new namespace, and exits with its exit code. Returns true in the inner process, which
 * must then define the tests, and false if namespaces are unavailable.
 *
 * @param options.asRealRoot skips the user namespace, in which containers cannot change their uid; requires root
 */
export async function enterNamespace(options: { readonly asRealRoot?: boolean } = {}): Promise<boolean> {
  if (inNamespace) return true;
  const flags = options.asRealRoot === true ? "-n" : "-rn";
  const probe = await run("unshare", [flags, "sh", "-c", "ip link set lo up && nft list ruleset"]).catch(
    () => undefined,
  );
  if (probe?.code !== 0) {
    const { test } = await import("node:test");
    const reason = `needs unshare ${flags}, ip and nft: ${probe?.stderr.trim() ?? "unshare is not installed"}`;
    test("network namespace", (t) => {
      if (process.env["CI"] === "true") throw new Error(reason);
      t.skip(reason);
    });
    return false;
  }
  const child = spawn(
    "unshare",
    [
      flags,
      "sh",
      "-c",
      'ip link set lo up && exec "$@"',
      "sh",
      process.execPath,
      ...process.execArgv,
      ...process.argv.slice(1),
    ],
    { stdio: "inherit", env: { ...process.env, [marker]: "1" } },
  );
  process.on("SIGTERM", () => child.kill("SIGTERM"));
  process.exit(await new Promise<number>((resolve) => child.on("close", (code) => resolve(code ?? 1))));
}

/** Applies nftables commands. */
export const nft = async (ruleset: string): Promise<void> => {
  const result = await run("nft", ["-f", "-"], { stdin: ruleset });
  if (result.code !== 0) throw new Error(`nft: ${result.stderr}`);
};

/** Drops all packets between each pair of addresses, in both directions, until `heal` is called. */
export async function cut(pairs: readonly (readonly [string, string])[]): Promise<void> {
  const rules = pairs.flatMap(([a, b]) => [
    `ip saddr ${a} ip daddr ${b} drop`,
    `ip saddr ${b} ip daddr ${a} drop`,
  ]);
  await nft(
    `table inet cuts\ndelete table inet cuts\ntable inet cuts { chain out { type filter hook output priority 0;\n${rules.join("\n")}\n}\n}\n`,
  );
}

/**
 * Drops the packets from the first to the second address of each pair, in place of the earlier rules of `table`. They are
 * dropped on arrival, so the sender gets no error.
 */
export async function dropPackets(
  table: string,
  pairs: readonly (readonly [string, string])[],
): Promise<void> {
  const rules = pairs.map(([from, to]) => `ip saddr ${from} ip daddr ${to} drop\n`).join("");
  const name = `table inet ${table}`;
  await nft(
    `${name}\ndelete ${name}\n${name} { chain in { type filter hook input priority 0;\n${rules}}\n}\n`,
  );
}

/**
 * Drops all UDP and TCP packets to and from an address and port, so that the server appears unreachable. With one direction
 * open, a server could still send on an established connection, such as a watch.
 */
export async function silence(address: string, port: number): Promise<void> {
  const rules = ["udp", "tcp"].flatMap((protocol) => [
    `ip daddr ${address} ${protocol} dport ${port} drop`,
    `ip saddr ${address} ${protocol} sport ${port} drop`,
  ]);
  await nft(
    `table inet cuts\ndelete table inet cuts\ntable inet cuts { chain out { type filter hook output priority 0;\n${rules.join("\n")}\n}\n}\n`,
  );
}

export async function heal(): Promise<void> {
  await nft("table inet cuts\ndelete table inet cuts\n");
}
