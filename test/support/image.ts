import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import {
  chmod,
  cp,
  mkdir,
  readFile,
  readdir,
  realpath,
  rename,
  rm,
  stat,
  utimes,
  writeFile,
} from "node:fs/promises";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { installed, output, run } from "./command.ts";

const thisFile = fileURLToPath(import.meta.url);
const root = path.resolve(path.dirname(thisFile), "../../..");
const cache = path.join(root, ".cache/image");
const scratch = path.join(cache, "scratch");
const buildTimeoutMs = 15 * 60_000;
const keepUnusedMs = 2 * 3_600_000;

/** The commit of the release from which upgrades are tested: 0.2.0. */
export const previousRelease = "84eb45f9";

/** An unpacked image and its configuration. */
export interface Image {
  readonly rootfs: string;
  readonly entrypoint: string[];
  readonly cmd: string[];
  readonly env: string[];
  readonly user: string;
  readonly workingDir: string;
}

/** Why the image cannot be built and run here, or `undefined` if it can. */
export async function imageAbsence(): Promise<string | undefined> {
  const possible = process.getuid?.() === 0 && (await installed("buildah")) && (await installed("runc"));
  return possible ? undefined : "needs root, buildah and runc";
}

/** Why a commit cannot be exported or built, or `undefined` if it can. */
export async function commitAbsence(commit: string): Promise<string | undefined> {
  const { code } = await run("git", ["cat-file", "-e", `${commit}^{commit}`], { cwd: root });
  return code === 0 ? undefined : `needs commit ${commit}, which this clone lacks: run git fetch --unshallow`;
}

/**
 * Builds the Dockerfile with buildah, once per content of the build context. The base images are made from this machine's
 * files, so no image registry is needed. `npm ci` may need the network: call this outside any network namespace first.
 *
 * @param commit builds this commit instead of the working tree
 */
export async function buildImage(commit?: string): Promise<Image> {
  const folder = path.join(cache, await contextDigest(commit));
  if (!existsSync(folder)) {
    await mkdir(cache, { recursive: true });
    // The kernel releases the lock if the builder dies.
    await output("flock", [`${cache}.lock`, process.execPath, thisFile, folder, commit ?? ""], {
      timeoutMs: buildTimeoutMs,
    });
  }
  await utimes(folder, new Date(), new Date());
  const { config } = (JSON.parse(await readFile(path.join(folder, "image.json"), "utf8")) as Inspected).OCIv1;
  return {
    rootfs: await realpath(path.join(folder, "rootfs")),
    entrypoint: config.Entrypoint,
    cmd: config.Cmd,
    env: config.Env,
    user: config.User,
    workingDir: config.WorkingDir,
  };
}

interface Inspected {
  readonly OCIv1: {
    readonly config: Record<"Entrypoint" | "Cmd" | "Env", string[]> & Record<"User" | "WorkingDir", string>;
  };
}

async function contextDigest(commit: string | undefined): Promise<string> {
  const allowed = (await readFile(path.join(root, ".dockerignore"), "utf8")).match(/(?<=^!).+/gm) ?? [];
  const context = [...allowed, "Dockerfile", ".dockerignore", ":!*.test.ts", ":!*.md"];
  const paths = ["test/support/image.ts", ...(commit === undefined ? context : [])];
  const listed = await output("git", ["ls-files", "-co", "--exclude-standard", ...paths], { cwd: root });
  const hash = createHash("sha256")
    .update(process.version)
    .update(commit ?? "");
  for (const file of listed.trim().split("\n").toSorted())
    if (existsSync(path.join(root, file)))
      hash.update(`${file}\0`).update(await readFile(path.join(root, file)));
  return hash.digest("hex").slice(0, 16);
}

/** Uses the vfs driver, which works inside a container too. */
async function buildah(...args: string[]): Promise<string> {
  const storage = ["--storage-driver=vfs", `--root=${scratch}/storage`, `--runroot=${scratch}/run`];
  return (await output("buildah", [...storage, ...args], { timeoutMs: buildTimeoutMs })).trim();
}

/** Copies a program and its shared libraries into a root filesystem. */
async function copyProgram(program: string, rootfs: string): Promise<void> {
  await cp(program, path.join(rootfs, "bin", path.basename(program)), { dereference: true });
  for (const library of (await output("ldd", [program])).match(/\/\S+/g) ?? []) {
    // The image has no ld.so.cache, so its loader searches only the default directories.
    const target = library.startsWith("/lib") ? library : path.join("/lib", path.basename(library));
    await cp(library, path.join(rootfs, target), { dereference: true });
  }
}

async function commitBase(
  name: string,
  env: readonly string[],
  fill: (rootfs: string) => Promise<void>,
): Promise<void> {
  const container = await buildah("from", "scratch");
  await fill(await buildah("mount", container));
  await buildah("config", ...env.map((variable) => `--env=${variable}`), container);
  await buildah("commit", "--quiet", "--rm", container, name);
}

/** The build stages get this machine's tools, npm cache and CAs as mounts, which is much faster than as layers. */
async function commitBuildBase(): Promise<string[]> {
  const npmConfig = async (key: string): Promise<string> =>
    (await output("npm", ["config", "get", key])).trim();
  const npm = (await output("sh", ["-c", "command -v npm"])).trim();
  const authorities = process.env["NODE_EXTRA_CA_CERTS"];
  const env = [
    "PATH=/node:/npm/bin:/usr/bin:/bin",
    `npm_config_registry=${await npmConfig("registry")}`,
    "npm_config_cache=/npm-cache",
    "npm_config_prefer_offline=true",
    "npm_config_update_notifier=false",
    ...(authorities === undefined ? [] : ["NODE_EXTRA_CA_CERTS=/ca.pem"]),
  ];
  await commitBase("localhost/build", env, async (rootfs) => {
    await mkdir(path.join(rootfs, "tmp"));
    if (authorities !== undefined) await cp(authorities, path.join(rootfs, "ca.pem"), { dereference: true });
  });
  return [
    ...["/usr", "/bin", "/lib", "/lib64"].filter(existsSync).map((folder) => `${folder}:${folder}:ro`),
    `${path.dirname(process.execPath)}:/node:ro`,
    `${path.resolve(npm, "../..")}:/npm:ro`,
    `${await npmConfig("cache")}:/npm-cache`,
  ];
}

/** Writes the files of a commit into a new folder. */
export async function exportCommit(commit: string, folder: string): Promise<string> {
  const absence = await commitAbsence(commit);
  if (absence !== undefined) throw new Error(absence);
  await mkdir(folder, { recursive: true });
  const script = 'git archive "$0" | tar -x -C "$1"';
  await output("bash", ["-o", "pipefail", "-c", script, commit, folder], { cwd: root });
  return folder;
}

async function build(folder: string, commit: string): Promise<void> {
  process.umask(0o022);
  for (const entry of (await readdir(cache)).map((name) => path.join(cache, name)))
    if (entry === scratch || Date.now() - (await stat(entry)).mtimeMs > keepUnusedMs)
      await rm(entry, { recursive: true });
  const volumes = await commitBuildBase();
  await commitBase("localhost/runtime", ["PATH=/bin"], (rootfs) => copyProgram(process.execPath, rootfs));
  await buildah(
    ...["bud", "--pull-never", "--isolation=chroot", "--tag=localhost/meridian"],
    ...["--build-arg=BUILD_IMAGE=localhost/build", "--build-arg=RUNTIME_IMAGE=localhost/runtime"],
    ...volumes.map((volume) => `--volume=${volume}`),
    commit === "" ? root : await exportCommit(commit, path.join(scratch, "context")),
  );
  const result = path.join(scratch, "result");
  await mkdir(result);
  await writeFile(`${result}/image.json`, await buildah("inspect", "--type=image", "localhost/meridian"));
  await rename(
    await buildah("mount", await buildah("from", "--pull-never", "localhost/meridian")),
    `${result}/rootfs`,
  );
  await chmod(`${result}/rootfs`, 0o755);
  await rename(result, folder);
  await rm(scratch, { recursive: true });
}

const [, program, wanted, wantedCommit = ""] = process.argv;
if (program === thisFile && wanted !== undefined && !existsSync(wanted)) await build(wanted, wantedCommit);
