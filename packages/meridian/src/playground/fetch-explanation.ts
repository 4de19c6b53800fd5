import type { Explanation } from "@meridian/gslb";
import { messageOf, type Runtime } from "@meridian/runtime";
import type { FleetFileCluster } from "./fleet-file.ts";
import { operatorClient } from "./open-fleet.ts";

const deadlineMs = 3_000;

/** Queries a playground operator directly, which adds what API objects do not hold: times, serials and ACME challenges. */
export async function fetchExplanation(
  runtime: Runtime,
  cluster: FleetFileCluster,
  host: string,
): Promise<{ readonly explanation: Explanation } | { readonly unreachable: string }> {
  const timedOut = new AbortController();
  const cancel = runtime.clock.after(deadlineMs, () =>
    timedOut.abort(new Error(`timed out after ${deadlineMs} ms`)),
  );
  try {
    const { http, token } = await operatorClient(runtime, cluster);
    await using client = http;
    const response = await client.request({
      method: "GET",
      target: `/explain?host=${encodeURIComponent(host)}`,
      headers: { authorization: `Bearer ${token}` },
      signal: timedOut.signal,
    });
    const text = await bodyText(response.body);
    if (response.status !== 200)
      return { unreachable: `${cluster.operator} returned HTTP ${response.status}: ${text.trim()}` };
    return { explanation: JSON.parse(text) as Explanation };
  } catch (error) {
    return { unreachable: messageOf(error) };
  } finally {
    cancel();
  }
}

async function bodyText(body: AsyncIterable<Uint8Array>): Promise<string> {
  const decoder = new TextDecoder();
  let text = "";
  for await (const chunk of body) text += decoder.decode(chunk, { stream: true });
  return text + decoder.decode();
}
