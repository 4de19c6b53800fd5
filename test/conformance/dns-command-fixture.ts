import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { after } from "node:test";
import { DnsClient } from "@meridian/dns";
import { silentLogger, type Endpoint, type Runtime } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { ChildServer, meridianCommand } from "../support/child-server.ts";

const root = await mkdtemp(path.join(tmpdir(), "meridian-dns-command-"));
export const runtime: Runtime = nodeRuntime({ dataFolder: root, log: silentLogger });
export const client: DnsClient = new DnsClient(runtime);
after(async () => {
  await client[Symbol.asyncDispose]();
  await rm(root, { recursive: true });
});

export const localhost = "127.0.0.1";
export const zoneText = (origin: string, serial = 1, address = "192.0.2.7"): string => `$ORIGIN ${origin}.
$TTL 60
@ SOA ns hostmaster ${serial} 7200 1800 86400 30
@ NS ns
ns A 192.0.2.1
www A ${address}
`;
export const secrets: { readonly first: string; readonly second: string } = {
  first: "MTExMTExMTExMTExMTExMTExMTE=",
  second: "MjIyMjIyMjIyMjIyMjIyMjIyMjI=",
};

/** Creates a folder with one server's files. */
export async function folderWith(files: Readonly<Record<string, string>>): Promise<string> {
  const folder = await mkdtemp(path.join(root, "server-"));
  for (const [name, text] of Object.entries(files)) await writeFile(path.join(folder, name), text);
  return folder;
}

/** Runs `meridian dns …` to completion. */
export function meridian(...words: readonly string[]): {
  readonly status: number | null;
  readonly stdout: string;
  readonly stderr: string;
} {
  const [program = "", ...before] = meridianCommand;
  return spawnSync(program, [...before, "dns", ...words], { encoding: "utf8" });
}

export async function serve(
  folder: string,
  ...words: readonly string[]
): Promise<ChildServer & { at: Endpoint }> {
  const command = [...meridianCommand, "dns", "--config", path.join(folder, "dns.yaml"), ...words];
  const server = await ChildServer.start(command, /Serving .* at 127\.0\.0\.1:(\d+)[^\n]*\n/);
  return Object.assign(server, { at: { address: localhost, port: Number(server.match[1]) } });
}

export async function ask(at: Endpoint, name: string, type = "A"): Promise<string> {
  const verdict = await client.query({ name, type, servers: [at], deadlineMs: 5_000 });
  if (verdict.state === "refused") return verdict.rcode;
  if (verdict.state === "unreachable") return verdict.reason;
  return verdict.outcome === "data" ? verdict.records.map(({ data }) => data).join() : verdict.outcome;
}

/** Repeats a query until it gets the expected answer, because a secondary lags behind its primary. */
export async function askUntil(at: Endpoint, name: string, expected: string): Promise<void> {
  let got = "";
  for (let tries = 0; tries < 500; tries++) {
    got = await ask(at, name);
    if (got === expected) return;
    await runtime.clock.sleep(20);
  }
  assert.equal(got, expected);
}
