import { isIP } from "node:net";
import type { ActionResult, ConsoleBackend, ConsoleFaults, DrainScope } from "@meridian/console";
import type { DnsClient } from "@meridian/dns";
import type { FleetReader } from "@meridian/gslb";
import { canonicalName, hostNameProblem } from "@meridian/gslb/decide";
import type { Clock } from "@meridian/runtime";
import { OptionReader } from "../cli/option-values.ts";
import { capturingTerminal } from "../cli/output-option.ts";
import type { OpenedClusters } from "../clusters/open-clusters.ts";
import { dnsServerOf, queryCluster } from "../clusters/query-cluster.ts";
import { drain, undrain, type DrainSession } from "../drain/drain-actions.ts";
import { expiryOf, readDuration, readHosts, readScope } from "../drain/drain-options.ts";
import { checkedPreview } from "../drain/dry-run.ts";
import { actOnDrains } from "../drain/open-drain-fleet.ts";
import { checkedFailback, failback } from "../failback/failback-actions.ts";

export interface BackendParts {
  readonly clock: Clock;
  readonly opened: OpenedClusters;
  readonly view: FleetReader;
  readonly dnsClient: DnsClient;
  readonly faults?: ConsoleFaults | undefined;
}

/** Runs the console's requests with the checks and the actions of the command line. */
export function fleetBackend({ clock, opened, view, dnsClient, faults }: BackendParts): ConsoleBackend {
  const captureOutput = (action: (session: DrainSession) => Promise<boolean>): Promise<ActionResult> =>
    actOnDrains(clock, opened, async (fleet) => {
      const { terminal, output } = capturingTerminal();
      return { done: await action({ fleet, terminal, now: clock.now() }), ...output };
    });
  return {
    view,
    faults,
    async query({ host: given, type, subnet }) {
      const reader = new OptionReader();
      const host = canonicalName(given.trim());
      const problem = hostNameProblem(host);
      if (problem !== undefined) reader.problem(`host ${host}: must be a host name (${problem})`);
      const query = { host, type, clientAddress: readSubnet(subnet, reader) };
      reader.finish();
      return await Promise.all(
        view.fleet().clusters.map(async (cluster) => ({
          cluster: cluster.name,
          ...(await queryCluster(dnsClient, dnsServerOf(cluster, host, opened.playground), query)),
        })),
      );
    },
    preview: (change) =>
      checkedPreview(view, { action: change.action, ...parseDrainRequest(change).scope }, clock.now()),
    async drain(request) {
      const { scope, durationMs } = parseDrainRequest(request);
      return await captureOutput(async (session) => {
        await drain({ ...scope, until: expiryOf(durationMs, session.now), reason: request.reason }, session);
        return true;
      });
    },
    async undrain(request) {
      const { scope } = parseDrainRequest(request);
      return await captureOutput(async (session) => (await undrain(scope, session)).done);
    },
    failback: {
      preview: ({ host }) => checkedFailback(view, parseHost(host)),
      async request({ host, reason }) {
        const hosts = parseHost(host);
        return await captureOutput(async (session) => {
          await failback({ hosts, reason }, view, session);
          return true;
        });
      },
    },
  };
}

/** Reads a request as the arguments of `meridian drain`. @throws MeridianError `Usage` */
function parseDrainRequest({
  cluster,
  hosts,
  duration,
}: DrainScope & { readonly duration?: string | undefined }): {
  readonly scope: DrainScope;
  readonly durationMs: number | undefined;
} {
  const text = new Map<string, readonly string[]>();
  if (hosts !== undefined) text.set("host", hosts);
  if (duration !== undefined) text.set("for", [duration]);
  const invocation = { positionals: [cluster], text, switches: new Set<string>() };
  const reader = new OptionReader();
  const read = { scope: readScope(invocation, reader), durationMs: readDuration(invocation, reader) };
  reader.finish();
  return read;
}

/** @throws MeridianError `Usage` */
function parseHost(host: string): readonly string[] {
  const reader = new OptionReader();
  const hosts = readHosts([host.trim()], "host", reader);
  reader.finish();
  return hosts;
}

function readSubnet(subnet: string | undefined, reader: OptionReader): string | undefined {
  if (subnet === undefined || subnet.trim() === "") return undefined;
  const [, address = "", length = "0"] = /^([^/%]*)(?:\/(\d{1,3}))?$/.exec(subnet.trim()) ?? [];
  const version = isIP(address);
  if (version === 0 || Number(length) > (version === 4 ? 32 : 128))
    reader.problem(`subnet ${subnet}: must be an IP address or a CIDR, for example 192.0.2.0/24`);
  return subnet.trim();
}
