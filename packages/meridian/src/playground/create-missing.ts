import { absentIfNotFound, type KubeClient } from "@meridian/controller";
import { isStatusError, parseApiVersion, type KubeObject, type ResourceType } from "@meridian/kube";
import { MeridianError } from "../meridian-error.ts";
import { describeManifest, type Manifest } from "./manifests.ts";

/** `kubectl apply` uses this annotation to detect removed fields, and warns if it is missing. */
const lastAppliedAnnotation = "kubectl.kubernetes.io/last-applied-configuration";

export type ApplyOutcome = "created" | "kept";

/**
 * Creates the missing objects in order and leaves existing ones unchanged, so that a restart does not undo the user's
 * edits. A manifest's status is written to the status subresource unless the object already has one.
 *
 * @throws MeridianError `BadFile` for a kind that the server does not serve; StatusError if it rejects an object
 */
export async function createMissing(
  client: KubeClient,
  manifests: readonly Manifest[],
  options: { readonly signal: AbortSignal },
): Promise<readonly ApplyOutcome[]> {
  const types = new Map<string, Promise<readonly ServedResource[]>>();
  const outcomes: ApplyOutcome[] = [];
  for (const { status, ...object } of manifests) {
    const served = types.get(object.apiVersion) ?? servedResources(client, object.apiVersion);
    types.set(object.apiVersion, served);
    const type = resourceType(object, await served);
    const ref = type.namespaced ? { namespace: "default", ...object.metadata } : object.metadata;
    const { name = "", namespace } = ref;
    const place = namespace === undefined ? { name } : { name, namespace };

    // Create before reading, because the operator may create the same ZoneDelegation between a read and a create.
    const created =
      (await client.create(type, asApplied(object), options).catch(ignoreConflict)) !== undefined;
    const existing = created ? undefined : await client.get<Manifest>(type, place, options);
    outcomes.push(created ? "created" : "kept");
    if (status !== undefined && !hasStatus(existing)) {
      await client.patch(type, place, { type: "merge", subresource: "status", body: { status }, ...options });
    }
  }
  return outcomes;
}

/** Adds the annotation that `kubectl apply` would have set. */
function asApplied(object: KubeObject): KubeObject {
  const annotations = {
    ...object.metadata.annotations,
    [lastAppliedAnnotation]: `${JSON.stringify(object)}\n`,
  };
  return { ...object, metadata: { ...object.metadata, annotations } };
}

interface ServedResource {
  readonly name: string;
  readonly kind: string;
  readonly namespaced: boolean;
}

async function servedResources(client: KubeClient, apiVersion: string): Promise<readonly ServedResource[]> {
  const path = apiVersion.includes("/") ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
  const found = (await absentIfNotFound(client.getRaw(path))) as
    { resources?: readonly ServedResource[] } | undefined;
  return found?.resources ?? [];
}

function resourceType(object: KubeObject, served: readonly ServedResource[]): ResourceType {
  const resource = served.find(({ name, kind }) => kind === object.kind && !name.includes("/"));
  if (resource === undefined) {
    throw new MeridianError(
      "BadFile",
      `cannot apply ${describeManifest(object)}: the API server does not serve the kind ${object.kind} in ${object.apiVersion}`,
    );
  }
  const { kind, namespaced, name: plural } = resource;
  return { ...parseApiVersion(object.apiVersion), kind, namespaced, plural };
}

/** Checks for addresses, because a new Ingress already has an empty `status.loadBalancer`. */
function hasStatus(existing: Manifest | undefined): boolean {
  const status = existing?.status as
    { readonly loadBalancer?: { readonly ingress?: readonly unknown[] } } | undefined;
  return (status?.loadBalancer?.ingress?.length ?? 0) > 0;
}

/** Returns `undefined` for a 409 error, and rethrows any other. */
function ignoreConflict(error: unknown): undefined {
  if (isStatusError(error) && error.code === 409) return undefined;
  throw error;
}
