import { createHash } from "node:crypto";
import { readFile, readdir, writeFile } from "node:fs/promises";
import path from "node:path";
import { fileURLToPath } from "node:url";

/**
 * Builds the console's page with Vite into `packages/console/dist/site`, unless it is up to date. The build is
 * reproducible.
 */
const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../..");
const source = path.join(root, "packages/console/src");
const site = path.join(root, "packages/console/dist/site");
/** Records the digests of the inputs and the output of the last build. */
const stampFile = path.join(root, "packages/console/dist/site.sha256");

/** Lists the bundled modules, so that `build-package.ts` can collect their licenses. */
const modulesFile = path.join(root, "packages/console/dist/site.modules");

/** Builds the page into `outDir`, which is emptied first. Returns the paths of the bundled modules. */
export async function buildPage(outDir: string): Promise<string[]> {
  // Loaded lazily, because loading Vite takes longer than the up-to-date check.
  const { build } = await import("vite");
  const result = await build({
    configFile: false,
    root: path.join(source, "page"),
    base: "./",
    mode: "production",
    logLevel: "warn",
    envDir: false,
    build: {
      outDir,
      emptyOutDir: true,
      target: "es2022",
      // The page's Content Security Policy forbids inline content.
      assetsInlineLimit: 0,
      modulePreload: { polyfill: false },
      reportCompressedSize: false,
      rolldownOptions: {
        // The libraries' "use client" directives matter only to server rendering.
        checks: { moduleLevelDirective: false },
        input: ["index.html", "console.html"].map((file) => path.join(source, "page", file)),
      },
    },
  });
  const files = "output" in result ? result.output : [];
  return files.flatMap((file) => (file.type === "chunk" ? file.moduleIds : []));
}

/** Hashes the names and contents of a folder's files. Returns `missing` if the folder does not exist. */
async function digestOf(folder: string, fits: (file: string) => boolean = () => true): Promise<string> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true }).catch(() => undefined);
  if (entries === undefined) return "missing";
  const files = entries
    .filter((entry) => entry.isFile())
    .map((entry) => path.relative(folder, path.join(entry.parentPath, entry.name)))
    .filter(fits)
    .toSorted();
  const digest = createHash("sha256");
  for (const file of files) {
    const content = await readFile(path.join(folder, file));
    digest.update(`${file}\0${content.length}\0`).update(content);
  }
  return digest.digest("hex");
}

async function stamp(): Promise<string> {
  const builder = createHash("sha256")
    .update(await readFile(fileURLToPath(import.meta.url)))
    .update(await readFile(path.join(root, "package-lock.json")))
    .digest("hex");
  const inputs = await digestOf(source, (file) => !file.endsWith(".test.ts"));
  const shared = await digestOf(path.join(root, "packages/gslb/diagnosis"));
  return `${builder} ${inputs} ${shared} ${await digestOf(site)}\n`;
}

async function main(): Promise<void> {
  const before = await stamp();
  if (before === (await readFile(stampFile, "utf8").catch(() => ""))) return;
  const modules = await buildPage(site);
  await writeFile(modulesFile, modules.map((id) => path.relative(root, id.replace("\0", ""))).join("\n"));
  await writeFile(stampFile, await stamp());
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await main();
