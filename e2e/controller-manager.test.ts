import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import path from "node:path";
import { after, before, describe, it } from "node:test";
import { clientFromKubeconfig, type KubeClient } from "@meridian/controller";
import { type KubeObject, podType } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { installed, output } from "../test/support/command.ts";
import { eventually } from "../test/support/eventually.ts";
import { LoggedProcess } from "../test/support/logged-process.ts";
import { type MeridianApiserver, startMeridianApiserver } from "../test/support/meridian-apiserver.ts";

// The real kube-controller-manager, with its default controllers and their own ServiceAccounts, against our API server.
// There is no scheduler and no kubelet, so the test writes the status of Pods itself.

const available = process.env["CI"] === "true" || (await installed("kube-controller-manager"));

describe(
  "kube-controller-manager",
  { skip: !available && "kube-controller-manager is not installed" },
  () => {
    let server: MeridianApiserver;
    let manager: LoggedProcess;
    let client: KubeClient;
    const logFile = (): string => path.join(server.folder, "kube-controller-manager.log");
    const kubectl = (args: string, stdin = ""): Promise<string> =>
      output(
        "kubectl",
        [`--kubeconfig=${server.kubeconfigFile}`, `--cache-dir=${server.folder}/cache`, ...args.split(" ")],
        { stdin },
      );
    const create = (object: object): Promise<string> => kubectl("create -f -", JSON.stringify(object));

    /** Waits until the app has exactly this many Pods, and returns their names. */
    const podsOf = (app: string, count: number): Promise<string[]> =>
      eventually(
        `${app} has ${count} Pods`,
        async () => {
          const { items } = await client.list(podType, { namespace: "default", labelSelector: `app=${app}` });
          assert.equal(items.length, count);
          return items.map(({ metadata }) => metadata.name ?? "");
        },
        { withinMs: 60_000 },
      );

    const setStatus = (pod: string, status: object): Promise<string> =>
      kubectl(`patch pod ${pod} --subresource=status --patch=${JSON.stringify({ status })}`);
    const running = { phase: "Running", conditions: [{ type: "Ready", status: "True" }] };

    before(async () => {
      server = await startMeridianApiserver();
      const runtime = nodeRuntime({ dataFolder: server.folder, log: silentLogger });
      client = clientFromKubeconfig(runtime, await readFile(server.kubeconfigFile, "utf8"));
      const flags = [
        "--secure-port=0",
        "--use-service-account-credentials",
        "--kube-api-qps=200",
        `--flex-volume-plugin-dir=${server.folder}/plugins`,
      ];
      manager = LoggedProcess.start(
        ["kube-controller-manager", `--kubeconfig=${server.kubeconfigFile}`, ...flags],
        logFile(),
      );
    });
    after(async () => {
      await manager?.[Symbol.asyncDispose]();
      await client?.[Symbol.asyncDispose]();
      await server?.[Symbol.asyncDispose]();
    });

    it("a Deployment gets its Pods, scales, and becomes available", async () => {
      await create(workload("Deployment", "web"));
      await podsOf("web", 1);
      await kubectl("scale deployment web --replicas=2");
      for (const pod of await podsOf("web", 2)) await setStatus(pod, running);
      await kubectl("rollout status deployment web --timeout=30s");
    });

    it("a PodDisruptionBudget allows one eviction and refuses the next", async () => {
      await kubectl("create pdb web --selector=app=web --min-available=1");
      await kubectl("wait pdb web --for=condition=DisruptionAllowed");
      const [first = "", second = ""] = await podsOf("web", 2);
      const evict = (name: string): Promise<string> =>
        kubectl(
          `create --raw=/api/v1/namespaces/default/pods/${name}/eviction -f -`,
          JSON.stringify({ apiVersion: "policy/v1", kind: "Eviction", metadata: { name } }),
        );
      await evict(first);
      await assert.rejects(evict(second), /would violate the pod's disruption budget/);
    });

    it("a StatefulSet gets its Pods in order, and their claims", async () => {
      const claim = {
        metadata: { name: "data" },
        spec: { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } },
      };
      await create(workload("StatefulSet", "db", { replicas: 2, volumeClaimTemplates: [claim] }));
      assert.deepEqual(await podsOf("db", 1), ["db-0"]);
      await setStatus("db-0", running);
      assert.deepEqual(await podsOf("db", 2), ["db-0", "db-1"]);
      await kubectl("get pvc data-db-0 data-db-1");
    });

    it("a Job gets its Pod, and completes when the Pod succeeds", async () => {
      await create({
        apiVersion: "batch/v1",
        kind: "Job",
        metadata: { name: "report" },
        spec: { template: template("report", "Never") },
      });
      const [pod = ""] = await podsOf("report", 1);
      await setStatus(pod, { phase: "Succeeded" });
      await kubectl("wait job report --for=condition=Complete");
    });

    it("a DaemonSet gets a Pod for a ready node", async () => {
      await create({
        apiVersion: "v1",
        kind: "Node",
        metadata: { name: "node-1" },
        status: { conditions: running.conditions },
      });
      await create(workload("DaemonSet", "agent"));
      await podsOf("agent", 1);
    });

    it("deleting the workloads deletes their Pods", async () => {
      await kubectl("delete deployment/web statefulset/db job/report daemonset/agent");
      for (const app of ["web", "db", "report", "agent"]) await podsOf(app, 0);
    });

    it("it keeps running, and logs no panic and no refused request", async () => {
      assert.ok(manager.running, await manager.logTail());
      const refused =
        /panic|is forbidden|is invalid|unauthorized|could not find the requested resource|failed to (?:list|watch)/i;
      const lines = (await readFile(logFile(), "utf8")).split("\n");
      assert.deepEqual(
        lines.filter((line) => refused.test(line)),
        [],
      );
    });
  },
);

function template(app: string, restartPolicy = "Always"): object {
  return {
    metadata: { labels: { app } },
    spec: { restartPolicy, containers: [{ name: app, image: "nginx" }] },
  };
}

function workload(kind: string, app: string, spec: object = {}): KubeObject & { readonly spec: object } {
  return {
    apiVersion: "apps/v1",
    kind,
    metadata: { name: app },
    spec: { selector: { matchLabels: { app } }, template: template(app), ...spec },
  };
}
