import { createOrUpdate, type KubeClient } from "@meridian/controller";
import { formatMicroTime, leaseType, type Lease } from "@meridian/kube";
import type { Runtime } from "@meridian/runtime";
import { operatorLeaseName } from "../state/leader-lease.ts";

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
  const spec = (holderIdentity: string) => ({
    holderIdentity,
    leaseDurationSeconds,
    renewTime: formatMicroTime(clock.now()),
  });
  const metadata = { namespace, name: operatorLeaseName };
  let current: Lease | undefined;
  let isFailing = false;
  while (!signal.aborted) {
    const desired: Lease = {
      apiVersion: "coordination.k8s.io/v1",
      kind: "Lease",
      metadata,
      spec: spec(holder),
    };
    try {
      current = (await createOrUpdate(client, leaseType, { desired, ...(current && { current }), signal }))
        .object;
      isFailing = false;
    } catch (error) {
      if (!signal.aborted && !isFailing)
        log.warn("failed to renew the Lease; retrying", { lease: operatorLeaseName, error });
      isFailing = true;
    }
    await clock.sleep(renewMs, signal).catch(() => {});
  }
  if (current === undefined) return;
  const timeout = new AbortController();
  const cancel = clock.after(releaseMs, () => timeout.abort());
  // A conflict is not retried: it means that this operator's replacement has taken over.
  await client
    .update(leaseType, { ...current, spec: spec("") }, { signal: timeout.signal })
    .catch((error: unknown) => log.debug("failed to release the Lease", { lease: operatorLeaseName, error }));
  cancel();
}
