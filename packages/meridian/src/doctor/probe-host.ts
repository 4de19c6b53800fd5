import type { Verdict } from "@meridian/dns";
import { localTargetsName, publishedName } from "@meridian/gslb/decide";
import { hostReportLabel, metadataName, reportLabel } from "@meridian/gslb/internal/commands";
import type { Clock } from "@meridian/runtime";
import { dataOf } from "../playground/probe.ts";
import { answersDiffer, splitServers } from "./host-answers.ts";
import type { HostProbe, HostResponses, Sample } from "./host-answers.ts";
import type { ServingServer } from "./name-server.ts";
import { queryServer, type DnsOptions } from "./query-server.ts";

export interface HostProbeOptions extends DnsOptions {
  readonly clock: Pick<Clock, "sleep" | "monotonicMs">;
  /** How long answers may differ before that is reported. */
  readonly waitMs: number;
  /** Clients with source ports of their own, which a load balancer may send to other replicas. */
  readonly otherClients?: readonly DnsOptions["dnsClient"][];
}

/** Sent as the client subnet, so that GeoIP sees one client whatever NAT is in front of each cluster. */
const clientAddress = "192.0.2.1";
const resampleMs = 200;

/** Queries every server for a host, and again while their answers differ, since a change may be propagating. */
export async function probeHost(
  options: HostProbeOptions,
  {
    host,
    zone,
    servers,
  }: { readonly host: string; readonly zone: string; readonly servers: readonly ServingServer[] },
): Promise<HostProbe> {
  const { clock, waitMs, signal, otherClients = [] } = options;
  const query = (
    server: ServingServer,
    question: { name: string; type: string },
    dnsClient = options.dnsClient,
  ): Promise<Verdict> =>
    queryServer({ ...options, dnsClient }, server.endpoint, {
      ...question,
      clientAddress,
      followsAliases: false,
      transport: server.transport,
    });
  const sample = async (
    server: ServingServer,
    name: string,
    dnsClient = options.dnsClient,
  ): Promise<Sample> => {
    const [A, AAAA] = await Promise.all([
      query(server, { name, type: "A" }, dnsClient),
      query(server, { name, type: "AAAA" }, dnsClient),
    ]);
    return { A, AAAA };
  };
  const sampleHost = async (
    server: ServingServer,
  ): Promise<Pick<HostResponses, "answer" | "otherAnswers">> => {
    const [answer, ...otherAnswers] = await Promise.all([
      sample(server, host),
      ...otherClients.map((client) => sample(server, host, client)),
    ]);
    return { answer, otherAnswers };
  };
  // k8gb serves neither the apex nor wildcards.
  const eligible = servers.filter(({ isK8gb }) => !isK8gb || (host !== zone && !host.startsWith("*.")));
  let responses = await Promise.all(
    eligible.map(async (server): Promise<HostResponses> => {
      const [answers, localTargets, declaration] = await Promise.all([
        sampleHost(server),
        sample(server, localTargetsName(host, zone)),
        server.isK8gb ? undefined : query(server, { name: publishedName(host, zone), type: "TXT" }),
      ]);
      return { server, ...answers, earlier: [], localTargets, declaration };
    }),
  );
  const deadline = clock.monotonicMs() + waitMs;
  const differ = (): boolean => answersDiffer(responses) || splitServers(responses).length > 0;
  if (differ()) {
    const names = [reportLabel, hostReportLabel(host)].map((label) => metadataName(label, zone));
    responses = await Promise.all(
      responses.map(async (each) => {
        const reports = await Promise.all(names.map((name) => query(each.server, { name, type: "TXT" })));
        return {
          ...each,
          isMoving: reports
            .flatMap((report) => dataOf(report, "TXT"))
            .some((text) => text.includes('"share=')),
        };
      }),
    );
  }
  while (differ() && clock.monotonicMs() < deadline) {
    await clock.sleep(resampleMs, signal);
    responses = await Promise.all(
      responses.map(async (each) => ({
        ...each,
        ...(await sampleHost(each.server)),
        earlier: [...each.earlier, each.answer],
      })),
    );
  }
  return { host, responses, waitMs };
}
