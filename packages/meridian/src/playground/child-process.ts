import { MeridianError } from "../meridian-error.ts";
import { pinoLogger } from "../pino-logger.ts";
import type { BlockedEndpoints, ChildReport, ChildRole } from "./child-protocol.ts";
import { LinkFilter } from "./cluster/link-filter.ts";

export interface RunningChild extends AsyncDisposable {
  /** Called before disposal if only this child is stopped. The signal aborts if the whole playground stops. */
  announceRestart?(signal: AbortSignal): Promise<void>;
}

/**
 * Runs this process as a child of `meridian up`: waits for its role, calls `start`, and reports the result. It stops on
 * SIGTERM or when the supervisor disconnects, so that a killed `meridian up` leaves no orphans.
 */
export async function runChild(
  start: (role: ChildRole, links: LinkFilter) => Promise<RunningChild>,
): Promise<number> {
  if (process.send === undefined) {
    throw new MeridianError("Usage", `this command is internal to "meridian up"; see meridian up --help`);
  }
  const stop = stopRequested();
  const disconnected = new AbortController();
  process.once("disconnect", () => disconnected.abort());
  const links = new LinkFilter();
  const role = await new Promise<ChildRole>((resolve) =>
    process.on("message", (message: ChildRole | BlockedEndpoints) =>
      message.kind === "blocked" ? links.block(message.endpoints) : resolve(message),
    ),
  );
  let running: RunningChild;
  try {
    running = await start(role, links);
  } catch (error) {
    const { code, message } =
      error instanceof MeridianError ? error : { code: "StartFailed" as const, message: String(error) };
    await report({ kind: "failed", code, message });
    if (!(error instanceof MeridianError))
      pinoLogger({ format: "json", level: "error" }).error("process failed to start", { error });
    return 1;
  }
  await report({ kind: "ready" });
  await stop;
  if (process.connected) await running.announceRestart?.(disconnected.signal);
  await running[Symbol.asyncDispose]();
  return 0;
}

/** Resolves on SIGTERM or disconnect. Ctrl-C reaches the whole process group, and is left to the supervisor. */
function stopRequested(): Promise<void> {
  process.on("SIGINT", () => {});
  process.on("SIGHUP", () => {});
  return new Promise((resolve) => {
    process.once("SIGTERM", () => resolve());
    process.once("disconnect", () => resolve());
  });
}

function report(message: ChildReport): Promise<void> {
  return new Promise((resolve) => {
    if (process.connected) process.send?.(message, () => resolve());
    else resolve();
  });
}
