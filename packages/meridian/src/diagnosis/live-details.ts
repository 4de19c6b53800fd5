import { readFile } from "node:fs/promises";
import { json, text } from "node:stream/consumers";
import { connectionFromKubeconfig } from "@meridian/controller";
import type { Explanation } from "@meridian/gslb";
import type { PublishedExplanation } from "@meridian/gslb/diagnosis";
import { decodeText, messageOf, type Runtime } from "@meridian/runtime";
import type { FleetFileCluster } from "../playground/fleet-file.ts";

/** How long `explain` waits for a playground operator. */
const playgroundTimeoutMs = 3_000;

/** Requests a playground operator's `/explain`. Returns an error message on failure. */
export async function liveDetails(
  runtime: Runtime,
  { kubeconfig, operator }: FleetFileCluster,
  host: string,
): Promise<Explanation | string> {
  const timedOut = new AbortController();
  const cancel = runtime.clock.after(playgroundTimeoutMs, () =>
    timedOut.abort(new Error(`timed out after ${playgroundTimeoutMs} ms`)),
  );
  try {
    const { tls, token = "" } = connectionFromKubeconfig(runtime, decodeText(await readFile(kubeconfig)));
    const settings = tls !== undefined && "current" in tls ? await tls.current() : tls;
    await using client = runtime.network.httpClient({ origin: operator, tls: settings });
    const { status, body } = await client.request({
      method: "GET",
      target: `/explain?host=${encodeURIComponent(host)}`,
      headers: { authorization: `Bearer ${token}` },
      signal: timedOut.signal,
    });
    if (status !== 200) return `${operator} returned HTTP ${status}: ${(await text(body)).trim()}`;
    return (await json(body)) as Explanation;
  } catch (error) {
    return messageOf(error);
  } finally {
    cancel();
  }
}

/** Adds what API objects do not hold: the served records, the peers' times, serials and heartbeats, required endpoints and ACME challenges. */
export function withLiveDetails(published: PublishedExplanation, live: Explanation): PublishedExplanation {
  const { host, wildcard, dns, decision, peers, health, challenges } = live;
  return {
    ...(decision && { decision }),
    ...published,
    host,
    dns,
    ...(wildcard !== undefined && { wildcard }),
    ...(published.health && health && { health: { ...published.health, services: health.services } }),
    peers,
    ...(challenges && { challenges }),
  };
}
