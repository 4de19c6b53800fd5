import assert from "node:assert/strict";
import { mkdtemp, readFile, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { clientFromKubeconfig } from "@meridian/controller";
import { podType } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { chartFolder } from "../../harness/chart.ts";
import { output } from "../../../test/support/command.ts";
import { eventually } from "../../../test/support/eventually.ts";
import { LoggedProcess } from "../../../test/support/logged-process.ts";
import { startRealControlPlane } from "../../../test/support/real-control-plane.ts";
import { createImageStore } from "./image-store.ts";
import { LoadBalancer } from "./load-balancer.ts";
import { blockPort, clusterNetwork, createNetwork, ip, type ClusterNetwork } from "./network.ts";
import { startNode } from "./node.ts";
import { podState, type PodState } from "./pods.ts";
import { Watched } from "./watched.ts";

/** A real control plane and three real nodes, behind a load balancer. */
export interface Cluster {
  /** The load balancer's address for DNS. */
  readonly address: string;
  readonly network: ClusterNetwork;
  readonly loadBalancer: LoadBalancer;
  /** The running Pods in the namespace k8gb, including terminating ones. */
  readonly pods: readonly PodState[];
  /** The last state of every Pod that ever existed, in any namespace. */
  readonly podHistory: readonly PodState[];
  /** Runs a shell script with the administrator's kubeconfig, in a scratch folder that links to `deploy`. */
  sh(script: string, stdin?: string): Promise<string>;
  /** Waits until the namespace k8gb has exactly this many Pods, all ready, and the load balancer uses the right nodes. */
  settle(pods: number): Promise<void>;
  /** Kills kube-apiserver, stops the controller manager and the scheduler, runs `during`, and starts them again. */
  withoutApiServer(during: () => Promise<void>): Promise<void>;
  /** Cuts a node and its Pods from the API server, and from nothing else, until the result is disposed. */
  cutFromApiServer(node: string): Promise<AsyncDisposable>;
  /** Disconnects a node from the network until the result is disposed. To everyone else, that is a power failure. */
  disconnect(node: string): Promise<AsyncDisposable>;
  /** Keeps new Pods off a node until the result is disposed. */
  cordon(node: string): Promise<AsyncDisposable>;
  /** The requests of all ServiceAccounts, from the audit log, as `code verb path`. */
  auditedRequests(): Promise<readonly string[]>;
  /** The Pods, recent warnings, and the end of each container's log in the namespace k8gb. */
  logs(): Promise<string>;
}

/** Two clusters. kube-proxy uses nftables in the first and iptables in the second. */
export type Clusters = readonly [Cluster, Cluster] & AsyncDisposable;

const auditPolicy = `
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules: [{ level: Metadata, userGroups: ["system:serviceaccounts"] }]
`;

/** Call it once, inside the sandbox. @param commits earlier commits, whose images become `localhost/meridian:<commit>` */
export async function startClusters(commits: readonly string[] = []): Promise<Clusters> {
  const parts: AsyncDisposable[] = [];
  const own: Own = (part) => (parts.unshift(part), part);
  const dispose = async (): Promise<void> => {
    for (const part of parts) await part[Symbol.asyncDispose]();
  };
  const imageStore = createImageStore(commits);
  const starting = [startCluster(1, imageStore, own), startCluster(2, imageStore, own)] as const;
  await Promise.allSettled([imageStore, ...starting]);
  try {
    return Object.assign(await Promise.all(starting), { [Symbol.asyncDispose]: dispose });
  } catch (error) {
    await dispose();
    throw error;
  }
}

/** Registers a part for disposal. */
type Own = <Part extends AsyncDisposable>(part: Part) => Part;

async function startCluster(index: number, imageStore: Promise<string>, own: Own): Promise<Cluster> {
  const network = clusterNetwork(index);
  await createNetwork(network);
  const folder = await mkdtemp(path.join(tmpdir(), "cluster-"));
  await writeFile(`${folder}/audit.yaml`, auditPolicy);
  await symlink(path.dirname(chartFolder), `${folder}/deploy`);
  const plane = own(
    await startRealControlPlane({
      addressForPods: network.gateway,
      apiserverArgs: [
        "--enable-admission-plugins=OwnerReferencesPermissionEnforcement",
        "--endpoint-reconciler-type=lease",
        "--kubelet-preferred-address-types=InternalIP",
        `--audit-policy-file=${folder}/audit.yaml`,
        `--audit-log-path=${folder}/audit.log`,
      ],
    }),
  );
  const { port } = new URL(plane.url);
  const kubeconfig = await plane.kubeconfigFile("admin", { url: `https://${network.gateway}:${port}` });
  const env = { PATH: process.env["PATH"], HOME: folder, KUBECONFIG: kubeconfig };
  const sh: Cluster["sh"] = (script, stdin = "") =>
    output("bash", ["-euo", "pipefail", "-c", script], { env, stdin, cwd: folder, timeoutMs: 180_000 });

  const flags = [`--kubeconfig=${kubeconfig}`, "--leader-elect=false", "--secure-port=0"];
  const manager = [
    ...["kube-controller-manager", ...flags, `--flex-volume-plugin-dir=${folder}/volume-plugins`],
    // With the default of 50 s, it would depend on watch backoffs whether an API server outage marks every Pod unready.
    "--node-monitor-grace-period=10m",
  ];
  const startControllers = (): LoggedProcess[] => [
    own(LoggedProcess.start(manager, `${folder}/kube-controller-manager.log`)),
    own(LoggedProcess.start(["kube-scheduler", ...flags], `${folder}/kube-scheduler.log`)),
  ];
  let controllers = startControllers();
  const shared = {
    network,
    kubeconfig,
    imageStore: await imageStore,
    proxyMode: index === 1 ? "nftables" : "iptables",
  } as const;
  const nodes: LoggedProcess[] = [];
  for (const node of network.nodes)
    nodes.push(own(await startNode({ ...shared, node, folder: `${folder}/${node.name}` })));
  await eventually(
    "every node is ready and untainted",
    async () => {
      const states = await sh(
        `kubectl get nodes -o jsonpath='{range .items[*]}{.status.conditions[?(@.type=="Ready")].status}{.spec.taints} {end}'
         kubectl get serviceaccount default >/dev/null`,
      );
      assert.equal(states, "True ".repeat(nodes.length));
    },
    { withinMs: 120_000, everyMs: 1_000 },
  ).catch(async (error: unknown) => {
    for (const node of nodes) console.error(await node.logTail());
    throw error;
  });

  const client = own(
    clientFromKubeconfig(nodeRuntime({ dataFolder: folder, log: silentLogger }), plane.kubeconfig()),
  );
  const watched = own(new Watched(client, podType));
  const loadBalancer = own(new LoadBalancer(client, network));
  const pods = () => watched.current.map(podState).filter(({ namespace }) => namespace === "k8gb");

  return {
    address: network.loadBalancers.k8gb,
    network,
    loadBalancer,
    sh,
    get pods() {
      return pods().filter(({ isRunning }) => isRunning);
    },
    get podHistory() {
      return watched.history.map(podState);
    },
    settle: (count) =>
      eventually(
        "the Pods settle",
        () => {
          assert.deepEqual(
            pods().map(({ isReady }) => isReady),
            Array.from({ length: count }, () => true),
          );
          assert.ok(loadBalancer.hasConverged(network.loadBalancers.k8gb), "the load balancer has converged");
        },
        { withinMs: 90_000 },
      ),
    async withoutApiServer(during) {
      await plane.stop("killed");
      // If they kept running, their watches would resume at different times, and the EndpointSlice controller could then
      // back off for minutes.
      for (const controller of controllers) await controller[Symbol.asyncDispose]();
      try {
        await during();
      } finally {
        // Until it is ready, kube-apiserver has not loaded the roles and answers 403. A real cluster routes nothing to it then.
        await using _ = await blockPort(
          port,
          network.nodes.map(({ address }) => address),
        );
        await plane.start();
        controllers = startControllers();
      }
    },
    cutFromApiServer: (node) => blockPort(port, [network.nodes.find(({ name }) => name === node)!.address]),
    async disconnect(node) {
      await ip([`link set ${node} nomaster`]);
      return { [Symbol.asyncDispose]: () => ip([`link set ${node} master ${network.bridge}`]) };
    },
    async cordon(node) {
      await sh(`kubectl cordon ${node}`);
      return {
        [Symbol.asyncDispose]: async () => {
          await sh(`kubectl uncordon ${node}`);
        },
      };
    },
    async auditedRequests() {
      const lines = (await readFile(`${folder}/audit.log`, "utf8")).split("\n").slice(0, -1);
      return lines
        .map(
          (line) =>
            JSON.parse(line) as { verb: string; requestURI: string; responseStatus?: { code: number } },
        )
        .map(({ verb, requestURI, responseStatus }) => `${responseStatus?.code} ${verb} ${requestURI}`);
    },
    logs: () =>
      sh(`set +e
          kubectl get pods -A -o wide
          kubectl get events -A --field-selector type=Warning | tail
          tail -n 15 node*/log/pods/{k8gb,ingress}_*/*/*.log | cut -c -400
          true`),
  };
}
