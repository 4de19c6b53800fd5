import { createOrUpdate, type KubeClient } from "@meridian/controller";
import { formatMicroTime, leaseType, type Lease } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { operatorLeaseName } from "../fleet/cluster-state.ts";

export interface RenewLeaseOptions {
  readonly client: Pick<KubeClient, "get" | "create" | "update">;
  readonly namespace: string;
  readonly holder: string;
}

const leaseDurationSeconds = 15;
const renewMs = 5_000;
/** How long shutdown waits for the release. */
const releaseMs = 500;

/**
 * Renews the operator's Lease without an election, so that readers of the published state can tell that the operator is
 * running. Releases it when the signal aborts.
 */
export async function renewLease(
  { clock, log }: Pick<Runtime, "clock" | "log">,
  { client, namespace, holder }: RenewLeaseOptions,
  signal: AbortSignal,
): Promise<void> {
  let current: Lease | undefined;
  const write = async (holderIdentity: string, until: AbortSignal): Promise<void> => {
    const desired: Lease = {
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata: { namespace, name: operatorLeaseName },
      spec: { holderIdentity, leaseDurationSeconds, renewTime: formatMicroTime(clock.now()) },
    };
    try {
      current = (
        await createOrUpdate(client, leaseType, { desired, ...(current && { current }), signal: until })
      ).object;
    } catch (error) {
      if (!until.aborted) log.debug("failed to update the Lease", { lease: operatorLeaseName, error });
    }
  };
  while (!signal.aborted) {
    await write(holder, signal);
    await clock.sleep(renewMs, signal).catch(() => {});
  }
  const timeout = new AbortController();
  const cancel = clock.after(releaseMs, () => timeout.abort());
  if (current !== undefined) await write("", timeout.signal);
  cancel();
}
