import { rmSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { MessageChannel, Worker, type MessagePort } from "node:worker_threads";
import type { ClosingStack } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import type { ServerReply, ServerRequest } from "./server-worker.ts";

/** Shared by all clusters, so that only the first one waits for the server's code to load. */
let worker: Worker | undefined;
/** The folders of running servers, which are removed at exit if a test did not stop its cluster. */
const folders = new Set<string>();

/**
 * Starts what `meridian apiserver --ephemeral` runs, and returns its folder. It runs on another thread, so that it also
 * answers while a test blocks in `execFileSync("kubectl")` or uses fake timers. Cleanup is registered with `closing`.
 *
 * @throws MeridianError `StartFailed`
 */
export async function startTestServer(verbose: boolean, closing: ClosingStack): Promise<string> {
  const folder = await temporaryFolder(closing);
  const { port1: port, port2 } = new MessageChannel();
  const thread = (worker ??= startWorker());
  thread.postMessage({ port: port2, folder, verbose } satisfies ServerRequest, [port2]);
  closing.defer(async () => port.close());
  await nextReply(thread, port);
  closing.defer(async () => {
    if (thread !== worker) return; // It has crashed.
    port.postMessage("stop");
    await nextReply(thread, port);
  });
  return folder;
}

function startWorker(): Worker {
  // The test runner's flags, such as `--import` or `--input-type`, are not meant for this thread.
  const thread = new Worker(new URL("server-worker.js", import.meta.url), { execArgv: [] });
  thread.setMaxListeners(0);
  thread.once("exit", () => (worker = undefined));
  thread.unref();
  return thread;
}

/** The port keeps the process alive only while it has this listener. */
function nextReply(thread: Worker, port: MessagePort): Promise<void> {
  return new Promise((resolve, reject) => {
    const onError = (error: Error): void => settle({ failure: error.message });
    const settle = ({ failure }: ServerReply): void => {
      thread.off("error", onError);
      port.off("message", settle);
      if (failure === undefined) resolve();
      else reject(new MeridianError("StartFailed", `the test cluster's API server failed: ${failure}`));
    };
    thread.on("error", onError);
    port.on("message", settle);
  });
}

async function temporaryFolder(closing: ClosingStack): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), "meridian-test-cluster-"));
  if (folders.size === 0) process.on("exit", removeFolders);
  folders.add(folder);
  closing.defer(async () => {
    await rm(folder, { recursive: true, force: true });
    folders.delete(folder);
    if (folders.size === 0) process.off("exit", removeFolders);
  });
  return folder;
}

function removeFolders(): void {
  for (const folder of folders) rmSync(folder, { recursive: true, force: true });
}
