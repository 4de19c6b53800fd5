import { EventEmitter, once } from "node:events";
import { readFileSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { parentPort, workerData } from "node:worker_threads";
import { connectionFromKubeconfig, KubeClient } from "@meridian/controller";
import { objectKey, type ResourceType } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { ingress, namespaceName, service, types } from "../../test/simulation/fleet/application.ts";
import { ownTag } from "../footprint/image-cluster.ts";
import { machineMs } from "../gslb/cluster-protocol.ts";
import { appName, hostName, targetOf } from "../gslb/fleet-addresses.ts";
import type { Failover, FailoverTimerOptions } from "./failover-timer.ts";
import { startLoadBalancer } from "./load-balancer.ts";
import { setReady } from "./tenant-loads.ts";
import { untilAnswered } from "./until-answered.ts";

const { folder, kubeconfig, timed, pid, loadBalancer } = workerData as FailoverTimerOptions;
const runtime = nodeRuntime({ dataFolder: folder, log: silentLogger });
const client = new KubeClient(runtime, connectionFromKubeconfig(runtime, kubeconfig));
const small = { namespace: namespaceName, name: appName(0) };

/** Each takes another informer, so that a backlog in any of them is measured. */
const causes: readonly ((isReady: boolean) => Promise<unknown>)[] = [
  (isReady) => setReady(client, small, isReady),
  (isReady) =>
    isReady ? client.create(types.service, service(small.name)) : client.delete(types.service, small),
  (isReady) => {
    const { spec } = ingress(isReady ? small.name : "missing", hostName(0));
    return client.patch(types.ingress, small, { type: "merge", body: { spec } });
  },
];

const arrivals = new EventEmitter<{ event: [] }>();
let isStopped = false;

// On Linux this affects only the calling thread. It needs root, as the containers do.
setPriority(constants.priority.PRIORITY_HIGH);
if (loadBalancer !== undefined) await startLoadBalancer(loadBalancer.address, loadBalancer.ports);
for (const type of [types.slice, types.service, types.ingress]) await watchSmallObject(type);
parentPort!.on("message", (command: "start" | "stop") => {
  isStopped = command === "stop";
  if (!isStopped) void timeFailovers().then((failovers) => parentPort!.postMessage(failovers));
});

async function timeFailovers(): Promise<readonly Failover[]> {
  const failovers: Failover[] = [];
  for (let round = 0; !isStopped; round++)
    for (const isReady of [false, true]) {
      const arrival = once(arrivals, "event", { signal: AbortSignal.timeout(120_000) });
      const write = causes[round % causes.length]!(isReady);
      await Promise.race([write, arrival]);
      const [startMs, startCpuMs] = [machineMs(), mainThreadCpuMs()];
      await untilAnswered(timed, { name: timed.name, target: isReady ? targetOf(ownTag) : undefined }, 2);
      const [endMs, cpuMs] = [machineMs(), mainThreadCpuMs() - startCpuMs];
      await Promise.all([write, arrival]);
      failovers.push({ ms: endMs - startMs, cpuMs });
      await sleep(10);
    }
  return failovers;
}

/** Watches all namespaces as the operator does, but decodes nothing. An event can arrive before the response to its write. */
async function watchSmallObject(type: ResourceType): Promise<void> {
  const { resourceVersion } = await client.listRaw(type, {}, () => {});
  const watch = await client.watchRaw(type, { resourceVersion, secondConnection: type === types.slice });
  void watch.read((event) => {
    if ("reading" in event && event.reading.key === objectKey(small)) arrivals.emit("event");
  });
}

function mainThreadCpuMs(): number {
  return Number.parseInt(readFileSync(`/proc/${pid}/schedstat`, "utf8")) / 1e6;
}
