import type { ApiContext } from "../context/api-context.ts";
import { Claims } from "../service-allocation/claims.ts";
import { retrying } from "./retrying.ts";

const repairEveryMs = 10 * 60_000;

/** Releases the cluster IPs and node ports that a crash has leaked, and restores deleted IPAddress objects. */
export async function runAllocationRepair(context: ApiContext): Promise<void> {
  const claims = new Claims(context, context.registry.builtIn("", "services"));
  while (!context.closing.aborted) {
    await context.runtime.clock.sleep(repairEveryMs, context.closing);
    await retrying(context, "Service allocations", () => claims.repair());
  }
}
