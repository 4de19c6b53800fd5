import type { KubeClient } from "@meridian/controller";
import { DnsClient } from "@meridian/dns";
import { endpointSliceType, ingressType, isNotFound, type EndpointSlice, type Ingress } from "@meridian/kube";
import { ClosingStack, silentLogger, type Endpoint, type Runtime } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { commandSummaries } from "../../cli/command-summaries.ts";
import type { Command } from "../../cli/command.ts";
import type { Terminal } from "../../cli/terminal.ts";
import { MeridianError } from "../../meridian-error.ts";
import type { FleetFile } from "../fleet-file.ts";
import { clusterClient, openFleet } from "../open-fleet.ts";
import { queryAddresses } from "../probe.ts";
import { dataArgument, dataFolder, dataOption } from "./data-option.ts";

const timeoutMs = 60_000;
const pollMs = 2;
const pauseMs = 2_000;
const application = { namespace: "demo", name: "failover" };

export const demoFailoverCommand: Command = {
  ...commandSummaries["demo failover"],
  details: [
    "Marks the endpoints of the example Service demo/failover not ready in the first cluster, and prints the " +
      "milliseconds until each cluster's DNS server answers with the other clusters' addresses. It then restores " +
      "the endpoints and measures the recovery. Requires a running playground with the examples.",
  ],
  examples: [
    { description: "Fail over from eu to the other clusters, and back", command: "meridian demo failover" },
  ],
  exitCodes: {
    0: "Every DNS server followed both changes",
    1: "An answer did not change within 60 s, or the playground or the example is missing",
    130: "Interrupted",
  },
  docs: ["docs/quick-start.md"],
  options: [dataOption],
  async run(invocation, terminal) {
    const folder = dataFolder(invocation);
    const fleet = await openFleet(folder);
    const runtime = nodeRuntime({ dataFolder: folder, log: silentLogger });
    const closing = new ClosingStack();
    try {
      const demo = await prepareDemo(runtime, fleet, closing);
      await runDemo(runtime, terminal, demo);
    } catch (error) {
      if (terminal.stopping.aborted) return 130;
      const host = `${application.name}.${fleet.zone}`;
      const more = `; run "${terminal.self} explain ${host}${dataArgument(folder)}" to see why`;
      if (error instanceof MeridianError && error.code === "TimedOut") {
        throw new MeridianError("TimedOut", error.message + more, { cause: error });
      }
      throw error;
    } finally {
      await closing.close();
    }
    return 0;
  },
};

/** The clients and addresses that the demo needs, looked up once. */
interface Demo {
  readonly host: string;
  readonly primary: { readonly name: string; readonly client: KubeClient; readonly slice: EndpointSlice };
  readonly primaryAddresses: readonly string[];
  readonly secondaryAddresses: readonly string[];
  readonly servers: readonly { readonly name: string; readonly dns: Endpoint }[];
  readonly dnsClient: DnsClient;
}

async function prepareDemo(runtime: Runtime, fleet: FleetFile, closing: ClosingStack): Promise<Demo> {
  const clusters = await Promise.all(
    fleet.clusters.map(async (cluster) => {
      const client = closing.use(await clusterClient(runtime, cluster));
      const ingress = await requireExample(client.get<Ingress>(ingressType, application));
      return {
        ...cluster,
        client,
        addresses: (ingress.status?.loadBalancer?.ingress ?? []).flatMap(({ ip }) => ip ?? []),
      };
    }),
  );
  const [first, ...others] = clusters;
  if (first === undefined) throw new MeridianError("NotRunning", "the playground has no clusters");
  const slice = await requireExample(first.client.get<EndpointSlice>(endpointSliceType, application));
  return {
    host: `${application.name}.${fleet.zone}`,
    primary: { name: first.name, client: first.client, slice },
    primaryAddresses: [...first.addresses].sort(),
    secondaryAddresses: others.flatMap(({ addresses }) => addresses).sort(),
    servers: clusters,
    dnsClient: closing.use(new DnsClient(runtime)),
  };
}

async function runDemo(runtime: Runtime, terminal: Terminal, demo: Demo): Promise<void> {
  const { host, primary } = demo;
  terminal.print(`${host}: ${primary.name} is the primary cluster`);
  await waitForAnswers(runtime, terminal, { demo, expected: demo.primaryAddresses, onAnswer: () => {} });
  for (const { name } of demo.servers)
    terminal.print(`            ${name} answers ${demo.primaryAddresses.join(" ")}`);
  try {
    await setReadiness(runtime, terminal, { demo, ready: false, expected: demo.secondaryAddresses });
    // Peers act on the first NOTIFY immediately, then at most once a second. Pause so the recovery is not throttled.
    await runtime.clock.sleep(pauseMs, terminal.stopping);
  } finally {
    // Restore the endpoints even after Ctrl-C or a failure.
    await setReadiness(runtime, terminal, { demo, ready: true, expected: demo.primaryAddresses });
  }
}

/** Sets the endpoints' readiness and prints when each server's answer changes. The times include the API request. */
async function setReadiness(
  runtime: Runtime,
  terminal: Terminal,
  change: { readonly demo: Demo; readonly ready: boolean; readonly expected: readonly string[] },
): Promise<void> {
  const { demo, ready, expected } = change;
  const endpoints = (demo.primary.slice.endpoints ?? []).map((endpoint) => ({
    ...endpoint,
    conditions: { ...endpoint.conditions, ready },
  }));
  const since = runtime.clock.monotonicMs();
  const line = (text: string): void => {
    terminal.print(`${(runtime.clock.monotonicMs() - since).toFixed(1).padStart(8)} ms ${text}`);
  };
  terminal.print("");
  line(
    `${demo.primary.name}: marking the endpoints of ${application.namespace}/${application.name} ${ready ? "ready" : "not ready"}`,
  );
  await Promise.all([
    demo.primary.client.patch(endpointSliceType, application, { type: "merge", body: { endpoints } }),
    waitForAnswers(runtime, terminal, {
      demo,
      expected,
      onAnswer: (name) =>
        line(`${name} answers ${expected.length === 0 ? "with no addresses" : expected.join(" ")}`),
    }),
  ]);
}

async function waitForAnswers(
  runtime: Runtime,
  terminal: Terminal,
  wait: {
    readonly demo: Demo;
    readonly expected: readonly string[];
    readonly onAnswer: (name: string) => void;
  },
): Promise<void> {
  const { demo, expected, onAnswer } = wait;
  const deadline = runtime.clock.monotonicMs() + timeoutMs;
  await Promise.all(
    demo.servers.map(async ({ name, dns }) => {
      for (;;) {
        const { addresses } = await queryAddresses(demo.dnsClient, {
          server: dns,
          name: demo.host,
          type: "A",
          deadlineMs: 1_000,
        });
        if (addresses.join() === expected.join()) return onAnswer(name);
        if (terminal.stopping.aborted) throw new Error("interrupted");
        if (runtime.clock.monotonicMs() > deadline) {
          throw new MeridianError(
            "TimedOut",
            `timed out after ${timeoutMs / 1000} s: ${name} answers [${addresses.join(" ")}] for ${demo.host}, expected [${expected.join(" ")}]`,
          );
        }
        await runtime.clock.sleep(pollMs);
      }
    }),
  );
}

async function requireExample<T>(answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    if (!isNotFound(error)) throw error;
    throw new MeridianError(
      "NotRunning",
      `example ${application.namespace}/${application.name} not found; restart the playground without --no-examples`,
      { cause: error },
    );
  }
}
