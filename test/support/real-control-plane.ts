import { randomBytes } from "node:crypto";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { request } from "node:https";
import { tmpdir } from "node:os";
import path from "node:path";
import { freePorts } from "./free-port.ts";
import { TcpProxy } from "./tcp-proxy.ts";
import { eventually } from "./eventually.ts";
import { kubeconfigText } from "./kubeconfig-text.ts";
import { LoggedProcess } from "./logged-process.ts";
import { peerAbsence, peerProgram } from "./peer-programs.ts";
import { TestAuthority, type IssuedIdentity } from "./test-authority.ts";

/** A user of the control plane: `admin` may do everything, `restricted` only what a test's RBAC objects allow. */
export type ControlPlaneUser = "admin" | "restricted";

export interface RealControlPlaneOptions {
  /** Additional kube-apiserver flags. They override default flags of the same name. */
  readonly apiserverArgs?: readonly string[];
  /**
   * For a cluster that runs Pods, inside a network namespace: the address at which they reach kube-apiserver. Enables
   * ServiceAccount admission, so the caller must run kube-controller-manager.
   */
  readonly addressForPods?: string;
  /** Enables ServiceAccount admission. The caller must create the ServiceAccounts that its Pods use. */
  readonly serviceAccountAdmission?: boolean;
  /** Makes etcd sync its writes to disk. Tests do not need that: they may kill etcd, but never simulate a power loss. */
  readonly fsync?: boolean;
}

const address = "127.0.0.1";
const startMsMax = 120_000;
const startTriesMax = 3;
const graceMs = 10_000;

/** Why a real control plane cannot be started, or `undefined` if it can. Always `undefined` in CI. */
export async function realControlPlaneAbsence(): Promise<string | undefined> {
  return (await peerAbsence("etcd")) ?? (await peerAbsence("kube-apiserver"));
}

/**
 * Starts etcd and kube-apiserver on free loopback ports. Data, keys and logs go into a temporary folder that is removed
 * on disposal. No controllers run, so there is no namespace deletion or garbage collection, and Pods need no
 * ServiceAccount. Automatic compaction is off: history is kept until `compact` is called.
 *
 * Takes 5 to 10 seconds on two cores, or minutes if the servers must be built first.
 */
export async function startRealControlPlane(
  options: RealControlPlaneOptions = {},
): Promise<RealControlPlane> {
  const programs = { etcd: await peerProgram("etcd"), apiserver: await peerProgram("kube-apiserver") };
  for (let tries = 1; ; tries++) {
    const folder = await mkdtemp(path.join(tmpdir(), "meridian-control-plane-"));
    const plane = await RealControlPlane.prepare({
      folder,
      programs,
      apiserverArgs: options.apiserverArgs ?? [],
      addressForPods: options.addressForPods,
      serviceAccountAdmission: options.serviceAccountAdmission ?? options.addressForPods !== undefined,
      fsync: options.fsync ?? false,
    });
    try {
      await plane.start();
      return plane;
    } catch (error) {
      await plane[Symbol.asyncDispose]();
      // Another process may have taken one of the ports after `freePorts` released it.
      if (tries === startTriesMax || !/address already in use/.test(String(error))) throw error;
    }
  }
}

interface Parts {
  readonly folder: string;
  readonly programs: { readonly etcd: string; readonly apiserver: string };
  readonly apiserverArgs: readonly string[];
  readonly addressForPods: string | undefined;
  readonly serviceAccountAdmission: boolean;
  readonly fsync: boolean;
}

interface Prepared extends Parts {
  readonly authority: TestAuthority;
  readonly ports: { readonly etcd: number; readonly etcdPeers: number; readonly apiserver: number };
  readonly clientCertificates: Readonly<Record<ControlPlaneUser, IssuedIdentity>>;
  readonly tokens: Readonly<Record<ControlPlaneUser, string>>;
  readonly apiserverFlags: readonly string[];
}

/** An etcd and a kube-apiserver that a test owns. */
export class RealControlPlane implements AsyncDisposable {
  /** `https://127.0.0.1:port` of kube-apiserver. */
  readonly url: string;
  readonly caPem: string;
  /** Bearer tokens of the users. */
  readonly tokens: Readonly<Record<ControlPlaneUser, string>>;
  /** Holds data, keys, logs and kubeconfigs. Removed on disposal. */
  readonly folder: string;
  /** How long kube-apiserver took to become ready, at its latest start. */
  startMs = 0;
  readonly #parts: Prepared;
  readonly #proxies: TcpProxy[] = [];
  #etcd: LoggedProcess | undefined;
  #apiserver: LoggedProcess | undefined;

  private constructor(parts: Prepared) {
    this.#parts = parts;
    this.url = `https://${address}:${parts.ports.apiserver}`;
    this.caPem = parts.authority.certificatePem;
    this.tokens = parts.tokens;
    this.folder = parts.folder;
  }

  /** Generates keys and flags without starting anything. */
  static async prepare(parts: Parts): Promise<RealControlPlane> {
    const { folder, addressForPods } = parts;
    const authority = await TestAuthority.create(folder);
    // Pods connect to the first Service address.
    const forPods = addressForPods === undefined ? [] : [addressForPods, "10.96.0.1"];
    const server = await authority.issueServer("kube-apiserver", [address, ...forPods]);
    const signing = await authority.signingKeys("service-accounts");
    const clientCertificates = {
      admin: await authority.issueClient("admin", ["system:masters"]),
      restricted: await authority.issueClient("restricted", []),
    };
    const tokens = { admin: newToken(), restricted: newToken() };
    const tokenFile = path.join(folder, "tokens.csv");
    const rows = [`${tokens.admin},admin,1,system:masters`, `${tokens.restricted},restricted,2`];
    await writeFile(tokenFile, `${rows.join("\n")}\n`, { mode: 0o600 });
    const [etcd = 0, etcdPeers = 0, apiserver = 0] = await freePorts(3);
    const apiserverFlags = [
      `--etcd-servers=http://${address}:${etcd}`,
      `--bind-address=${address}`,
      `--secure-port=${apiserver}`,
      `--cert-dir=${path.join(folder, "certificates")}`,
      `--tls-cert-file=${server.certificateFile}`,
      `--tls-private-key-file=${server.privateKeyFile}`,
      `--client-ca-file=${authority.certificateFile}`,
      `--token-auth-file=${tokenFile}`,
      "--authorization-mode=RBAC",
      "--service-account-issuer=https://kubernetes.default.svc",
      `--service-account-key-file=${signing.publicKeyFile}`,
      `--service-account-signing-key-file=${signing.privateKeyFile}`,
      "--service-cluster-ip-range=10.96.0.0/16",
      // ServiceAccounts are created by a controller, and by default there is none.
      ...(parts.serviceAccountAdmission ? [] : ["--disable-admission-plugins=ServiceAccount"]),
      ...(addressForPods === undefined
        ? []
        : ["--bind-address=0.0.0.0", `--advertise-address=${addressForPods}`]),
      "--endpoint-reconciler-type=none",
      "--etcd-compaction-interval=0",
      ...parts.apiserverArgs,
    ];
    return new RealControlPlane({
      ...parts,
      authority,
      clientCertificates,
      tokens,
      apiserverFlags,
      ports: { etcd, etcdPeers, apiserver },
    });
  }

  /** Starts whichever servers are not running, and resolves when kube-apiserver is ready. */
  async start(): Promise<void> {
    if (this.#etcd?.running !== true) await this.#startEtcd();
    if (this.#apiserver?.running !== true) await this.#startApiserver();
  }

  /** A kubeconfig with inline credentials. `url` overrides the server, and `by` selects the authentication method. */
  kubeconfig(
    user: ControlPlaneUser = "admin",
    options: { readonly url?: string; readonly by?: "certificate" | "token" } = {},
  ): string {
    const { clientCertificates, tokens } = this.#parts;
    return kubeconfigText({
      server: options.url ?? this.url,
      caPem: this.caPem,
      user,
      credential: options.by === "token" ? { token: tokens[user] } : clientCertificates[user],
    });
  }

  /** Writes the kubeconfig to a file and returns its path. */
  async kubeconfigFile(...args: Parameters<RealControlPlane["kubeconfig"]>): Promise<string> {
    const file = path.join(this.folder, `${randomBytes(4).toString("hex")}.kubeconfig`);
    await writeFile(file, this.kubeconfig(...args), { mode: 0o600 });
    return file;
  }

  /** Starts a TCP proxy in front of kube-apiserver, for injecting network faults. Connect to its `url`. */
  async proxy(): Promise<TcpProxy & { readonly url: string }> {
    const proxy = await TcpProxy.start(this.#parts.ports.apiserver);
    this.#proxies.push(proxy);
    return Object.assign(proxy, { url: `https://${address}:${proxy.port}` });
  }

  /**
   * Compacts etcd up to the current revision, and returns that revision. kube-apiserver may keep serving old versions
   * from its watch cache until it is restarted.
   */
  async compact(): Promise<number> {
    const { header } = (await this.#etcdCall("/v3/kv/range", { key: btoa("compact") })) as {
      readonly header: { readonly revision: string };
    };
    await this.#etcdCall("/v3/kv/compaction", { revision: header.revision, physical: true });
    return Number(header.revision);
  }

  /** Stops kube-apiserver, gracefully or with SIGKILL, and starts it again at the same address. */
  async restart(how: "in order" | "killed" = "in order"): Promise<void> {
    await this.stop(how);
    await this.start();
  }

  /**
   * Stops kube-apiserver but not etcd. In a graceful stop ("in order"), it refuses new connections and waits for open
   * watches until it is killed after 10 s.
   */
  async stop(how: "in order" | "killed" = "in order"): Promise<void> {
    await this.#apiserver?.end(how === "killed" ? "SIGKILL" : "SIGTERM", graceMs);
  }

  /** Kills etcd with SIGKILL and restarts it on the same data. kube-apiserver keeps running. */
  async restartEtcd(): Promise<void> {
    await this.#etcd?.end("SIGKILL");
    await this.#startEtcd();
  }

  /** etcd's client URL, for loading objects faster than kube-apiserver accepts them. */
  get etcdUrl(): string {
    return `http://${address}:${this.#parts.ports.etcd}`;
  }

  /** The process IDs, for measuring resource usage. */
  get pids(): { readonly etcd: number; readonly apiserver: number } {
    return { etcd: this.#etcd?.pid ?? 0, apiserver: this.#apiserver?.pid ?? 0 };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const proxy of this.#proxies) await proxy[Symbol.asyncDispose]();
    // The data is deleted anyway, so a graceful shutdown is unnecessary.
    await this.#apiserver?.[Symbol.asyncDispose]();
    await this.#etcd?.[Symbol.asyncDispose]();
    await rm(this.folder, { recursive: true, force: true });
  }

  async #startEtcd(): Promise<void> {
    const { programs, ports, folder, fsync } = this.#parts;
    const [client, peers] = [ports.etcd, ports.etcdPeers].map((port) => `http://${address}:${port}`);
    const flags = [
      `--data-dir=${path.join(folder, "etcd")}`,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peers}`,
      `--initial-advertise-peer-urls=${peers}`,
      `--initial-cluster=default=${peers}`,
      `--unsafe-no-fsync=${!fsync}`,
      "--log-level=warn",
    ];
    this.#etcd = LoggedProcess.start([programs.etcd, ...flags], path.join(folder, "etcd.log"));
    await this.#ready("etcd", this.#etcd, async () => {
      const response = await fetch(`http://${address}:${ports.etcd}/health`);
      if (!response.ok) throw new Error(await response.text());
    });
  }

  async #startApiserver(): Promise<void> {
    const { programs, apiserverFlags, folder } = this.#parts;
    const log = path.join(folder, "kube-apiserver.log");
    const startedMs = performance.now();
    this.#apiserver = LoggedProcess.start([programs.apiserver, ...apiserverFlags], log);
    await this.#ready("kube-apiserver", this.#apiserver, () => this.#checkReady());
    this.startMs = performance.now() - startedMs;
  }

  async #ready(name: string, child: LoggedProcess, check: () => Promise<void>): Promise<void> {
    const poll = async (): Promise<boolean> => {
      if (child.running) await check();
      return child.running;
    };
    try {
      const runs = await eventually(`${name} is ready`, poll, { withinMs: startMsMax, everyMs: 50 });
      if (!runs) throw new Error(`${name} ended`);
    } catch (cause) {
      throw new Error(`${name} did not start; it logged: ${await child.logTail()}`, { cause });
    }
  }

  #checkReady(): Promise<void> {
    return new Promise((resolve, reject) => {
      const probe = request(
        `${this.url}/readyz`,
        {
          ca: this.caPem,
          headers: { authorization: `Bearer ${this.tokens.admin}` },
          agent: false,
          timeout: 5_000,
        },
        (response) => {
          response.resume();
          if (response.statusCode === 200) resolve();
          else reject(new Error(`readyz answers ${response.statusCode}`));
        },
      );
      probe.once("timeout", () => probe.destroy(new Error("readyz does not answer")));
      probe.once("error", reject);
      probe.end();
    });
  }

  async #etcdCall(target: string, body: object): Promise<unknown> {
    const response = await fetch(`http://${address}:${this.#parts.ports.etcd}${target}`, {
      method: "POST",
      body: JSON.stringify(body),
    });
    if (!response.ok)
      throw new Error(`etcd answers ${response.status} to ${target}: ${await response.text()}`);
    return response.json();
  }
}

function newToken(): string {
  return randomBytes(16).toString("hex");
}
