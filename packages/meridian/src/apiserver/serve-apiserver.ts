import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createApiServer, requestBodyBytesMax, serviceRangeProblems } from "@meridian/apiserver";
import { formatEndpoint, untilAborted, type ClosingStack, type Logger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { OptionReader } from "../cli/option-values.ts";
import type { Terminal } from "../cli/terminal.ts";
import { prepareAuthority, prepareClusterFolder } from "../data-folder/cluster-folder.ts";
import { FolderLock } from "../data-folder/folder-lock.ts";
import { fitHeapToContainer } from "../operator/heap-tuning.ts";
import { pinoLogger } from "../pino-logger.ts";
import type { ApiserverOptions } from "./apiserver-options.ts";
import { choosePort, type ChosenPort } from "./choose-port.ts";
import { memoryShares } from "./memory-shares.ts";
import { isMigrated, openStorage } from "./open-storage.ts";
import { administrator, mastersGroup, readTokenFile } from "./token-file.ts";

/** Runs an API server until the command is stopped. Cleanup is registered with `closing`. @throws MeridianError */
export async function serveApiserver(
  terminal: Terminal,
  options: ApiserverOptions,
  closing: ClosingStack,
): Promise<number> {
  const reader = new OptionReader();
  for (const problem of serviceRangeProblems(options.network ?? {})) reader.problem(problem);
  reader.finish();
  const log = pinoLogger({ format: terminal.interactive ? "pretty" : "json", level: "info" });
  const heap = fitHeapToContainer();
  const { server, kubeconfigPath, last } = await startApiserver(options, { log, closing });
  heap.isStarting = false;
  terminal.print(`API server ready at ${server}`);
  if (last !== undefined) terminal.print(lastPortText(last));
  terminal.print(`kubeconfig: ${kubeconfigPath}`);
  await untilAborted(terminal.stopping);
  return 0;
}

export interface StartedApiserver {
  /** `https://address:port` */
  readonly server: string;
  readonly kubeconfigPath: string;
  readonly last: ChosenPort["last"];
}

/** Starts an API server and resolves when it is ready. Cleanup is registered with `closing`. @throws MeridianError */
export async function startApiserver(
  options: ApiserverOptions,
  { log, closing }: { readonly log: Logger; readonly closing: ClosingStack },
): Promise<StartedApiserver> {
  const folder = options.folder ?? (await temporaryFolder(closing));
  closing.use(await FolderLock.acquire(folder, "meridian apiserver"));
  const runtime = nodeRuntime({ dataFolder: folder, log });
  const given = options.tokenFile === undefined ? [] : await readTokenFile(options.tokenFile);
  const givenToken = given.find(({ groups }) => groups?.includes(mastersGroup))?.token;
  const authority = await prepareAuthority(runtime, folder);

  if (options.etcd === undefined && isMigrated(folder, options.storage))
    log.warn("serving the local store, which was migrated to etcd; to serve etcd's data, add --etcd-servers");
  const storage = closing.use(await openStorage(runtime, { ...options, kind: options.storage, folder }));

  const { address } = options;
  const { port, last } =
    options.port === 0 ? await choosePort(runtime, { folder, address }) : { port: options.port };
  const server = `https://${formatEndpoint({ address: options.address, port })}`;
  // Local clients reach a server that listens on all addresses through loopback.
  const local = /^[0.:]+$/.test(address) ? "127.0.0.1" : address;
  const advertised = options.network?.advertiseAddress ?? local;
  const prepared = await prepareClusterFolder(runtime, folder, {
    name: "meridian",
    address,
    otherAddresses: [local, advertised],
    server,
    authority,
    token: givenToken,
  });
  // The kubeconfig needs an administrator. If the token file has none, it gets a generated token.
  const tokens = givenToken === undefined ? [...given, administrator(prepared.token)] : given;
  const apiServer = closing.use(
    createApiServer(runtime, {
      storage,
      tokens,
      tokenAlgorithm: "RS256",
      ...options.network,
      advertise: { address: advertised, port },
      rootCaPem: prepared.caPem,
      disabledControllers: options.disabledControllers,
      decodeCacheBytesMax: memoryShares().decodeCacheBytesMax,
    }),
  );
  closing.use(
    await runtime.network.serveHttp({
      address: options.address,
      port,
      tls: prepared.server,
      handler: apiServer.handler,
      bodyBytesMax: requestBodyBytesMax,
      ...memoryShares().http,
    }),
  );
  await apiServer.ready;
  return { server, kubeconfigPath: prepared.kubeconfigPath, last };
}

async function temporaryFolder(closing: ClosingStack): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "meridian-apiserver-"));
  closing.defer(() => rm(folder, { recursive: true, force: true }));
  return folder;
}

function lastPortText({ port, outcome }: NonNullable<ChosenPort["last"]>): string {
  return outcome === "kept"
    ? `reusing port ${port} from the previous run; existing kubeconfigs remain valid`
    : `port ${port} from the previous run is in use; clients must reload the kubeconfig`;
}
