import { cp, mkdir, readFile, readdir, rm, stat, writeFile } from "node:fs/promises";
import path from "node:path";
import { fileURLToPath } from "node:url";

/**
 * Assembles `dist/package`, the content of the root tarball, from the compiled workspaces: `cli` is the bundled command,
 * which the image runs too, and `lib` holds the libraries. Part of every build, because the tests run the bundle.
 */
const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../..");
const at = (...parts: string[]): string => path.join(root, ...parts);
const target = at("dist/package");
const stampFile = at("dist/package.stamp");
const examples = "dist/examples/bundled";

/** The files of a workspace's `dist` that users need, relative to it. */
async function shippedFiles(workspace: string): Promise<string[]> {
  const files = await readdir(at("packages", workspace, "dist"), { recursive: true });
  return files.filter(
    (file) =>
      /\.(js|d\.ts|json)$|^site[\\/].*\.\w+$/.test(file) &&
      !/\.test\.|(^|[\\/])(testdata|page|page-test)[\\/]/.test(file),
  );
}

async function write(file: string, content: string | Buffer): Promise<void> {
  await mkdir(path.dirname(file), { recursive: true });
  await writeFile(file, content);
}

/** Copies a workspace. Imports of other workspaces become relative, since no registry has `@meridian/*`. */
async function copyLibrary(workspace: string): Promise<void> {
  for (const file of await shippedFiles(workspace)) {
    const source = at("packages", workspace, "dist", file);
    const relative = (specifier: string): string =>
      path
        .relative(path.dirname(source), fileURLToPath(import.meta.resolve(specifier)))
        .replaceAll(path.sep, "/");
    const content = await readFile(source);
    await write(
      path.join(target, "lib", workspace, "dist", file),
      /\.[jt]s$/.test(file)
        ? content
            .toString()
            .replaceAll(/(?<=(?:from |import\()")@meridian\/[\w/-]+(?=")/g, relative)
            .replace(/^\/\/# sourceMappingURL=.*/m, "")
        : content,
    );
  }
}

/**
 * Bundles the command. Chunks are written one folder below `dist`, so a module that resolves paths relative to
 * `import.meta.url` must be at that depth too.
 */
async function bundleCommand(): Promise<void> {
  const { build } = await import("rolldown");
  const dir = path.join(target, "cli/dist");
  const modules: string[] = [];
  // Separate builds: a shared chunk would make each worker thread load code that only the main thread calls.
  for (const input of [
    { main: at("packages/meridian/dist/main.js") },
    { "chunks/udp-worker": at("packages/dns/dist/workers/udp-worker.js") },
  ]) {
    const { output } = await build({
      input,
      cwd: root,
      platform: "node",
      external: ["koffi", "lmdb"],
      output: {
        dir,
        chunkFileNames: "chunks/[name].js",
        // An ES import of a built-in module evaluates its lazy exports: `node:http` would load all of undici, per thread.
        format: "cjs",
        strict: true,
        // V8 keeps source text, at two bytes per character unless it is all ASCII. Names and lines stay for stack traces.
        comments: false,
        minify: { compress: false, mangle: false, codegen: { removeWhitespace: false, asciiOnly: true } },
      },
    });
    modules.push(...output.flatMap((chunk) => (chunk.type === "chunk" ? chunk.moduleIds : [])));
  }
  await cp(at("packages/console/dist/site"), path.join(dir, "chunks/site"), { recursive: true });
  await cp(at("examples"), path.join(target, "cli", examples), { recursive: true });
  const pageModules = await readFile(at("packages/console/dist/site.modules"), "utf8");
  modules.push(...pageModules.split("\n").map((file) => at(file)));
  await write(path.join(target, "cli/THIRD-PARTY-LICENSES"), await licensesOf(modules));
}

async function licensesOf(modules: readonly string[]): Promise<string> {
  const folders = modules.flatMap(
    (id) => /^[^\0]*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id.replaceAll(path.sep, "/")) ?? [],
  );
  const parts: string[] = [];
  for (const folder of new Set(folders.toSorted())) {
    parts.push(`===== ${path.relative(at("node_modules"), folder)} =====`);
    for (const file of await readdir(folder))
      if (/^(licen[cs]e|notice)/i.test(file)) parts.push(await readFile(path.join(folder, file), "utf8"));
  }
  return parts.join("\n\n");
}

const workspaces = await readdir(at("packages"));
const inputs = [fileURLToPath(import.meta.url), at("package-lock.json"), at("package.json")];
for (const file of await readdir(at("examples"), { recursive: true })) inputs.push(at("examples", file));
for (const name of workspaces)
  for (const file of await shippedFiles(name)) inputs.push(at("packages", name, "dist", file));
const gitHead = process.env["MERIDIAN_COMMIT"] || undefined;
const stamp = [
  gitHead,
  ...(await Promise.all(inputs.map(async (file) => (await stat(file)).mtimeMs))),
].join();

if (stamp !== (await readFile(stampFile, "utf8").catch(() => ""))) {
  for (const stale of [stampFile, target, at("packages/meridian", examples)])
    await rm(stale, { recursive: true, force: true });
  await cp(at("examples"), at("packages/meridian", examples), { recursive: true });
  await Promise.all([bundleCommand(), ...workspaces.map(copyLibrary)]);
  const { version } = JSON.parse(await readFile(at("package.json"), "utf8")) as { version: string };
  // `programVersion` reads these.
  for (const [folder, type] of Object.entries({ cli: "commonjs", "lib/meridian": "module" }))
    await write(path.join(target, folder, "package.json"), JSON.stringify({ type, version, gitHead }));
  await writeFile(stampFile, stamp);
}
