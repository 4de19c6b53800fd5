import { join } from "node:path";
import {
  ControllerError,
  EventRecorder,
  InformerFactory,
  clientFromEnvironment,
  runControllers,
  waitFor,
} from "@meridian/controller";
import type { Controller, KubeClient } from "@meridian/controller";
import { jsonText, type KubeObject, type ObjectLike, type ResourceType } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { consoleLogger, nodeLocalSystem, nodeRuntime } from "@meridian/runtime/node";
import { closeOnFailure } from "../close-on-failure.ts";
import { distinctCrds, readCrds, type CrdSource } from "../crds/read-crds.ts";
import { installCrds } from "./install-crds.ts";
import { startTestServer } from "./test-server.ts";

/** Options for `startTestCluster`. */
export interface TestClusterOptions {
  /** The CRDs to install. Relative paths start at the working directory. */
  readonly crds?: CrdSource | readonly CrdSource[] | undefined;
  /** Prints the logs of the API server and the controllers to standard error. Default false. */
  readonly verbose?: boolean | undefined;
}

/** What `TestCluster.run` provides to build controllers from. */
export interface ControllerDependencies {
  readonly client: KubeClient;
  readonly informers: InformerFactory;
  readonly events: EventRecorder;
}

/** Something that runs until it is stopped or disposed of. */
export interface Stoppable extends AsyncDisposable {
  /** Resolves when it has stopped, and rejects if a controller could not run. May be called more than once. */
  readonly stop: () => Promise<void>;
}

/** Options for `TestCluster.waitFor`. */
export interface TestWaitOptions<T> {
  readonly name: string;
  /** Default `default`, for a namespaced kind. */
  readonly namespace?: string | undefined;
  /** The condition. It is called only while the object exists. Default: the object exists. */
  readonly until?: (object: T) => boolean;
  /** Timeout in milliseconds. Default 10,000. */
  readonly deadlineMs?: number;
}

/** A running API server for one test. Stopping it also stops its controllers and removes its files. */
export interface TestCluster extends Stoppable {
  /** An administrator's client. */
  readonly client: KubeClient;
  /** The path of an administrator's kubeconfig file. */
  readonly kubeconfig: string;
  /** A runtime with the real clock and network. */
  readonly runtime: Runtime;
  /** Runs controllers with new informers and an event recorder, until they or the cluster are stopped. */
  readonly run: (
    build: (runtime: Runtime, dependencies: ControllerDependencies) => Controller | readonly Controller[],
  ) => Stoppable;
  /**
   * Waits until an object exists and meets a condition, and returns it.
   *
   * @throws ControllerError `DeadlineExceeded` with the object's last state and the controllers' last warnings
   */
  readonly waitFor: <T extends ObjectLike = KubeObject>(
    type: ResourceType<T>,
    options: TestWaitOptions<NoInfer<T>>,
  ) => Promise<T>;
}

const warningsShown = 3;

/**
 * Starts an empty, in-memory API server on a free loopback port, and resolves when it serves the given CRDs. Any number
 * can run at once. An idle cluster does not keep the process alive.
 *
 * ```ts
 * await using cluster = await startTestCluster({ crds: ["crd.yaml"] });
 * cluster.run(websiteController);
 * await cluster.client.create(websiteType, website);
 * const deployment = await cluster.waitFor(deploymentType, { name: "shop" });
 * ```
 *
 * @throws MeridianError `BadFile` with the file and field of an invalid CRD; `StartFailed`
 */
export async function startTestCluster(options: TestClusterOptions = {}): Promise<TestCluster> {
  const { verbose = false } = options;
  const crds = distinctCrds(await readCrds([options.crds ?? []].flat()));
  return closeOnFailure(async (closing) => {
    const folder = await startTestServer(verbose, closing);
    const kubeconfig = join(folder, "kubeconfig");
    const warnings: string[] = [];
    const write = (line: string): void => {
      if (verbose) process.stderr.write(line);
      else if (warnings.push(line.trimEnd()) > warningsShown) warnings.shift();
    };
    const log = consoleLogger({ level: verbose ? "info" : "warn", write });
    const runtime = nodeRuntime({ dataFolder: folder, log });
    // An empty environment, so that a proxy setting cannot redirect the client.
    const system = nodeLocalSystem({});
    const client = closing.use(await clientFromEnvironment(runtime, { system, kubeconfig }));
    await installCrds(runtime, client, crds);
    return {
      client,
      kubeconfig,
      runtime,
      run: (build) => closing.use(startControllers(runtime, client, build)),
      waitFor: (type, wanted) => waitForObject({ runtime, client, warnings }, type, wanted),
      ...stoppable(() => closing.close()),
    };
  });
}

function startControllers(
  runtime: Runtime,
  client: KubeClient,
  build: Parameters<TestCluster["run"]>[0],
): Stoppable {
  const informers = new InformerFactory(runtime, { client });
  const events = new EventRecorder(runtime, { client, component: "test" });
  const controllers = [build(runtime, { client, informers, events })].flat();
  const stopping = new AbortController();
  const running = runControllers(runtime, { controllers, factory: informers, events }, stopping.signal);
  running.catch((error: unknown) => runtime.log.error("the controllers stopped", { error }));
  return stoppable(() => {
    stopping.abort();
    return running;
  });
}

function stoppable(stopOnce: () => Promise<void>): Stoppable {
  let stopped: Promise<void> | undefined;
  const stop = (): Promise<void> => (stopped ??= stopOnce());
  return { stop, [Symbol.asyncDispose]: stop };
}

async function waitForObject<T extends ObjectLike = KubeObject>(
  cluster: Pick<TestCluster, "runtime" | "client"> & { readonly warnings: readonly string[] },
  type: ResourceType<T>,
  { name, namespace = "default", until = () => true, deadlineMs = 10_000 }: TestWaitOptions<T>,
): Promise<T> {
  let last: T | undefined;
  try {
    const found = await waitFor(cluster.runtime, cluster.client, {
      type,
      name,
      ...(type.namespaced ? { namespace } : {}),
      deadlineMs,
      until(object) {
        last = object;
        return object !== undefined && until(object);
      },
    });
    return found!;
  } catch (error) {
    if (!(error instanceof ControllerError) || error.code !== "DeadlineExceeded") throw error;
    const message = [error.message, describeState(type, last), ...cluster.warnings].join("\n");
    throw new ControllerError("DeadlineExceeded", message);
  }
}

function describeState({ kind }: Pick<ResourceType, "kind">, object: ObjectLike | undefined): string {
  if (object === undefined) return "It does not exist.";
  if (kind === "Secret") return "It exists.";
  return `Last state: ${jsonText({ ...object, metadata: { ...object.metadata, managedFields: undefined } })}`;
}
