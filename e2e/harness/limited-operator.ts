import assert from "node:assert/strict";
import { chmod } from "node:fs/promises";
import { output } from "../../test/support/command.ts";
import { startContainer, type Container, type ContainerOptions } from "../../test/support/container.ts";
import { dig } from "../../test/support/dig.ts";
import { eventually } from "../../test/support/eventually.ts";
import { freePorts } from "../../test/support/free-port.ts";
import type { Image } from "../../test/support/image.ts";
import { startMeridianApiserver } from "../../test/support/meridian-apiserver.ts";
import { meridianMain } from "../../test/support/child-server.ts";

/** An API server with the CRDs and the operator's namespace, `e2e`. */
export interface LimitsCluster extends AsyncDisposable {
  /** `args` is split at spaces. */
  kubectl(args: string, stdin?: string): Promise<string>;
  /** Starts the operator of the cluster `eu` for the zone `cloud.example.com`. The default limit is the chart's 256 MiB. */
  startOperator(options?: OperatorOptions): Promise<LimitedOperator>;
}

export type OperatorOptions = Pick<ContainerOptions, "args" | "env" | "memoryLimitBytes">;

export interface LimitedOperator extends AsyncDisposable {
  readonly container: Container;
  /** The DNS port on the loopback address. */
  readonly port: number;
  /** Waits for this answer, and fails with the log if the operator has exited. */
  untilAnswered(name: string, addresses: readonly string[]): Promise<void>;
  metrics(): Promise<string>;
}

const loopback = "127.0.0.1";

export async function startLimitsCluster(image: Image): Promise<LimitsCluster> {
  const apiServer = await startMeridianApiserver();
  const { kubeconfigFile, folder } = apiServer;
  const kubectl = (args: string, stdin = ""): Promise<string> =>
    output("kubectl", [`--kubeconfig=${kubeconfigFile}`, `--cache-dir=${folder}`, ...args.split(" ")], {
      stdin,
    });
  try {
    await chmod(kubeconfigFile, 0o644);
    await kubectl("create --validate=false -f -", await output(process.execPath, [meridianMain, "crds"]));
    await kubectl("create namespace e2e");
    await eventually("the CRDs are served", () => kubectl("get gslbs.k8gb.io,dnsendpoints"));
  } catch (error) {
    await apiServer[Symbol.asyncDispose]();
    throw error;
  }
  return {
    kubectl,
    startOperator: (options = {}) => startOperator(image, kubeconfigFile, options),
    [Symbol.asyncDispose]: () => apiServer[Symbol.asyncDispose](),
  };
}

async function startOperator(
  image: Image,
  kubeconfig: string,
  options: OperatorOptions,
): Promise<LimitedOperator> {
  const [port = 0, metricsPort = 0] = await freePorts(2);
  const container = await startContainer(image, {
    memoryLimitBytes: options.memoryLimitBytes ?? 256 * 2 ** 20,
    args: ["operator", "--kubeconfig=/kubeconfig", `--listen=${loopback}:${port}`, ...(options.args ?? [])],
    mounts: [{ source: kubeconfig, destination: "/kubeconfig" }],
    env: {
      CLUSTER_GEO_TAG: "eu",
      DNS_ZONES: "example.com:cloud.example.com:30",
      EDGE_DNS_SERVERS: `${loopback}:9`,
      MERIDIAN_DNS_ADDRESSES: loopback,
      METRICS_ADDRESS: `${loopback}:${metricsPort}`,
      POD_NAMESPACE: "e2e",
      ...options.env,
    },
  });
  return {
    container,
    port,
    async untilAnswered(name, addresses) {
      const check = async (): Promise<void> => {
        assert.ok(container.running, container.log());
        assert.deepEqual((await dig({ server: loopback, port, name })).addresses, addresses, container.log());
      };
      await eventually(`${name} is answered`, check, { withinMs: 60_000 });
    },
    async metrics() {
      assert.ok(container.running, container.log());
      return (await fetch(`http://${loopback}:${metricsPort}/metrics`)).text();
    },
    [Symbol.asyncDispose]: () => container[Symbol.asyncDispose](),
  };
}
