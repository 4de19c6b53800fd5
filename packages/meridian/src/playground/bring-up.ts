import { DnsClient } from "@meridian/dns";
import { isSameTag } from "@meridian/gslb/decide";
import type { Runtime } from "@meridian/runtime";
import type { Terminal } from "../cli/terminal.ts";
import { drainsInForce } from "../drain/drain-store.ts";
import { readPlaygroundDrains } from "../drain/open-drain-fleet.ts";
import { MeridianError } from "../meridian-error.ts";
import { createMissing } from "./create-missing.ts";
import type { ExampleObjects } from "./example-objects.ts";
import type { FleetFileCluster } from "./fleet-file.ts";
import { playgroundZone } from "./fleet-layout.ts";
import type { Fleet } from "./fleet.ts";
import { clusterClient } from "./open-fleet.ts";
import { queryAddresses, probeApiServer, probeDnsServer, probePeerViews, type ProbeResult } from "./probe.ts";

const readyTimeoutMs = 20_000;
/** With other settings than the defaults, such as no heartbeats, peers may be found only at the next poll. */
const customPeersTimeoutMs = 3_000;
const pollMs = 50;
/** The example host whose answer lists every cluster. */
const checkedHost = `roundrobin.${playgroundZone.name}`;

export interface BringUp {
  readonly fleet: Fleet;
  readonly terminal: Terminal;
  readonly examples: ExampleObjects | undefined;
  /** Called once every server responds. The wait for the example's answer follows, and is long if the user has edited it. */
  readonly onServing: () => void;
}

/** Starts the processes, applies the examples and waits until all servers are ready. @throws MeridianError */
export async function bringUp(runtime: Runtime, up: BringUp): Promise<void> {
  await up.fleet.start();
  if (up.examples !== undefined) {
    await waitForPeers(runtime, up.fleet);
    await applyExamples(runtime, up, up.examples);
  }
  await waitForAnswers(runtime, up);
}

/** Otherwise the examples' history would begin with failovers, recorded by the clusters that started first. */
async function waitForPeers(runtime: Runtime, fleet: Fleet): Promise<void> {
  const { clusters } = fleet.describe();
  const checks = clusters.map(({ name, metrics }) => ({
    name: `peers of ${name}`,
    probe: () => probePeerViews(runtime, { metrics, peerCount: clusters.length - 1 }),
  }));
  const timeoutMs = fleet.hasDefaultSettings ? readyTimeoutMs : customPeersTimeoutMs;
  // A timeout is no error: the examples work without their peers too.
  await Promise.all(checks.map((check) => waitFor(runtime, check, timeoutMs)));
}

async function applyExamples(runtime: Runtime, up: BringUp, examples: ExampleObjects): Promise<void> {
  const { stopping: signal } = up.terminal;
  const created = await Promise.all(
    up.fleet.describe().clusters.map(async (cluster) => {
      await using client = await clusterClient(runtime, cluster);
      const outcomes = await createMissing(client, examples.byCluster.get(cluster.name) ?? [], { signal });
      return outcomes.filter((outcome) => outcome === "created").length;
    }),
  );
  const sum = created.reduce((total, count) => total + count, 0);
  up.terminal.print(sum === 0 ? "  examples already applied" : `  examples applied: ${sum} objects created`);
}

/** Waits until every API server and DNS server responds and, with the examples, every cluster sees all its peers. */
async function waitForAnswers(runtime: Runtime, up: BringUp): Promise<void> {
  await using dnsClient = new DnsClient(runtime);
  const { clusters, parent, zone } = up.fleet.describe();
  const parentZone = playgroundZone.parent;
  const checks: readonly Check[] = [
    ...clusters.flatMap((cluster) => [
      { name: `API server of ${cluster.name}`, probe: () => checkApiServer(runtime, cluster) },
      {
        name: `DNS server of ${cluster.name}`,
        probe: () => probeDnsServer(dnsClient, { server: cluster.dns, zone }),
      },
    ]),
    {
      name: "parent DNS server",
      probe: () => probeDnsServer(dnsClient, { server: parent.dns, zone: parentZone }),
    },
  ];
  const failures = (await Promise.all(checks.map((check) => waitFor(runtime, check)))).filter(
    (detail) => detail !== undefined,
  );
  if (failures[0] !== undefined)
    throw new MeridianError("TimedOut", `${failures[0]}; see <name>/log in the data folder`);
  up.onServing();

  if (up.examples !== undefined) {
    // Only a warning, because the user may have edited the examples since the first start.
    const expected = await expectedAddresses(runtime, up.examples, up.fleet);
    const checksOfHost = hostChecks(dnsClient, expected, up.fleet);
    for (const detail of await Promise.all(checksOfHost.map((check) => waitFor(runtime, check)))) {
      if (detail !== undefined) up.terminal.printError(`  ${detail}`);
    }
  }
  up.terminal.print("  all servers ready");
}

interface Check {
  readonly name: string;
  readonly probe: () => Promise<ProbeResult>;
}

/** The addresses of `checkedHost`, without those of clusters that are still drained from an earlier run. */
async function expectedAddresses(
  runtime: Runtime,
  examples: ExampleObjects,
  fleet: Fleet,
): Promise<readonly string[]> {
  const file = fleet.describe();
  const stores = await readPlaygroundDrains(runtime, file);
  const drains = drainsInForce(stores, runtime.clock.now()).filter(
    ({ spec }) => spec.hosts?.includes(checkedHost) ?? true,
  );
  return file.clusters
    .filter(({ geoTag }) => !drains.some(({ spec }) => isSameTag(spec.cluster, geoTag)))
    .flatMap(({ name }) => ingressAddresses(examples.byCluster.get(name) ?? [], checkedHost));
}

function hostChecks(dnsClient: DnsClient, expected: readonly string[], fleet: Fleet): readonly Check[] {
  return fleet.clusters.map(({ name, dns }) => ({
    name: `${checkedHost} at ${name}`,
    probe: async () => {
      const { addresses } = await queryAddresses(dnsClient, { server: dns, name: checkedHost, type: "A" });
      const ok = expected.every((address) => addresses.includes(address));
      return { ok, detail: `answered with [${addresses.join(" ")}], expected [${expected.join(" ")}]` };
    },
  }));
}

async function checkApiServer(runtime: Runtime, cluster: FleetFileCluster): Promise<ProbeResult> {
  await using client = await clusterClient(runtime, cluster);
  return await probeApiServer(client);
}

/** Polls a check until it passes. Returns an error message if it times out. */
async function waitFor(
  runtime: Runtime,
  check: Check,
  timeoutMs = readyTimeoutMs,
): Promise<string | undefined> {
  const deadline = runtime.clock.monotonicMs() + timeoutMs;
  for (;;) {
    const { ok, detail } = await check.probe();
    if (ok) return undefined;
    if (runtime.clock.monotonicMs() > deadline)
      return `${check.name}: not ready after ${timeoutMs / 1000} s: ${detail}`;
    await runtime.clock.sleep(pollMs);
  }
}

/** The load balancer addresses of the Ingresses for `host`. */
function ingressAddresses(
  manifests: readonly { readonly spec?: unknown; readonly status?: unknown }[],
  host: string,
): string[] {
  return manifests.flatMap((manifest) => {
    const spec = manifest.spec as { readonly rules?: readonly { readonly host?: string }[] } | undefined;
    const status = manifest.status as
      { readonly loadBalancer?: { readonly ingress?: readonly { ip: string }[] } } | undefined;
    if (spec?.rules?.some((rule) => rule.host === host) !== true) return [];
    return (status?.loadBalancer?.ingress ?? []).map(({ ip }) => ip);
  });
}
