import { readdir, readFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { consoleBodyBytesMax, pageFolder, startConsoleServer } from "@meridian/console";
import type { Fleet, FleetChange, HostRow } from "@meridian/gslb/diagnosis";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";

export interface GeneratedConsole extends AsyncDisposable {
  readonly url: string;
  readonly rows: readonly HostRow[];
  send(change: FleetChange): void;
}

/**
 * The real console server over a generated fleet, under a secret path as for real clusters. The last cluster is stale and
 * unreachable, the last host is down, and every request for more fails.
 */
export async function generatedConsole(size: {
  readonly clusters: number;
  readonly hosts: number;
}): Promise<GeneratedConsole> {
  const names = Array.from({ length: size.clusters }, (_, index) => `region-${index + 1}`);
  const [lost, healthy] = [names.at(-1)!, names.slice(0, -1)];
  const rows = Array.from({ length: size.hosts }, (_, index): HostRow => ({
    host: `app-${String(index).padStart(5, "0")}.example.com`,
    state: index === size.hosts - 1 ? "down" : "ok",
    strategy: "roundRobin",
    roles: Object.fromEntries(names.map((name) => [name, name === lost ? "unreachable" : "serving"])),
    shares: Object.fromEntries(healthy.map((name) => [name, 1 / healthy.length])),
  }));
  const fleet: Fleet = {
    summary: `${lost} is unreachable.`,
    clusters: names.map((name) => ({
      name,
      contexts: [name],
      state: name === lost ? "stale" : "reachable",
      detail: "full",
      zones: [],
      share: name === lost ? 0 : 1 / healthy.length,
      hosts: { declared: size.hosts, healthy: size.hosts, answered: size.hosts },
    })),
    links: healthy.flatMap((from) =>
      names
        .filter((to) => to !== from)
        .map((to) => {
          const state = to === lost ? "down" : "up";
          return { from, to, state, text: `${from} to ${to}: ${state}` } as const;
        }),
    ),
    unmatchedContexts: [{ name: "staging", state: "failed" }],
    drains: [],
    problems: [
      { severity: "error", reason: "ClusterStale", message: `${lost} is stale`, remedy: "Check it." },
    ],
    hosts: {
      total: size.hosts,
      down: Math.min(1, size.hosts),
      split: 0,
      degraded: 0,
      diverted: 0,
      ok: Math.max(0, size.hosts - 1),
    },
  };

  const page = new Map<string, Uint8Array>();
  for (const file of await readdir(pageFolder, { recursive: true }))
    if (file.includes(".")) page.set(file, await readFile(new URL(file, pageFolder)));
  const fail = (): never => {
    throw Object.assign(new Error("the API server refused the request"), { code: "Forbidden" });
  };
  let send = (_change: FleetChange): void => {};
  const subscribe = (listener: typeof send) => ((send = listener), () => {});
  const view = { fleet: () => fleet, rows: () => rows, subscribe, host: fail, timeline: fail };
  const backend = { view, query: fail, preview: fail, drain: fail, undrain: fail };
  const runtime = nodeRuntime({ dataFolder: tmpdir(), log: silentLogger });
  const isToken = (given: string): boolean => given === "secret";
  const { handler } = startConsoleServer(runtime, { backend, page, lab: fail, isToken });
  const server = await runtime.network.serveHttp({
    address: "127.0.0.1",
    port: 0,
    handler,
    bodyBytesMax: consoleBodyBytesMax,
  });
  return {
    url: `http://127.0.0.1:${server.local.port}/secret/`,
    rows,
    send,
    [Symbol.asyncDispose]: async () => server[Symbol.asyncDispose](),
  };
}
