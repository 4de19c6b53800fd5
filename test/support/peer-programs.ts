import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { mkdir, readFile, readdir, rename } from "node:fs/promises";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { installed, output } from "./command.ts";

const root = path.resolve(path.dirname(fileURLToPath(import.meta.url)), "../../..");

/** A third-party program that tests and benchmarks use. Each is built from its own Go module in `e2e/peers`. */
export type PeerName =
  "client-go-informer" | "coredns" | "etcd" | "external-dns" | "kube-apiserver" | "protobuf-schema";

const kubernetesVersion = "k8s.io/component-base/version";

/** The Go package and linker flags of each program. kube-apiserver needs a version to be linked in. */
const peers: Readonly<Record<PeerName, { readonly package: string; readonly linker: string }>> = {
  "client-go-informer": { package: ".", linker: "-s -w" },
  coredns: { package: ".", linker: "" },
  etcd: { package: "go.etcd.io/etcd/server/v3", linker: "-s -w" },
  "external-dns": { package: ".", linker: "-s -w" },
  "kube-apiserver": {
    package: "k8s.io/kubernetes/cmd/kube-apiserver",
    linker: [
      "-s -w",
      `-X ${kubernetesVersion}.gitVersion=v1.36.3`,
      `-X ${kubernetesVersion}.gitMajor=1`,
      `-X ${kubernetesVersion}.gitMinor=36`,
    ].join(" "),
  },
  "protobuf-schema": { package: ".", linker: "-s -w" },
};

export const peerNames: readonly PeerName[] = Object.keys(peers) as PeerName[];

// Allows for a cold build of the largest program on a busy two-core machine.
const buildMinutesMax = 45;

/**
 * Why the program is unavailable, or `undefined` if it is built or Go is installed. Always `undefined` in CI, so that a
 * missing Go toolchain fails the test instead of skipping it.
 */
export async function peerAbsence(name: PeerName): Promise<string | undefined> {
  if (process.env["CI"] === "true" || existsSync(await programPath(name)) || (await installed("go")))
    return undefined;
  return `${name} is not in .cache/peers, and Go is not installed`;
}

/**
 * Returns the path of a program, first building it at the lowest priority if necessary. The build takes minutes if Go's
 * caches are empty.
 */
export async function peerProgram(name: PeerName): Promise<string> {
  const program = await programPath(name);
  if (existsSync(program)) return program;
  if (!(await installed("go"))) throw new Error(`${name} is not built, and there is no Go to build it`);
  const startedMs = performance.now();
  console.error(`building ${name}: this takes minutes if Go's caches are empty`);
  await mkdir(path.dirname(program), { recursive: true });
  // Rename into place, so that concurrent builds never expose a partial file.
  const partial = `${program}.${process.pid}`;
  await output("nice", ["-n", "19", "go", "build", ...flagsOf(name), "-o", partial, peers[name].package], {
    timeoutMs: buildMinutesMax * 60_000,
    cwd: sourcesOf(name),
  });
  await rename(partial, program);
  console.error(`built ${name} in ${Math.round((performance.now() - startedMs) / 1_000)} s`);
  return program;
}

/** The path of a build contains a hash of the sources and flags, so a stale one is never used. */
async function programPath(name: PeerName): Promise<string> {
  const prebuilt = name === "kube-apiserver" ? process.env["TEST_KUBE_APISERVER"] : undefined;
  if (prebuilt !== undefined) {
    if (!existsSync(prebuilt)) throw new Error(`TEST_KUBE_APISERVER names a missing file: "${prebuilt}"`);
    return prebuilt;
  }
  const hash = createHash("sha256").update(JSON.stringify(flagsOf(name)));
  for (const file of (await readdir(sourcesOf(name))).toSorted())
    hash.update(file).update(await readFile(path.join(sourcesOf(name), file)));
  return path.join(root, ".cache/peers", hash.digest("hex").slice(0, 16), name);
}

/**
 * Keep these flags stable: different flags miss Go's build cache. The tags avoid C libraries, which a Pod that mounts the
 * program may not have.
 */
function flagsOf(name: PeerName): readonly string[] {
  return ["-buildvcs=false", "-tags=netgo,osusergo", `-ldflags=${peers[name].linker}`];
}

function sourcesOf(name: PeerName): string {
  return path.join(root, "e2e/peers", name);
}
