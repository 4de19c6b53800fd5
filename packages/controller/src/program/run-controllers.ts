import { setMaxListeners } from "node:events";
import { serveMetrics } from "@meridian/runtime";
import type { Endpoint, HttpServer, MetricsText, Runtime } from "@meridian/runtime";
import type { Controller } from "../controller/controller.ts";
import type { SourceInformer } from "../controller/source.ts";
import { deadlineSignal } from "../deadline-signal.ts";
import type { EventRecorder } from "../events/event-recorder.ts";
import type { InformerFactory } from "../informer/informer-factory.ts";
import type { LeaderElector } from "../leader/leader-elector.ts";
import { freshness, liveness, type StalenessOptions } from "./health.ts";

/** The components that `runControllers` runs. Only `controllers` is required. */
export interface ControllerProgram {
  readonly controllers: readonly Controller[];
  /** An informer factory to run with the controllers. */
  readonly factory?: Pick<InformerFactory, "run" | "informers">;
  /** Informers to run in addition to those of the controllers' sources. None of them may be run elsewhere. */
  readonly informers?: readonly SourceInformer[];
  readonly events?: Pick<EventRecorder, "run">;
  /** If set, the controllers run only on the leader. Informers run on every replica. */
  readonly election?: Pick<LeaderElector, "name" | "run" | "status">;
  /** Where `/healthz`, `/readyz` and `/metrics` are served. */
  readonly health?: HealthOptions;
}

/** Options for the health and metrics server. */
export interface HealthOptions extends StalenessOptions {
  readonly listen: Endpoint;
  /** The prom-client `Registry` to serve at `/metrics`. Default: none. */
  readonly registry?: MetricsText;
  /** An additional readiness check. */
  readonly ready?: () => boolean | string;
}

/**
 * Runs controllers until the signal aborts, like controller-runtime's `Manager`. It starts the health server and the
 * informers, waits for leadership, and starts the controllers. On shutdown it stops the controllers, releases the
 * Lease, flushes Events, and stops the informers and the health server. Resolves when everything has stopped.
 *
 * If any component fails, all are stopped, because a partial failure is harder to notice than a crash.
 *
 * @throws the first failure, such as ControllerError `DeadlineExceeded` (cache sync or shutdown timeout) or
 * `LeadershipLost`, or NetworkError if the health port cannot be bound
 */
export async function runControllers(
  runtime: Pick<Runtime, "clock" | "network">,
  program: ControllerProgram,
  signal: AbortSignal,
): Promise<void> {
  const { controllers, factory, events, election } = program;
  const sources = controllers.flatMap((controller) => controller.sources);
  const own = new Set([...(program.informers ?? []), ...sources.map(({ informer }) => informer)]);
  for (const informer of factory?.informers ?? []) own.delete(informer);
  const informerRunners = [...own, ...(factory === undefined ? [] : [factory])];
  using stopping = deadlineSignal(runtime.clock, { signal });
  setMaxListeners(0, stopping.signal); // One listener per component is expected, so disable the leak warning.
  const failures: unknown[] = [];
  const fail = (error: unknown): void => {
    failures.push(error);
    stopping.abort(error);
  };

  const informers = (): readonly SourceInformer[] => [...own, ...(factory?.informers ?? [])];
  const listener = await listen(runtime, program, informers);
  const runningInformers = start(
    informerRunners.map((each) => (ending) => each.run(ending)),
    fail,
  );
  const runningRecorder = start(events === undefined ? [] : [(ending) => events.run(ending)], fail);
  const work = (ending: AbortSignal): Promise<void> => {
    setMaxListeners(0, ending);
    return allEnded(
      controllers.map((controller) => controller.run(ending)),
      fail,
    );
  };
  try {
    if (election === undefined) await work(stopping.signal);
    else await election.run(stopping.signal, (term) => work(term.signal));
  } catch (error) {
    fail(error);
  } finally {
    await runningRecorder.stop();
    await runningInformers.stop();
    await listener?.[Symbol.asyncDispose]();
  }
  if (failures.length > 0) throw failures[0];
}

async function listen(
  runtime: Pick<Runtime, "network">,
  { controllers, election, health }: ControllerProgram,
  informers: () => readonly SourceInformer[],
): Promise<HttpServer | undefined> {
  if (health === undefined) return undefined;
  return serveMetrics(runtime, {
    listen: health.listen,
    registry: health.registry ?? { metrics: () => Promise.resolve(""), contentType: "text/plain" },
    alive: () => liveness(controllers, election),
    ready: () => {
      const fresh = freshness(informers(), health);
      return fresh === true ? (health.ready?.() ?? true) : fresh;
    },
  });
}

function start(
  parts: readonly ((signal: AbortSignal) => Promise<void>)[],
  fail: (error: unknown) => void,
): { stop(): Promise<void> } {
  const ending = new AbortController();
  setMaxListeners(0, ending.signal);
  const ended = allEnded(
    parts.map((part) => part(ending.signal)),
    fail,
  );
  return {
    stop() {
      ending.abort(new Error("shutting down"));
      return ended;
    },
  };
}

/** Waits for all promises to settle, passing each rejection to `fail`. */
async function allEnded(running: readonly Promise<void>[], fail: (error: unknown) => void): Promise<void> {
  await Promise.all(running.map((each) => each.catch(fail)));
}
