import { ClosingStack, forEachParallel } from "@meridian/runtime";
import { benchNamespace, objectName } from "../controller/bench-object.ts";
import { peakMebibytes } from "../dns/process-stats.ts";
import type { Figure } from "../report/sample.ts";
import { ApiConnection } from "./api-connection.ts";
import type { RunningServer } from "./servers.ts";
import type { Workload } from "./workloads.ts";

/** Counts rather than durations, so that every server ends up with the same data and their memory is comparable. */
export interface Load {
  /** The number of objects in a list. A multiple of 10. */
  readonly objects: number;
  readonly lists: number;
  readonly watchers: number;
  /** The number of updates that each watcher receives. */
  readonly watchedUpdates: number;
}

const inFlight = 64;
const watchersPerConnection = 10;
const watchedWriters = 8;

const figure = (key: string, title: string, digits = 0): Figure => ({ key, title, digits, compared: true });

export const serverFigures: readonly Figure[] = [
  figure("startMs", "ready, ms"),
  figure("serialCreates", "creates/s, 1 in flight"),
  figure("creates", "creates/s"),
  figure("updates", "updates/s"),
  figure("serialGets", "gets/s, 1 in flight"),
  figure("gets", "gets/s"),
  figure("lists", "lists/s", 1),
  figure("deliveries", "watch events/s"),
  figure("peakMiB", "peak RSS, MiB"),
];

/** Runs each load in turn on an empty server. Returns the values of `serverFigures`. */
export async function measureServer(
  server: RunningServer,
  workload: Workload,
  load: Load,
): Promise<Record<string, number>> {
  using api = new ApiConnection(server);
  const { path, object } = workload;
  const create = (index: number): Promise<unknown> =>
    api.request("POST", path, JSON.stringify(object(index, 0)));
  const get = (index: number): Promise<unknown> => api.request("GET", `${path}/${objectName(index)}`);
  const update = (index: number, generation = 1): Promise<unknown> =>
    api.request("PUT", `${path}/${objectName(index)}`, JSON.stringify(object(index, generation)));
  const { objects } = load;
  const tenth = objects / 10;

  await api.request("POST", "/api/v1/namespaces", JSON.stringify({ metadata: { name: benchNamespace } }));
  // Unmeasured requests first: V8 compiles hot code, and kube-apiserver grows its heap and buffers.
  await rate(2 * tenth, inFlight, async (index) => {
    await create(index);
    await get(index);
    await update(index, -1);
  });
  const values = {
    startMs: server.startMs,
    serialCreates: await rate(tenth, 1, (index) => create(2 * tenth + index)),
    creates: await rate(7 * tenth, inFlight, (index) => create(3 * tenth + index)),
    updates: await rate(5 * tenth, inFlight, update),
    serialGets: await rate(5 * tenth, 1, get),
    gets: await rate(2 * objects, inFlight, (index) => get(index % objects)),
    lists: await rate(load.lists, 1, () => api.request("GET", path)),
  };

  const list = JSON.parse(Buffer.concat(await api.request("GET", path)).toString()) as {
    readonly metadata: { readonly resourceVersion: string };
    readonly items: readonly unknown[];
  };
  if (list.items.length < objects) throw new Error(`listed ${list.items.length} of ${objects} objects`);
  const deliveries = await watchRate(server, load, {
    path: `${path}?watch=true&resourceVersion=${list.metadata.resourceVersion}`,
    write: (index) => update(index, 2),
  });
  return { ...values, deliveries, peakMiB: await peakMebibytes(server.pids) };
}

/** Returns the requests per second. */
async function rate(
  count: number,
  concurrency: number,
  send: (index: number) => Promise<unknown>,
): Promise<number> {
  const startedMs = performance.now();
  await forEachParallel(Array(count).keys(), concurrency, async (index) => {
    await send(index);
  });
  return count / ((performance.now() - startedMs) / 1_000);
}

/** Returns the events delivered per second, from the first write until every watcher has every event. */
async function watchRate(
  server: RunningServer,
  { watchers, watchedUpdates }: Load,
  { path, write }: { readonly path: string; readonly write: (index: number) => Promise<unknown> },
): Promise<number> {
  await using closing = new ClosingStack();
  const watches: { readonly received: Promise<void> }[] = [];
  while (watches.length < watchers) {
    const api = new ApiConnection(server);
    closing.defer(async () => api[Symbol.dispose]());
    const opening = Array.from({ length: watchersPerConnection }, () => api.watch(path, watchedUpdates));
    watches.push(...(await Promise.all(opening)));
  }
  const startedMs = performance.now();
  await rate(watchedUpdates, watchedWriters, write);
  await Promise.all(watches.map(({ received }) => received));
  return (watches.length * watchedUpdates) / ((performance.now() - startedMs) / 1_000);
}
