import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { output, run } from "./command.ts";
import type { Image } from "./image.ts";

export interface ContainerOptions {
  /** Replaces the image's ENTRYPOINT and CMD, as in a Pod spec. */
  readonly command?: readonly string[];
  /** Replaces the image's CMD. */
  readonly args?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Bind mounts, read-only by default. The container's user must be able to read the sources. */
  readonly mounts?: readonly {
    readonly source: string;
    readonly destination: string;
    readonly isWritable?: boolean;
  }[];
  /** Default: the image's user and group. */
  readonly uid?: number;
  readonly gid?: number;
  /** Includes swap. */
  readonly memoryLimitBytes?: number;
  /** In cores: 0.5 is Kubernetes' `500m`. */
  readonly cpuLimit?: number;
  /** For example `/run/netns/eu` or `/proc/PID/ns/net`. Default: the caller's network namespace. */
  readonly networkNamespace?: string;
  readonly hostname?: string;
}

/** The memory charged to a container's cgroup. */
export interface ContainerMemory {
  readonly currentBytes: number;
  readonly peakBytes: number;
  /** Without the page cache, which the kernel can reclaim. */
  readonly anonymousBytes: number;
  readonly oomKills: number;
}

/** Disposing kills the container and removes its cgroup and files. So does the end of the calling process. */
export interface Container extends AsyncDisposable {
  /** The host's pid of the container's PID 1. */
  readonly pid: number;
  readonly running: boolean;
  /** The exit code; 128 plus the signal's number if a signal ended it. */
  readonly exited: Promise<number>;
  /** Standard output and standard error so far. */
  log(): string;
  signal(signal: NodeJS.Signals): Promise<void>;
  /** Like the kubelet: SIGTERM, then SIGKILL after the grace period. Returns the exit code. */
  stop(graceMs?: number): Promise<number>;
  /** Also available after the exit. */
  memory(): Promise<ContainerMemory>;
}

/** Starts an image under runc with a read-only root filesystem, no capabilities and no privilege escalation. */
export async function startContainer(image: Image, options: ContainerOptions = {}): Promise<Container> {
  const bundle = await mkdtemp(path.join(path.dirname(image.rootfs), "meridian-"));
  const id = path.basename(bundle);
  const state = `--root=${bundle}/state`;
  // Waits for its input to close, which also happens when this process is killed.
  const script = 'read -r _; runc "$1" delete --force "$2"; rm -rf "$3"';
  const cleaner = spawn("sh", ["-c", script, "sh", state, id, bundle], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  const cleaned = once(cleaner, "close");
  const remove = async (): Promise<void> => {
    cleaner.stdin.end();
    await cleaned;
  };
  try {
    // runc creates mount points in the root filesystem, so each container gets its own tree of hard links.
    await output("cp", ["-al", image.rootfs, `${bundle}/rootfs`]);
    await writeFile(`${bundle}/config.json`, JSON.stringify(runtimeSpec(image, options)));
    const pidFile = `${bundle}/pid`;
    const runc = spawn("runc", [state, "run", "--keep", `--bundle=${bundle}`, `--pid-file=${pidFile}`, id], {
      stdio: ["ignore", "pipe", "pipe"],
    });
    let log = "";
    let running = true;
    for (const stream of [runc.stdout, runc.stderr])
      stream.setEncoding("utf8").on("data", (text: string) => (log += text));
    runc.on("error", (error) => (log += error.message));
    const exited = new Promise<number>((resolve) => runc.on("close", (code) => resolve(code ?? 137))).finally(
      () => (running = false),
    );
    while (!existsSync(pidFile)) {
      if (!running) throw new Error(`runc did not start the container: ${log}`);
      await sleep(5);
    }
    const signal = async (name: NodeJS.Signals): Promise<void> => {
      await run("runc", [state, "kill", id, name]);
    };
    return {
      pid: Number(await readFile(pidFile, "utf8")),
      get running() {
        return running;
      },
      exited,
      log: () => log,
      signal,
      async stop(graceMs = 30_000) {
        await signal("SIGTERM");
        const timer = setTimeout(() => void signal("SIGKILL"), graceMs);
        return exited.finally(() => clearTimeout(timer));
      },
      memory: () => readMemory(`${bundle}/state/${id}/state.json`),
      async [Symbol.asyncDispose]() {
        await remove();
        await exited;
      },
    };
  } catch (error) {
    await remove();
    throw error;
  }
}

function runtimeSpec(image: Image, options: ContainerOptions): object {
  const [uid = 0, gid = 0] = image.user.split(":").map(Number);
  const { command, memoryLimitBytes: limit, cpuLimit, networkNamespace, hostname = "meridian" } = options;
  const env = { HOSTNAME: hostname, ...options.env };
  const period = 100_000;
  return {
    ociVersion: "1.0.2",
    hostname,
    root: { path: "rootfs", readonly: true },
    process: {
      args: [...(command ?? image.entrypoint), ...(options.args ?? (command === undefined ? image.cmd : []))],
      env: [
        ...image.env.filter((variable) => !(variable.split("=")[0]! in env)),
        ...Object.entries(env).map(([name, value]) => `${name}=${value}`),
      ],
      cwd: image.workingDir,
      user: { uid: options.uid ?? uid, gid: options.gid ?? gid },
      capabilities: {},
      noNewPrivileges: true,
    },
    mounts: [
      { destination: "/proc", type: "proc", source: "proc" },
      { destination: "/dev", type: "tmpfs", source: "tmpfs", options: ["nosuid", "mode=755"] },
      // Node reads its limits here.
      { destination: "/sys/fs/cgroup", type: "cgroup", source: "cgroup", options: ["ro"] },
      ...(options.mounts ?? []).map(({ isWritable = false, ...mount }) => ({
        ...mount,
        type: "bind",
        options: ["rbind", isWritable ? "rw" : "ro"],
      })),
    ],
    linux: {
      namespaces: [
        ...["pid", "ipc", "uts", "mount", "cgroup"].map((type) => ({ type })),
        ...(networkNamespace === undefined ? [] : [{ type: "network", path: networkNamespace }]),
      ],
      resources: {
        ...(limit === undefined ? {} : { memory: { limit, swap: limit } }),
        ...(cpuLimit === undefined ? {} : { cpu: { period, quota: Math.round(cpuLimit * period) } }),
      },
    },
  };
}

async function readMemory(stateFile: string): Promise<ContainerMemory> {
  const { cgroup_paths: paths } = JSON.parse(await readFile(stateFile, "utf8")) as {
    cgroup_paths: { memory?: string; "": string };
  };
  const isV1 = paths.memory !== undefined;
  const read = async (file: string, key = ""): Promise<number> => {
    const text = await readFile(`${paths.memory ?? paths[""]}/memory.${file}`, "utf8");
    return Number(new RegExp(`^${key} ?(\\d+)$`, "m").exec(text)?.[1]);
  };
  return {
    currentBytes: await read(isV1 ? "usage_in_bytes" : "current"),
    peakBytes: await read(isV1 ? "max_usage_in_bytes" : "peak"),
    anonymousBytes: await read("stat", isV1 ? "rss" : "anon"),
    oomKills: await read(isV1 ? "oom_control" : "events", "oom_kill"),
  };
}
