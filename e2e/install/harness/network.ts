import { readlink } from "node:fs/promises";
import assert from "node:assert/strict";
import { test } from "node:test";
import { installed, output } from "../../harness/command.ts";
import { eventually } from "../../harness/eventually.ts";
import { buildImage, imageAbsence } from "../../harness/image.ts";
import { LoggedProcess } from "../../harness/logged-process.ts";
import { enterNamespace, inNamespace } from "../../harness/namespace.ts";
import { peerProgram } from "../../harness/peer-programs.ts";
import { realControlPlaneAbsence } from "../../harness/real-control-plane.ts";

// All of these addresses exist only inside the test's own network namespace.

/** The test's address on the bridge that connects all Pods. */
export const nodeAddress = "198.18.0.1";
export const parentAddress = "198.19.0.53";
export const rootAddress = "198.19.0.54";

/** Restarts this test file in a new network namespace. @returns true in that process, where the tests are to be defined */
export async function enterPodNetwork(): Promise<boolean> {
  if (!inNamespace) {
    let absence = (await imageAbsence()) ?? (await realControlPlaneAbsence());
    for (const tool of [
      "helm",
      "kubectl",
      "kube-controller-manager",
      "nginx",
      "named",
      "unbound",
      "dig",
      "chromium",
    ])
      if (!(await installed(tool))) absence ??= `needs ${tool}`;
    if (absence !== undefined) {
      test("Pod network", { skip: absence }, () => {});
      return false;
    }
    // Building needs the package registries, which the namespace cannot reach.
    await buildImage();
    for (const peer of ["etcd", "kube-apiserver", "coredns"] as const) await peerProgram(peer);
  }
  if (!(await enterNamespace({ asRealRoot: true }))) return false;
  // A bridge without a fixed MAC address changes it when ports come and go.
  await ip([
    "link add pods address 02:00:00:00:00:01 type bridge",
    `address add ${nodeAddress}/24 dev pods`,
    "link set pods up",
  ]);
  return true;
}

/** A Pod's network namespace, which outlives restarts of its container. */
export interface PodSandbox extends AsyncDisposable {
  readonly address: string;
  readonly networkNamespace: string;
}

let lastHost = 1;

export async function createSandbox(): Promise<PodSandbox> {
  const host = ++lastHost;
  const address = `198.18.0.${host}`;
  const pause = LoggedProcess.start(["unshare", "--net", "sleep", "infinity"], "/dev/null");
  const networkNamespace = `/proc/${pause.pid}/ns/net`;
  await eventually("the namespace exists", async () =>
    assert.notEqual(await readlink(networkNamespace), await readlink("/proc/self/ns/net")),
  );
  await ip([
    `link add pod${host} type veth peer name eth0 netns ${pause.pid}`,
    `link set pod${host} master pods up`,
  ]);
  await ip(
    [
      "link set lo up",
      `address add ${address}/24 dev eth0`,
      "link set eth0 up",
      `route add default via ${nodeAddress}`,
    ],
    networkNamespace,
  );
  return { address, networkNamespace, [Symbol.asyncDispose]: () => pause[Symbol.asyncDispose]() };
}

export async function ip(commands: readonly string[], networkNamespace = "/proc/self/ns/net"): Promise<void> {
  await output("nsenter", [`--net=${networkNamespace}`, "ip", "-batch", "-"], {
    stdin: `${commands.join("\n")}\n`,
  });
}
