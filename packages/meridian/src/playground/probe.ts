import { KubeClient } from "@meridian/controller";
import type { DnsClient, Verdict } from "@meridian/dns";
import { NetworkError, type Endpoint, type Runtime } from "@meridian/runtime";

/** Whether a server is ready, and a short description of its response. */
export interface ProbeResult {
  readonly ok: boolean;
  readonly detail: string;
}

const deadlineMs = 2_000;

/** Requests an API server's `/readyz`. */
export async function probeApiServer(client: KubeClient): Promise<ProbeResult> {
  try {
    await client.getRaw("/readyz", { deadlineMs });
    return { ok: true, detail: "ready" };
  } catch (error) {
    return { ok: false, detail: describeProbeError(error) };
  }
}

/** Reads an operator's metrics, and requires that it has transferred the view of each of its peers. */
export async function probePeerViews(
  runtime: Runtime,
  { metrics, peerCount }: { readonly metrics: string; readonly peerCount: number },
): Promise<ProbeResult> {
  const { origin, pathname } = new URL(metrics);
  try {
    await using client = new KubeClient(runtime, { origin });
    const text = String(await client.getRaw(pathname, { deadlineMs }));
    const count = text.match(/^meridian_peer_sync_mode\{.*mode="transfer"\} 1$/gm)?.length ?? 0;
    return { ok: count >= peerCount, detail: `${count} of ${peerCount} peers` };
  } catch (error) {
    return { ok: false, detail: describeProbeError(error) };
  }
}

/** Shortens a network error to its code, because the status table already shows the address. */
function describeProbeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof NetworkError ? `no answer (${error.cause.code})` : error.message;
}

/** Queries a DNS server for a zone's SOA record, and requires an authoritative answer. */
export async function probeDnsServer(
  client: DnsClient,
  query: { readonly server: Endpoint; readonly zone: string },
): Promise<ProbeResult> {
  const verdict = await client.query({ name: query.zone, type: "SOA", servers: [query.server], deadlineMs });
  const ok = verdict.state === "answered" && verdict.outcome === "data" && verdict.authoritative;
  return { ok, detail: ok ? "ready" : describeVerdict(verdict) };
}

/** Queries one server for A or AAAA records. Returns the sorted addresses and the full result. */
export async function queryAddresses(
  client: DnsClient,
  query: {
    readonly server: Endpoint;
    readonly name: string;
    readonly type: "A" | "AAAA";
    readonly deadlineMs?: number;
    /** Sent as EDNS Client Subnet. */
    readonly clientAddress?: string | undefined;
  },
): Promise<{ readonly addresses: readonly string[]; readonly verdict: Verdict }> {
  const { server, name, type, clientAddress } = query;
  const verdict = await client.query({
    name,
    type,
    servers: [server],
    deadlineMs: query.deadlineMs ?? deadlineMs,
    clientAddress,
    followsAliases: false,
  });
  return { addresses: dataOf(verdict, type).toSorted(), verdict };
}

export const noSuchName = "no such name";

export function describeVerdict(verdict: Verdict): string {
  switch (verdict.state) {
    case "answered":
      if (verdict.outcome === "nxdomain") return noSuchName;
      if (verdict.outcome !== "nodata") return verdict.outcome;
      return dataOf(verdict, "CNAME").map((name) => `CNAME ${name}`)[0] ?? "no records";
    case "refused":
      return verdict.rcode;
    case "unreachable":
      return `no answer (${verdict.reason})`;
  }
}

/** The data of the answer's records of one type. */
export function dataOf(verdict: Verdict, type: string): readonly string[] {
  if (verdict.state !== "answered") return [];
  return verdict.records.filter((record) => record.type === type).map(({ data }) => data);
}
