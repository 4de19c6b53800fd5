import { cp, mkdir, mkdtemp, readFile, realpath, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { chartFolder } from "../../harness/chart.ts";
import { output } from "../../../test/support/command.ts";
import { eventually } from "../../../test/support/eventually.ts";
import { buildImage, type Image } from "../../../test/support/image.ts";
import { LoggedProcess } from "../../../test/support/logged-process.ts";

export const pauseImage = "localhost/pause:test";
/** For Pods that only need Node, or a C library for a program that they mount. It is Meridian's image under another name. */
export const baseImage = "localhost/base:test";

/** The plugins that write outside containerd's folders, or look for kernel modules. */
export const disabledPlugins: readonly string[] = [
  "io.containerd.internal.v1.opt",
  ...["aufs", "btrfs", "devmapper", "zfs"].map((name) => `io.containerd.snapshotter.v1.${name}`),
];

/** The absolute path of an installed program. */
export async function programFile(name: string): Promise<string> {
  return realpath((await output("sh", ["-c", `command -v ${name}`])).trim());
}

/**
 * Imports the images into a containerd root folder, once for all nodes, and returns that folder.
 *
 * @param commits earlier commits, whose images become `localhost/meridian:<commit>`
 */
export async function createImageStore(commits: readonly string[]): Promise<string> {
  const folder = await mkdtemp(path.join(tmpdir(), "images-"));
  const disabled = JSON.stringify([...disabledPlugins, "io.containerd.grpc.v1.cri"]);
  await writeFile(
    `${folder}/config.toml`,
    `version = 2\nroot = "${folder}/root"\ndisabled_plugins = ${disabled}\n`,
  );
  const containerd = LoggedProcess.start(["containerd", "-c", `${folder}/config.toml`], `${folder}/log`);
  try {
    await eventually("containerd starts", () => output("ctr", ["version"]));
    await cp(await programFile("catatonit"), `${folder}/pause/pause`);
    const pause = { entrypoint: ["/pause", "-P"], cmd: [], env: [], user: "65535:65535", workingDir: "/" };
    await importImage({ ...pause, rootfs: `${folder}/pause` }, [pauseImage]);
    const [, version] = /^appVersion: "?([^"\n]+)/m.exec(
      await readFile(`${chartFolder}/Chart.yaml`, "utf8"),
    )!;
    // The repositories are the chart's default and the one in the guides.
    const names = ["localhost", "registry.example.com"].map((host) => `${host}/meridian:${version}`);
    await importImage(await buildImage(), [...names, baseImage]);
    for (const commit of commits)
      await importImage(await buildImage(commit), [`localhost/meridian:${commit}`]);
  } finally {
    await containerd.end("SIGTERM");
  }
  return `${folder}/root`;
}

/** Gives a node its own root folder. Layers never change, so only the databases are copied and the rest is hard-linked. */
export async function cloneImageStore(store: string, root: string): Promise<void> {
  await mkdir(path.dirname(root), { recursive: true });
  await output("cp", ["-al", store, root]);
  await output(
    "find",
    [".", "-maxdepth", "2", "-name", "*.db", "-exec", "cp", "--remove-destination", "{}", `${root}/{}`, ";"],
    { cwd: store },
  );
}

/** Imports an unpacked image as one layer, in the format of `docker save`. */
async function importImage(image: Image, names: readonly string[]): Promise<void> {
  const cwd = await mkdtemp(path.join(tmpdir(), "archive-"));
  await output("tar", ["-cf", "layer.tar", "-C", image.rootfs, "."], { cwd });
  const [digest] = (await output("openssl", ["sha256", "-r", "layer.tar"], { cwd })).split(" ");
  const { entrypoint: Entrypoint, cmd: Cmd, env: Env, user: User, workingDir: WorkingDir } = image;
  const config = {
    os: "linux",
    architecture: process.arch === "x64" ? "amd64" : process.arch,
    config: { Entrypoint, Cmd, Env, User, WorkingDir },
    rootfs: { type: "layers", diff_ids: [`sha256:${digest}`] },
  };
  await writeFile(`${cwd}/config.json`, JSON.stringify(config));
  const manifest = [{ Config: "config.json", RepoTags: names, Layers: ["layer.tar"] }];
  await writeFile(`${cwd}/manifest.json`, JSON.stringify(manifest));
  await output("sh", ["-c", "tar -c * | ctr -n k8s.io images import -"], { cwd, timeoutMs: 180_000 });
  await rm(cwd, { recursive: true });
}
