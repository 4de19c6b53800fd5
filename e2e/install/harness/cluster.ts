import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { clientFromKubeconfig, isApiError, type KubeClient } from "@meridian/controller";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { chartFolder } from "../../harness/chart.ts";
import { output } from "../../harness/command.ts";
import { eventually } from "../../harness/eventually.ts";
import { buildImage } from "../../harness/image.ts";
import { LoggedProcess } from "../../harness/logged-process.ts";
import { startRealControlPlane } from "../../harness/real-control-plane.ts";
import { Kubelet, nodeName } from "./kubelet.ts";
import { LoadBalancer } from "./load-balancer.ts";
import { nodeAddress } from "./network.ts";

/** Real etcd, kube-apiserver and kube-controller-manager, with Pods under runc behind nginx. */
export interface Cluster extends AsyncDisposable {
  /** The load balancer's address. */
  readonly address: string;
  readonly client: KubeClient;
  readonly kubelet: Kubelet;
  readonly loadBalancer: LoadBalancer;
  /** Runs a shell script with the administrator's kubeconfig, in a scratch folder that links to `deploy`. */
  sh(script: string, stdin?: string): Promise<string>;
  /** Waits until exactly this many Pods run, and this many of them receive queries. */
  settle(pods: number, backends?: number): Promise<void>;
  /** Kills kube-apiserver, runs `during`, and starts it again. */
  restartApiServer(during: () => Promise<void>): Promise<void>;
  /** The requests of all ServiceAccounts, from the audit log, as `code verb path`. */
  auditedRequests(): Promise<readonly string[]>;
  /** The end of each container's log. */
  logs(): string;
}

const controllers =
  "deployment,replicaset,endpointslice,serviceaccount,root-ca-cert-publisher,garbagecollector,disruption";
const auditPolicy = `
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules: [{ level: Metadata, userGroups: ["system:serviceaccounts"] }]
`;

export async function startCluster(address: string): Promise<Cluster> {
  const folder = await mkdtemp(path.join(tmpdir(), "meridian-install-"));
  await writeFile(`${folder}/audit.yaml`, auditPolicy);
  const plane = await startRealControlPlane({
    addressForPods: nodeAddress,
    apiserverArgs: [
      "--enable-admission-plugins=OwnerReferencesPermissionEnforcement",
      `--audit-policy-file=${folder}/audit.yaml`,
      `--audit-log-path=${folder}/audit.log`,
    ],
  });
  const kubeconfig = await plane.kubeconfigFile("admin");
  const manager = LoggedProcess.start(
    [
      "kube-controller-manager",
      `--kubeconfig=${kubeconfig}`,
      `--controllers=${controllers}`,
      "--leader-elect=false",
      "--secure-port=0",
    ],
    `${folder}/kube-controller-manager.log`,
  );
  const env = { PATH: process.env["PATH"], HOME: folder, KUBECONFIG: kubeconfig };
  const sh: Cluster["sh"] = (script, stdin = "") =>
    output("bash", ["-euo", "pipefail", "-c", script], { env, stdin, cwd: folder, timeoutMs: 180_000 });
  await symlink(path.dirname(chartFolder), `${folder}/deploy`);
  await sh(
    "kubectl create -f -",
    JSON.stringify({ apiVersion: "v1", kind: "Node", metadata: { name: nodeName } }),
  );

  const client = clientFromKubeconfig(
    nodeRuntime({ dataFolder: folder, log: silentLogger }),
    plane.kubeconfig(),
  );
  const kubelet = new Kubelet({ client, folder, image: await buildImage() });
  const loadBalancer = new LoadBalancer({ client, folder, address });
  const closed = new AbortController();
  const syncing = (async () => {
    while (!closed.signal.aborted) {
      try {
        await kubelet.sync();
        await loadBalancer.sync();
      } catch (error) {
        if (!isApiError(error)) throw error;
      }
      await sleep(250);
    }
  })();

  return {
    address,
    client,
    kubelet,
    loadBalancer,
    sh,
    settle: (pods, backends = pods) =>
      eventually(
        "the Pods settle",
        () => assert.deepEqual([kubelet.running.length, loadBalancer.backends.length], [pods, backends]),
        { withinMs: 90_000 },
      ),
    async restartApiServer(during) {
      await plane.stop("killed");
      await during();
      // Until it is ready, kube-apiserver has not loaded the roles and answers 403. A real cluster routes nothing to it then.
      const rule = `iifname pods tcp dport ${new URL(plane.url).port} drop`;
      await sh(
        "nft -f -",
        `table inet unready {\nchain input {\ntype filter hook input priority 0\n${rule}\n}\n}\n`,
      );
      await plane.start();
      await sh("nft delete table inet unready");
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
      kubelet.pods
        .flatMap(({ pod, containers }) =>
          containers.map((each) => `--- ${address} ${pod.metadata.name}\n${each.log().slice(-2_000)}`),
        )
        .join("\n"),
    async [Symbol.asyncDispose]() {
      closed.abort();
      await syncing;
      for (const part of [kubelet, loadBalancer, client, manager, plane]) await part[Symbol.asyncDispose]();
      await rm(folder, { recursive: true, force: true });
    },
  };
}
