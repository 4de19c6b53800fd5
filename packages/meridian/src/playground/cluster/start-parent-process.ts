import { nodeRuntime } from "@meridian/runtime/node";
import { pinoLogger } from "../../pino-logger.ts";
import type { ChildRole, ParentRole } from "../child-protocol.ts";
import { startParent } from "./parent.ts";

/** Runs the parent DNS server in this process. @throws NetworkError */
export async function startParentProcess(
  role: ParentRole & Pick<ChildRole, "logLevel">,
): Promise<AsyncDisposable> {
  const log = pinoLogger({ format: "json", level: role.logLevel });
  return startParent(nodeRuntime({ dataFolder: ".", log }), role);
}
