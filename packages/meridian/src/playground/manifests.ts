import { objectKey, type KubeObject } from "@meridian/kube";
import { readYamlDocuments, YamlError, yamlToJson } from "@meridian/runtime/yaml";
import { MeridianError } from "../meridian-error.ts";

/** A YAML file in the examples folder. */
export interface ManifestFile {
  /** Path within the folder, for messages. */
  readonly path: string;
  readonly text: string | Uint8Array;
}

/** An object from a manifest. Only the playground applies its status. */
export interface Manifest extends KubeObject {
  readonly spec?: unknown;
  readonly status?: unknown;
}

/** Parses the objects of a file, in order. @throws MeridianError `BadFile` with the file and line */
export function parseManifests(file: ManifestFile): readonly Manifest[] {
  try {
    return readYamlDocuments(file.text).map((document) => {
      const value = yamlToJson(document);
      if (isManifest(value)) return value;
      throw new MeridianError(
        "BadFile",
        `${file.path}: a document is missing apiVersion, kind or metadata.name (line ${document.line})`,
      );
    });
  } catch (error) {
    throw error instanceof YamlError ? new MeridianError("BadFile", `${file.path}: ${error.message}`) : error;
  }
}

/** Names an object for messages: `Gslb demo/failover`. */
export function describeManifest(manifest: KubeObject): string {
  return `${manifest.kind} ${objectKey(manifest.metadata)}`;
}

/** Merges a cluster's own manifests into the shared ones: sets the status of matching objects, and appends the rest. */
export function withStatus(shared: readonly Manifest[], own: readonly Manifest[]): readonly Manifest[] {
  const statusOf = new Map(own.map((manifest) => [identity(manifest), manifest.status]));
  const known = new Set(shared.map(identity));
  const more = own.filter((manifest) => !known.has(identity(manifest)));
  return [
    ...shared.map((manifest) => {
      const status = statusOf.get(identity(manifest));
      return status === undefined ? manifest : { ...manifest, status };
    }),
    ...more,
  ];
}

/** Generates Ingress statuses for a cluster that has no file in `per-cluster/`. */
export function generatedStatus(shared: readonly Manifest[], clusterIndex: number): readonly Manifest[] {
  // 198.18.0.0/15 is reserved for benchmarking (RFC 2544), so no real host has these addresses.
  const ingress = [1, 2].map((host) => ({ ip: `198.18.${clusterIndex}.${host}` }));
  return shared
    .filter((manifest) => manifest.kind === "Ingress")
    .map(({ apiVersion, kind, metadata }) => ({
      apiVersion,
      kind,
      metadata,
      status: { loadBalancer: { ingress } },
    }));
}

/** The geo tags that the manifests refer to and that are not in `geoTags`. */
export function missingClusters(
  manifests: readonly Manifest[],
  geoTags: readonly string[],
): readonly string[] {
  const named = manifests.flatMap((manifest) => {
    const spec = manifest.spec as {
      readonly strategy?: { readonly weight?: object; readonly primaryGeoTag?: string };
    };
    const { weight = {}, primaryGeoTag } = spec?.strategy ?? {};
    return [...Object.keys(weight), ...(primaryGeoTag === undefined ? [] : [primaryGeoTag])];
  });
  return [...new Set(named)].filter((tag) => !geoTags.includes(tag));
}

function identity(manifest: KubeObject): string {
  return `${manifest.apiVersion} ${manifest.kind} ${objectKey(manifest.metadata)}`;
}

function isManifest(value: unknown): value is Manifest {
  if (typeof value !== "object" || value === null) return false;
  const { apiVersion, kind, metadata } = value as Partial<KubeObject>;
  return typeof apiVersion === "string" && typeof kind === "string" && typeof metadata?.name === "string";
}
