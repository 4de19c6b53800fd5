import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { boundCommand } from "../../../test/support/bound-command.ts";
import { installed } from "../../../test/support/command.ts";
import { buildImage, commitAbsence, imageAbsence } from "../../../test/support/image.ts";
import { peerProgram, type PeerName } from "../../../test/support/peer-programs.ts";
import { realControlPlaneAbsence } from "../../../test/support/real-control-plane.ts";
import { cgroupFolders, hierarchies, isolatedCommand } from "./isolation.ts";
import { cniFolder, startRouter } from "./network.ts";

const marker = "MERIDIAN_E2E_SANDBOX";
const tools = [
  ...["helm", "kubectl", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy", "traefik"],
  ...["containerd", "ctr", "catatonit", "nft", "iptables", "named", "unbound", "dig", "chromium"],
];

/**
 * Restarts this test file in its own namespaces and cgroup subtree, with no route out and its temporary files on a tmpfs.
 * However the test ends, the kernel then removes every process, mount, file and network in it.
 *
 * @param needs earlier commits whose images the test needs, and programs other than the control plane's
 * @returns true in the restarted process, where the tests are to be defined
 */
export async function enterSandbox(
  needs: { readonly commits?: readonly string[]; readonly peers?: readonly PeerName[] } = {},
): Promise<boolean> {
  const { commits = [], peers = [] } = needs;
  if (process.env[marker] !== undefined) {
    await startRouter();
    return true;
  }
  const skip = await sandboxAbsence(commits);
  if (skip !== undefined) {
    test("Kubernetes nodes", { skip }, () => {});
    return false;
  }
  // Building needs the package registries, which the sandbox cannot reach.
  for (const commit of [undefined, ...commits]) await buildImage(commit);
  for (const peer of ["etcd", "kube-apiserver", ...peers] as const) await peerProgram(peer);
  process.exit(await runInSandbox([process.execPath, ...process.execArgv, ...process.argv.slice(1)]));
}

async function sandboxAbsence(commits: readonly string[]): Promise<string | undefined> {
  for (const tool of tools) if (!(await installed(tool))) return `needs ${tool}`;
  if (!existsSync(`${cniFolder}/bridge`)) return `needs the CNI plugins in ${cniFolder}`;
  if (!hierarchies().some(({ name }) => name === "memory")) return "needs cgroup v1";
  for (const absence of await Promise.all(commits.map(commitAbsence)))
    if (absence !== undefined) return absence;
  return (await imageAbsence()) ?? (await realControlPlaneAbsence());
}

/** Waits for its input to close, which also happens when the test is killed. A frozen process cannot die until it is thawed. */
const removeCgroups = `
read -r _
for folder; do
  for _ in $(seq 300); do
    [ -d "$folder" ] || break
    find "$@" -name freezer.state | while read -r state; do echo THAWED >"$state"; done
    find "$folder" -depth -type d -exec rmdir {} + || sleep 0.2
  done
done`;

async function runInSandbox(command: readonly string[]): Promise<number> {
  const cgroup = `meridian-test-${process.pid}`;
  const cleaner = spawn("sh", ["-c", removeCgroups, "sh", ...cgroupFolders(cgroup)], {
    stdio: ["pipe", "ignore", "ignore"],
    detached: true,
  });
  const cleaned = once(cleaner, "close");
  const setUp = `
    mount -t tmpfs tmpfs /dev/shm
    echo 'nameserver 127.0.0.1' >/run/resolv.conf
    [ ! -e /etc/resolv.conf ] || mount --bind /run/resolv.conf /etc/resolv.conf
    # A cgroup competes for CPU like one process, which would starve the Pods on a busy machine.
    echo 16384 >/sys/fs/cgroup/cpu/cpu.shares
    exec "$@"`;
  const inherited = Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name));
  const [program = "", ...args] = boundCommand([
    ...isolatedCommand({ cgroup, network: ["unshare", "--net"], script: setUp }),
    ...command,
  ]);
  const child = spawn(program, args, {
    stdio: "inherit",
    env: { ...Object.fromEntries(inherited), [marker]: "1", TMPDIR: "/dev/shm" },
  });
  const [code] = (await once(child, "close")) as [number | null];
  cleaner.stdin.end();
  await cleaned;
  return code ?? 1;
}
