import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { KubeClient } from "@meridian/controller";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { namespaceName, types } from "../../test/simulation/fleet/application.ts";
import { until } from "../../test/support/eventually.ts";
import { startContainer, type Container, type ContainerOptions } from "../../test/support/container.ts";
import { startMeridianApiserver } from "../../test/support/meridian-apiserver.ts";
import { FootprintFleet } from "../footprint/footprint-fleet.ts";
import {
  memoryVolume,
  runImageBench,
  withLimitAndSnapshot,
  type CaseRun,
  type ImageCase,
} from "../footprint/image-bench.ts";
import { ImageCluster, ownTag, peerTag, type ControlPlane } from "../footprint/image-cluster.ts";
import { containerFailure } from "../footprint/measure-start.ts";
import { machineMs } from "../gslb/cluster-protocol.ts";
import { appName, dnsPort, freeNetwork, hostName, targetOf } from "../gslb/fleet-addresses.ts";
import type { BenchRunOptions } from "../report/bench-run-options.ts";
import type { Sample } from "../report/sample.ts";
import type { SingleSection } from "../report/single-section.ts";
import { summary } from "../summary.ts";
import { annotatedGslb, checkedAddress, manyAddresses } from "./annotated-load.ts";
import { excessiveLoads } from "./excessive-loads.ts";
import { fullBudgetLoads } from "./full-budget-loads.ts";
import { FailoverTimer } from "./failover-timer.ts";
import { besideManyNamespaces } from "./many-namespaces.ts";
import { timedAtPeer } from "./peer-failovers.ts";
import {
  gslbsByLabel,
  indexes,
  largeEndpoint,
  largeGslb,
  setReady,
  tenantNamespace,
  withoutKey,
  type TenantLoad,
  type TenantStep,
} from "./tenant-loads.ts";
import { untilAnswered } from "./until-answered.ts";

export interface FairnessSettings {
  /** Numbers of hosts in the large Gslb. */
  readonly sizes: readonly number[];
  readonly endpointNames: number;
  readonly gslbs: number;
  readonly rounds: number;
  /** How long failovers are still timed after a change is served, to cover the writes and digests that follow it. */
  readonly afterMs: number;
}

interface LoadRun extends CaseRun {
  readonly load: TenantLoad;
  readonly limitMiB: number;
  readonly afterMs: number;
}

interface Fleet {
  readonly cluster: ImageCluster;
  readonly peerClient: KubeClient;
  readonly timer: FailoverTimer;
}

const results: SingleSection = {
  name: "fairness",
  anchor: "fairness-between-namespaces",
  frame: {
    title: "Fairness benchmark",
    reading: [
      "- The operator's image runs against `meridian apiserver`, with one peer at a lower CPU priority, the peer key (unless the heading says otherwise), health checks enabled, a snapshot, and a metrics scrape every 5 s. One namespace makes each change, while a small Gslb in another fails and recovers continuously. The cause alternates between its endpoints, the deletion of its Service, and an edit of its Ingress.",
      "- A failover is timed from the API server's response or watch event, whichever is first, until the DNS answer changes, in a thread that has a high CPU priority and makes no other change. `CPU` is the time that the operator's main thread ran meanwhile, which includes other work while the API server's event is late.",
      "- Where a failover is timed at the peer, the peer runs the image too, with its own API server and the normal CPU priority. Two replicas share one address through a load balancer, and `CPU` is that of the first.",
      "- `served` is the time until the last name of the change is answered. For a lost peer, it is the time until the small Gslb is answered without it.",
      "- Cells show the median (min–max) of the rounds, or a single run.",
    ],
  },
  table: {
    title: "Failover of another namespace",
    subject: "change",
    figures: [
      { key: "failovers", title: "failovers", digits: 0, compared: false },
      { key: "medianMs", title: "median, ms", digits: 0, compared: false },
      { key: "p99Ms", title: "p99, ms", digits: 0, compared: false },
      { key: "maxMs", title: "max, ms", digits: 0, compared: false },
      { key: "maxCpuMs", title: "max CPU, ms", digits: 0, compared: false },
      { key: "servedMs", title: "served, ms", digits: 0, compared: false },
    ],
    references: [],
  },
};

/** The chart's memory limit. During a takeover, two Gslbs hold the same hosts; 4,000 hosts still fit. */
const defaultLimit = { MiB: 256, hostsMax: 4_000 };
const tenant = { apiVersion: "v1", kind: "Namespace", metadata: { name: tenantNamespace } };
const scrapeIntervalMs = 5_000;
/** The small Gslb's primary is the peer, so only its local targets follow its health. */
const smallName = `localtargets-${hostName(0)}`;

/** Measures how long large changes in one namespace delay the failover of another. Returns what failed. */
export function runFairnessBench(options: BenchRunOptions<FairnessSettings>): Promise<readonly string[]> {
  const { sizes, endpointNames, gslbs, rounds, afterMs } = options.settings;
  const caseOf = (load: TenantLoad, limitMiB: number): ImageCase => ({
    name: `${load.name}, under ${limitMiB} MiB`,
    async measure(run) {
      const measureLoad = load.isTimedAtPeer === true ? measureAtPeer : measureLocally;
      for (let round = 0; round < rounds; round++) await measureLoad({ ...run, load, limitMiB, afterMs });
    },
  });
  const cases = [
    ...sizes.map((hosts) => caseOf(largeGslb(hosts), hosts > defaultLimit.hostsMax ? 512 : defaultLimit.MiB)),
    ...[
      withoutKey(largeGslb(2 * gslbs)),
      manyAddresses(Math.ceil(gslbs / 4)),
      withoutKey(manyAddresses(Math.ceil(gslbs / 4))),
      annotatedGslb(2 * gslbs),
      largeEndpoint(endpointNames),
      gslbsByLabel(gslbs),
      ...excessiveLoads(gslbs),
      ...fullBudgetLoads(gslbs),
      besideManyNamespaces(gslbs),
      timedAtPeer(gslbs, 1),
      timedAtPeer(gslbs, 2),
      withoutKey(timedAtPeer(gslbs, 1)),
    ].map((load) => caseOf(load, defaultLimit.MiB)),
  ];
  return runImageBench(options, {
    results,
    limits: "memory limits as in the headings",
    cases,
    needsRealControlPlane: false,
  });
}

/** Times the failover in the cluster where it happens. */
async function measureLocally(run: LoadRun): Promise<void> {
  await using plane = await startControlPlane();
  await using fleet = new FootprintFleet(plane, 1);
  const options = await prepare(fleet, run.load);
  fleet.peer.lowerPriority();
  const runtime = nodeRuntime({ dataFolder: plane.folder, log: silentLogger });
  await using peerClient = new KubeClient(runtime, fleet.peerConnection);
  await peerClient.create(types.namespace, tenant);
  await using volume = await memoryVolume();
  await using operator = await startOperator(run, options, volume);
  const timed = { address: fleet.address, name: smallName };
  await using timer = new FailoverTimer({
    folder: plane.folder,
    kubeconfig: plane.kubeconfig(),
    timed,
    pid: operator.pid,
  });
  const peerLoss: TenantStep = {
    name: "a peer is lost",
    apply: async () => fleet.peer.halt(),
    answer: { name: hostName(0), target: targetOf(ownTag) },
  };
  const { steps, followsPeers } = run.load;
  try {
    await untilAnswered(fleet, { name: hostName(0), target: targetOf(peerTag) }, 100);
    await measureSteps(
      run,
      { cluster: fleet, peerClient, timer },
      followsPeers ? [...steps, peerLoss] : steps,
    );
  } catch (error) {
    throw await containerFailure(operator, error);
  }
}

/** The peer's speed counts here, so it runs the image too, and does not share a thread with its API server. */
async function measureAtPeer(run: LoadRun): Promise<void> {
  const { replicas = 1, steps } = run.load;
  const network = freeNetwork();
  await using plane = await startControlPlane();
  await using peerPlane = await startControlPlane();
  await using cluster = new ImageCluster(plane, { tag: ownTag, network, gslbs: 1 });
  await using peer = new ImageCluster(peerPlane, { tag: peerTag, network, gslbs: 1 });
  await using peerVolume = await memoryVolume();
  await using _peerOperator = await startOperator(run, await prepare(peer, run.load), peerVolume);
  const { address } = cluster;
  const options = await prepare(cluster, run.load);
  const ports = indexes(replicas).map((index) => dnsPort + 1 + index);
  const replica = (index: number): ContainerOptions => ({
    ...options,
    args: [
      ...(options.args ?? []).filter((arg) => !arg.startsWith("--listen=")),
      `--listen=${address}:${ports[index]}`,
      `--metrics-address=${address}:${8080 + index}`,
    ],
    env: { ...options.env, MERIDIAN_LEADER_ELECTION: "true", POD_NAME: `replica-${index}` },
  });
  await using volume = await memoryVolume();
  await using operator = await startOperator(run, replicas === 1 ? options : replica(0), volume);
  await using secondVolume = replicas === 2 ? await memoryVolume() : undefined;
  await using _second = secondVolume && (await startOperator(run, replica(1), secondVolume));
  await using timer = new FailoverTimer({
    folder: plane.folder,
    kubeconfig: plane.kubeconfig(),
    timed: { address: peer.address, name: hostName(0) },
    pid: operator.pid,
    loadBalancer: replicas === 1 ? undefined : { address, ports },
  });
  try {
    await untilAnswered(cluster, { name: hostName(0), target: targetOf(peerTag) }, 100);
    // With the primary down, the peer's answer follows the health in this cluster.
    await setReady(peer.client, { namespace: namespaceName, name: appName(0) }, false);
    await untilAnswered(peer, { name: hostName(0), target: targetOf(ownTag) }, 100);
    for (const index of indexes(replicas))
      await until(
        `replica ${index} is ready`,
        async () => (await fetch(`http://${address}:${8080 + index}/readyz`)).ok,
      );
    await measureSteps(run, { cluster, peerClient: peer.client, timer }, steps);
  } catch (error) {
    throw await containerFailure(operator, error);
  }
}

async function startControlPlane(): Promise<ControlPlane & AsyncDisposable> {
  const server = await startMeridianApiserver();
  const kubeconfig = readFileSync(server.kubeconfigFile, "utf8");
  return { ...server, kubeconfig: () => kubeconfig, kubeconfigFile: async () => server.kubeconfigFile };
}

async function prepare(cluster: ImageCluster, load: TenantLoad): Promise<ContainerOptions> {
  const { args = [], ...options } = await cluster.prepare();
  if (load.isPolled !== true) await cluster.shareKey();
  await cluster.client.create(types.namespace, tenant);
  return { ...options, args: [...args, "--rate-limit=off", `--health-check-networks=${checkedAddress}/32`] };
}

function startOperator(
  { image, limitMiB }: LoadRun,
  options: ContainerOptions,
  volume: { readonly folder: string },
): Promise<Container> {
  return startContainer(image, withLimitAndSnapshot(options, limitMiB, volume.folder));
}

async function measureSteps(
  { record, afterMs }: LoadRun,
  fleet: Fleet,
  steps: readonly TenantStep[],
): Promise<void> {
  await fleet.timer.warmUp();
  for (const step of steps) record(step.name, await measureStep(fleet, step, afterMs));
}

async function measureStep(
  { cluster, peerClient, timer }: Fleet,
  step: TenantStep,
  afterMs: number,
): Promise<Sample["values"]> {
  const stop = new AbortController();
  const serve = async (): Promise<number> => {
    await step.apply(step.isAtPeer ? peerClient : cluster.client);
    const startMs = machineMs();
    await untilAnswered(cluster, step.answer, 20);
    const servedMs = machineMs() - startMs;
    await sleep(afterMs);
    return servedMs;
  };
  const [servedMs, failovers] = await Promise.all([
    serve().finally(() => stop.abort()),
    timer.run(stop.signal),
    keepScraping(cluster, stop.signal),
  ]);
  const { n, p50, p99, max } = summary(failovers.map(({ ms }) => ms));
  const maxCpuMs = summary(failovers.map(({ cpuMs }) => cpuMs)).max;
  return {
    failovers: n,
    medianMs: p50,
    p99Ms: p99,
    maxMs: max,
    maxCpuMs,
    servedMs: Math.round(servedMs),
  };
}

async function keepScraping(cluster: ImageCluster, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await cluster.scrape();
    await sleep(scrapeIntervalMs, undefined, { signal }).catch(() => {});
  }
}
