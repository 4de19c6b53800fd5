import type { KubeClient } from "@meridian/controller";
import { operatorLeaseName, type ReadCluster } from "@meridian/gslb";
import {
  deploymentType,
  isForbidden,
  isNotFound,
  leaseType,
  type Deployment,
  type Lease,
} from "@meridian/kube";
import { messageOf, type Clock } from "@meridian/runtime";

export interface ClusterProbeOptions {
  readonly clock: Pick<Clock, "now" | "monotonicMs" | "sleep">;
  /** The timeout of each request. */
  readonly deadlineMs: number;
  readonly signal: AbortSignal;
}

/** What the operator's Lease shows. */
export type Liveness =
  /** `skewSeconds`: how far the operator's clock is ahead of this machine's, or 0 if that is not noticeable. */
  | { readonly state: "running"; readonly skewSeconds: number }
  | { readonly state: "stopped"; readonly renewTime: string | undefined }
  | { readonly state: "unknown"; readonly reason: string };

/** The Deployments of k8gb's operator that are not scaled to 0. */
export type K8gbDeployments =
  | { readonly found: readonly { readonly namespace: string; readonly available: number }[] }
  | { readonly reason: string };

/** A cluster that could be read. */
export interface ClusterProbe extends Pick<
  ReadCluster,
  "name" | "namespace" | "state" | "published" | "denied"
> {
  /** The kubeconfig context, which a playground cluster lacks. */
  readonly context: string | undefined;
  readonly liveness: Liveness;
  readonly k8gb: K8gbDeployments;
}

/** The operator renews its Lease every 5 s. */
const renewalWaitMs = 6_500;
const leasePollMs = 500;

/** Adds what only this command needs to what the fleet reader found. */
export async function probeCluster(
  options: ClusterProbeOptions,
  cluster: ReadCluster & Pick<ClusterProbe, "context">,
): Promise<ClusterProbe> {
  const [liveness, k8gb] = await Promise.all([
    observeLease(options, cluster).catch((error: unknown): Liveness => ({
      state: "unknown",
      reason: isNotFound(error)
        ? `there is no Lease ${operatorLeaseName}, as with k8gb and older operators`
        : failureText(error, `get the Lease ${operatorLeaseName}`),
    })),
    findK8gb(options, cluster.client).catch((error: unknown) => ({
      reason: failureText(error, "list deployments.apps in all namespaces"),
    })),
  ]);
  return { ...cluster, liveness, k8gb };
}

/** A renewal time far from now means a dead operator or a wrong clock. Only waiting for a renewal tells them apart. */
async function observeLease(
  { clock, deadlineMs, signal }: ClusterProbeOptions,
  { client, namespace, published, lease }: ReadCluster,
): Promise<Liveness> {
  if (published?.renewsLease === false)
    return { state: "unknown", reason: "its operator does not renew a Lease" };
  if (namespace === undefined)
    return { state: "unknown", reason: "the operator's namespace was not found; specify --namespace" };
  const read = async (): Promise<NonNullable<Lease["spec"]>> =>
    (await client.get<Lease>(leaseType, { namespace, name: operatorLeaseName }, { deadlineMs, signal }))
      .spec ?? {};
  const aheadSeconds = (time: string | undefined): number =>
    Math.round((Date.parse(time ?? "") - clock.now()) / 1000);
  const { holderIdentity = "", renewTime, leaseDurationSeconds = 0 } = await read();
  if (holderIdentity === "") return { state: "stopped", renewTime };
  // The fleet reader gives up on an operator before its Lease expires if its peers have lost it.
  if (lease?.alive !== false && Math.abs(aheadSeconds(renewTime)) <= leaseDurationSeconds)
    return { state: "running", skewSeconds: 0 };
  const deadline = clock.monotonicMs() + renewalWaitMs;
  while (clock.monotonicMs() < deadline) {
    await clock.sleep(leasePollMs, signal);
    const latest = await read();
    if (latest.renewTime !== renewTime)
      return { state: "running", skewSeconds: aheadSeconds(latest.renewTime) };
  }
  return { state: "stopped", renewTime };
}

/** k8gb's chart always names its Deployment and container `k8gb`. A Meridian release can share only the former. */
async function findK8gb(
  { deadlineMs, signal }: ClusterProbeOptions,
  client: KubeClient,
): Promise<K8gbDeployments> {
  const { items } = await client.list<Deployment>(deploymentType, {
    fieldSelector: "metadata.name=k8gb",
    deadlineMs,
    signal,
  });
  const found = items
    .filter(
      ({ spec }) =>
        spec?.replicas !== 0 && spec?.template.spec?.containers?.some(({ name }) => name === "k8gb"),
    )
    .map(({ metadata, status }) => ({
      namespace: metadata.namespace ?? "",
      available: status?.availableReplicas ?? 0,
    }));
  return { found };
}

function failureText(error: unknown, request: string): string {
  return isForbidden(error) ? `you may not ${request}` : `cannot ${request}: ${messageOf(error)}`;
}
