import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { output } from "../../test/support/command.ts";

// Installs pinned versions of the compared packages into `.cache` on first use. They are not project dependencies.

const cache = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../../../.cache");

/** Returns the entry point of this version of `@kubernetes/client-node`. */
export async function clientNode(version: string): Promise<string> {
  const folder = path.join(cache, "client-node", version);
  const entry = path.join(folder, "node_modules/@kubernetes/client-node/dist/index.js");
  if (!existsSync(entry)) await install(folder, [`@kubernetes/client-node@${version}`, "--ignore-scripts"]);
  return entry;
}

async function install(folder: string, args: readonly string[]): Promise<void> {
  await mkdir(folder, { recursive: true });
  const manifest = path.join(folder, "package.json");
  // Without a manifest here, npm would install into the workspace.
  if (!existsSync(manifest)) await writeFile(manifest, `{ "private": true }\n`);
  console.error(`installing ${args[0]}`);
  await output("npm", ["install", "--silent", "--no-save", "--omit=dev", "--prefix", folder, ...args], {
    timeoutMs: 300_000,
    cwd: folder,
  });
}
