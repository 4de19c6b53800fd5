import type { Verdict } from "@meridian/dns";
import { localTargetsName, publishedName } from "@meridian/gslb/decide";
import type { Clock } from "@meridian/runtime";
import { answersDiffer } from "./host-answers.ts";
import type { HostProbe, HostResponses, Sample } from "./host-answers.ts";
import type { ServingServer } from "./name-server.ts";
import { queryServer, type DnsOptions } from "./query-server.ts";

export interface HostProbeOptions extends DnsOptions {
  readonly clock: Pick<Clock, "sleep" | "monotonicMs">;
  /** How long answers may differ before that is reported. */
  readonly waitMs: number;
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
  const { clock, waitMs, signal } = options;
  const query = (server: ServingServer, name: string, type: string): Promise<Verdict> =>
    queryServer(options, server.endpoint, { name, type, clientAddress, transport: server.transport });
  const sample = async (server: ServingServer, name: string): Promise<Sample> => {
    const [A, AAAA] = await Promise.all([query(server, name, "A"), query(server, name, "AAAA")]);
    return { A, AAAA };
  };
  // k8gb serves neither the apex nor wildcards.
  const eligible = servers.filter(({ isK8gb }) => !isK8gb || (host !== zone && !host.startsWith("*.")));
  let responses = await Promise.all(
    eligible.map(async (server): Promise<HostResponses> => {
      const [answer, localTargets, declaration] = await Promise.all([
        sample(server, host),
        sample(server, localTargetsName(host, zone)),
        server.isK8gb ? undefined : query(server, publishedName(host, zone), "TXT"),
      ]);
      return { server, answer, earlier: [], localTargets, declaration };
    }),
  );
  const deadline = clock.monotonicMs() + waitMs;
  while (answersDiffer(responses) && clock.monotonicMs() < deadline) {
    await clock.sleep(resampleMs, signal);
    responses = await Promise.all(
      responses.map(async (each) => ({
        ...each,
        answer: await sample(each.server, host),
        earlier: [...each.earlier, each.answer],
      })),
    );
  }
  return { host, responses, waitMs };
}
