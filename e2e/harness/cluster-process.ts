import { fork, type ChildProcess } from "node:child_process";
import { randomBytes } from "node:crypto";
import { closeSync, openSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { meridianMain } from "../../test/support/child-server.ts";
import { output, run, type CommandResult } from "../../test/support/command.ts";
import { dig, type DigAnswer } from "../../test/support/dig.ts";
import { kubeconfigText } from "../../test/support/kubeconfig-text.ts";
import type { TestAuthority } from "../../test/support/test-authority.ts";

export interface ClusterProcessOptions {
  /** Also the cluster's geo tag. */
  readonly name: string;
  readonly peers: readonly string[];
  /** The address of all its servers. The DNS server listens on port 53. */
  readonly address: string;
  /** The test's scratch folder. */
  readonly folder: string;
  readonly authority: TestAuthority;
  /** The edge DNS server, on port 53. */
  readonly edge: string;
  /** The operator's settings. */
  readonly settings: Readonly<Record<string, string>>;
}

const apiPort = 6443;

/** Runs the process that `meridian up` starts for one cluster, with custom settings and a non-loopback address. */
export class ClusterProcess implements AsyncDisposable {
  readonly name: string;
  readonly address: string;
  readonly kubeconfig: string;
  readonly #options: ClusterProcessOptions;
  readonly #folder: string;
  #settings: Readonly<Record<string, string>>;
  #child: ChildProcess | undefined;

  private constructor(options: ClusterProcessOptions) {
    this.name = options.name;
    this.address = options.address;
    this.#options = options;
    this.#settings = options.settings;
    this.#folder = path.join(options.folder, options.name);
    this.kubeconfig = path.join(this.#folder, "kubeconfig");
  }

  /** Adds the address to `lo` and starts the cluster. Resolves once it is ready. Requires a network namespace. */
  static async start(options: ClusterProcessOptions): Promise<ClusterProcess> {
    const { name, address, authority } = options;
    const cluster = new ClusterProcess(options);
    await output("ip", ["address", "add", `${address}/32`, "dev", "lo"]);
    const folder = cluster.#folder;
    await mkdir(folder, { recursive: true });
    const server = await authority.issueServer(name, [address]);
    const token = randomBytes(16).toString("hex");
    await writeFile(path.join(folder, "tls.crt"), server.certificatePem);
    await writeFile(path.join(folder, "tls.key"), server.privateKeyPem);
    await writeFile(path.join(folder, "ca.crt"), authority.certificatePem);
    await writeFile(path.join(folder, "token"), token);
    await writeFile(
      cluster.kubeconfig,
      kubeconfigText({
        server: `https://${address}:${apiPort}`,
        caPem: authority.certificatePem,
        user: "admin",
        credential: { token },
      }),
    );
    await cluster.restart();
    return cluster;
  }

  /** Starts the process again after `kill`, optionally with new settings. */
  async restart(settings: Readonly<Record<string, string>> = this.#settings): Promise<void> {
    const { name, address, peers, edge } = this.#options;
    this.#settings = settings;
    const log = openSync(this.#logFile, "a");
    const child = fork(meridianMain, ["cluster", name], { stdio: ["ignore", log, log, "ipc"] });
    closeSync(log);
    this.#child = child;
    const report = new Promise<string>((resolve) => {
      child.once("message", (message) => resolve(JSON.stringify(message)));
      child.once("exit", (code, signal) => resolve(`it ended: ${code ?? signal}`));
    });
    const at = (port: number): { address: string; port: number } => ({ address, port });
    child.send({
      kind: "cluster",
      name,
      geoTag: name,
      peerGeoTags: peers,
      folder: this.#folder,
      storage: "lmdb",
      apiServer: at(apiPort),
      operator: at(6444),
      dns: at(53),
      parentDns: { address: edge, port: 53 },
      datapath: "auto",
      operatorSettings: settings,
      logLevel: "info",
    });
    const reported = await report;
    if (!reported.includes('"ready"'))
      throw new Error(`cluster ${name} did not start: ${reported}\n${await this.logTail()}`);
  }

  /** Kills the process with SIGKILL. */
  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    const gone = new Promise((resolve) => child.once("exit", resolve));
    child.kill("SIGKILL");
    await gone;
  }

  /** Queries the cluster's DNS server. */
  dig(name: string, type = "A"): Promise<DigAnswer> {
    return dig({ server: this.address, port: 53, name, type });
  }

  async kubectl(args: readonly string[], stdin?: string): Promise<string> {
    const { code, stdout, stderr } = await this.tryKubectl(args, stdin);
    if (code !== 0) throw new Error(`kubectl ${args.join(" ")} at ${this.name}: ${stderr}${stdout}`);
    return stdout;
  }

  tryKubectl(args: readonly string[], stdin?: string): Promise<CommandResult> {
    return run("kubectl", ["--kubeconfig", this.kubeconfig, "--request-timeout=15s", ...args], {
      stdin,
      env: { ...process.env, HOME: this.#options.folder },
    });
  }

  /** Runs `kubectl get` and parses the result. */
  async get<T>(...args: readonly string[]): Promise<T> {
    return JSON.parse(await this.kubectl(["get", ...args, "-o", "json"])) as T;
  }

  /** The last 4,000 characters of the log. */
  async logTail(): Promise<string> {
    return (await readFile(this.#logFile, "utf8").catch(() => "")).slice(-4_000);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
  }

  get #logFile(): string {
    return path.join(this.#folder, "log");
  }
}
