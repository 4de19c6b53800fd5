import { watchedFile, openDatapath } from "@meridian/dns/service/node";
import { parseOperatorConfig } from "@meridian/gslb";
import { ClosingStack } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { collectDefaultMetrics, Registry } from "prom-client";
import { openStorage } from "../../apiserver/open-storage.ts";
import { readClusterIdentity } from "../../data-folder/cluster-folder.ts";
import { resolveHost } from "../../operator/resolve-host.ts";
import { pinoLogger } from "../../pino-logger.ts";
import { openTracer } from "../../tracing/open-tracer.ts";
import type { RunningChild } from "../child-process.ts";
import type { ChildRole, ClusterRole } from "../child-protocol.ts";
import { startCluster } from "./cluster.ts";
import type { LinkFilter } from "./link-filter.ts";
import { operatorEnvironment } from "./operator-environment.ts";

/** Runs a cluster in this process. Resolves once its DNS server is ready. @throws MeridianError, NetworkError */
export async function startClusterProcess(
  role: ClusterRole & Pick<ChildRole, "logLevel">,
  links: LinkFilter,
): Promise<RunningChild> {
  const log = pinoLogger({ format: "json", level: role.logLevel });
  const unfiltered = nodeRuntime({ dataFolder: role.folder, log });
  const runtime = { ...unfiltered, network: links.apply(unfiltered.network) };
  const { token, server, caPem, peerKey } = await readClusterIdentity(role.folder);
  const registry = new Registry();
  collectDefaultMetrics({ register: registry });
  const closing = new ClosingStack();
  try {
    const storage = closing.use(await openStorage(runtime, { kind: role.storage, folder: role.folder }));
    const environment = operatorEnvironment(role);
    const tracer = await openTracer(parseOperatorConfig(environment).config, closing, log);
    const cluster = await startCluster(runtime, {
      storage,
      token,
      rbac: true,
      renewsLease: true,
      apiServer: role.apiServer,
      operator: role.operator,
      dns: role.dns,
      tls: { server, caPem },
      peerKey,
      metrics: role.metrics,
      operatorEnvironment: environment,
      tracer,
      openFile: watchedFile,
      resolveHost,
      // One thread is enough, because all playground clusters share one machine.
      openThreads: (authority) => openDatapath(runtime, authority, { datapath: role.datapath, workers: 1 }),
      registry,
    });
    closing.use(cluster);
    await cluster.ready;
    return {
      announceRestart: (signal) => cluster.announceRestart(signal),
      [Symbol.asyncDispose]: () => closing.close(),
    };
  } catch (error) {
    await closing.close().catch(() => {}); // report the original error
    throw error;
  }
}
