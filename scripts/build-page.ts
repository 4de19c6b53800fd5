import { createHash } from "node:crypto";
import { readFile, readdir, rm, writeFile } from "node:fs/promises";
import path from "node:path";
import { fileURLToPath } from "node:url";

/**
 * Builds the pages of the console and the lab with Vite into `packages/console/dist/site`, unless they are up to date.
 * The build is reproducible.
 */
const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../..");
const pages = ["packages/lab/src/page/index.html", "packages/console/src/page/console.html"];
/** The folders whose code the pages can import. */
const sources = ["console/src", "lab/src", "web/src", "gslb/diagnosis", "gslb/src"];
const site = path.join(root, "packages/console/dist/site");
/** Records the digests of the inputs and the output of the last build. */
const stampFile = path.join(root, "packages/console/dist/site.sha256");

/** Lists the bundled modules, so that `build-package.ts` can collect their licenses. */
const modulesFile = path.join(root, "packages/console/dist/site.modules");

/** Builds the pages into `outDir`, which is emptied first. Returns the paths of the bundled modules. */
export async function buildPages(outDir: string): Promise<string[]> {
  await rm(outDir, { recursive: true, force: true });
  const modules: string[] = [];
  for (const page of pages) modules.push(...(await buildPage(path.join(root, page), outDir)));
  return modules;
}

async function buildPage(input: string, outDir: string): Promise<string[]> {
  // Loaded lazily, because loading Vite takes longer than the up-to-date check.
  const { build } = await import("vite");
  const result = await build({
    configFile: false,
    root: path.dirname(input),
    base: "./",
    mode: "production",
    logLevel: "warn",
    envDir: false,
    build: {
      outDir,
      emptyOutDir: false,
      target: "es2022",
      // The page's Content Security Policy forbids inline content.
      assetsInlineLimit: 0,
      modulePreload: { polyfill: false },
      reportCompressedSize: false,
      rolldownOptions: {
        // The libraries' "use client" directives matter only to server rendering.
        checks: { moduleLevelDirective: false },
        input,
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
  const isInput = (file: string): boolean => !file.endsWith(".test.ts");
  const inputs = await Promise.all(
    sources.map((folder) => digestOf(path.join(root, "packages", folder), isInput)),
  );
  return `${builder} ${inputs.join(" ")} ${await digestOf(site)}\n`;
}

async function main(): Promise<void> {
  const before = await stamp();
  if (before === (await readFile(stampFile, "utf8").catch(() => ""))) return;
  const modules = await buildPages(site);
  await writeFile(modulesFile, modules.map((id) => path.relative(root, id.replace("\0", ""))).join("\n"));
  await writeFile(stampFile, await stamp());
}

if (process.argv[1] === fileURLToPath(import.meta.url)) await main();
