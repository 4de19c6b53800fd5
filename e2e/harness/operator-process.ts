import { readFile, writeFile } from "node:fs/promises";
import path from "node:path";
import { customResourceDefinitions, operatorPermissions, type PermissionRule } from "@meridian/gslb";
import { startTestCluster, type TestCluster } from "@meridian/meridian/testing";
import { parse } from "yaml";
import { ChildServer, meridianMain } from "../../test/support/child-server.ts";
import { boundCommand } from "../../test/support/bound-command.ts";
import { output } from "../../test/support/command.ts";

export interface OperatorProcessOptions {
  /** Also the geo tag. */
  readonly name: string;
  /** The DNS server listens there, on port 53. */
  readonly address: string;
  readonly folder: string;
  /** More arguments of `meridian operator`. */
  readonly args: readonly string[];
}

interface Kubeconfig {
  readonly clusters: readonly object[];
  readonly users: readonly object[];
  readonly contexts: readonly object[];
}

const { cluster, gatewayapi, istio, namespace } = operatorPermissions("k8gb");
export const operatorRules: readonly PermissionRule[] = [...cluster, ...gatewayapi, ...istio, ...namespace];

/** A `meridian operator` process that runs as a ServiceAccount, with an API server that outlives it. */
export class OperatorProcess implements AsyncDisposable {
  readonly api: TestCluster;
  readonly options: OperatorProcessOptions;
  #child: ChildServer | undefined;

  private constructor(api: TestCluster, options: OperatorProcessOptions) {
    this.api = api;
    this.options = options;
  }

  /** Starts the API server only. */
  static async create(options: OperatorProcessOptions): Promise<OperatorProcess> {
    const crds = customResourceDefinitions.filter(({ metadata }) => !metadata.name?.endsWith(".absa.oss"));
    const created = new OperatorProcess(await startTestCluster({ crds }), options);
    await created.apply({ apiVersion: "v1", kind: "Namespace", metadata: { name: "k8gb" } });
    await created.grant("meridian", operatorRules);
    await writeFile(created.#kubeconfigFile, JSON.stringify(await created.kubeconfig("meridian")));
    return created;
  }

  /** Another replica of this operator, which reaches the API server at `apiServer`. Dispose of the first, and `kill` this one. */
  async replica(address: string, apiServer: string): Promise<OperatorProcess> {
    const replica = new OperatorProcess(this.api, { ...this.options, address });
    const config = await this.kubeconfig("meridian");
    const text = JSON.stringify(config).replace(/"server":"[^"]+"/, `"server":"${apiServer}"`);
    await writeFile(replica.#kubeconfigFile, text);
    return replica;
  }

  /** Starts the operator, or restarts it. */
  async start({
    clockAheadMs = 0,
    moreArgs = [],
  }: { readonly clockAheadMs?: number; readonly moreArgs?: readonly string[] } = {}): Promise<void> {
    await this.kill();
    const { name, address, args } = this.options;
    const shiftClock = `const { now } = Date; Date.now = () => now() + ${clockAheadMs};`;
    this.#child = await ChildServer.start(
      boundCommand([
        ...[process.execPath, "--import", `data:text/javascript,${encodeURIComponent(shiftClock)}`],
        ...[meridianMain, "operator", "--kubeconfig", this.#kubeconfigFile, "--datapath", "dgram"],
        ...["--cluster-geo-tag", name, "--listen", `${address}:53`, "--dns-addresses", address],
        ...["--metrics-address", `${address}:8080`, ...args, ...moreArgs],
      ]),
      /DNS server listening/,
    );
  }

  /** Kills the operator with SIGKILL. */
  async kill(): Promise<void> {
    await this.#child?.kill();
    this.#child = undefined;
  }

  kubectl(args: readonly string[], stdin?: string): Promise<string> {
    const env = { ...process.env, HOME: this.options.folder };
    return output("kubectl", ["--kubeconfig", this.api.kubeconfig, ...args], { stdin, env });
  }

  async apply(...items: readonly object[]): Promise<void> {
    await this.kubectl(
      ["apply", "--validate=false", "-f", "-"],
      JSON.stringify({ apiVersion: "v1", kind: "List", items }),
    );
  }

  /** Creates a ServiceAccount in the operator's namespace, and sets its cluster-wide rules. */
  async grant(name: string, rules: readonly object[]): Promise<void> {
    const apiGroup = "rbac.authorization.k8s.io";
    const common = { apiVersion: `${apiGroup}/v1`, metadata: { name } };
    await this.apply(
      { apiVersion: "v1", kind: "ServiceAccount", metadata: { name, namespace: "k8gb" } },
      { ...common, kind: "ClusterRole", rules },
      {
        ...common,
        kind: "ClusterRoleBinding",
        roleRef: { apiGroup, kind: "ClusterRole", name },
        subjects: [{ kind: "ServiceAccount", name, namespace: "k8gb" }],
      },
    );
  }

  /** A kubeconfig for a ServiceAccount, whose only context has the cluster's name. */
  async kubeconfig(account: string): Promise<Kubeconfig & { readonly "current-context": string }> {
    const { name } = this.options;
    const { clusters } = parse(await readFile(this.api.kubeconfig, "utf8")) as Kubeconfig;
    const token = (await this.kubectl(["-n", "k8gb", "create", "token", account])).trim();
    return {
      "current-context": name,
      clusters: [{ ...clusters[0], name }],
      users: [{ name, user: { token } }],
      contexts: [{ name, context: { cluster: name, user: name } }],
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill();
    await this.api.stop();
  }

  get #kubeconfigFile(): string {
    return path.join(this.options.folder, `${this.options.name}-${this.options.address}.kubeconfig`);
  }
}
