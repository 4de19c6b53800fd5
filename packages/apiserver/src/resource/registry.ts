import { compareKubeVersions, type GroupResource, type GroupVersionResource } from "@meridian/kube";
import { type ResourceDefinition, type ServedResource, storedResource } from "./definition.ts";

/**
 * The currently served resources. Definitions are immutable and are replaced as a whole, so a holder always sees a
 * consistent one and can detect a replacement by comparing references.
 */
export class ResourceRegistry {
  readonly #byKey = new Map<string, ResourceDefinition>();
  readonly #listeners = new Set<() => void>();
  #generation = 0;

  constructor(definitions: readonly ResourceDefinition[]) {
    for (const definition of definitions) this.#byKey.set(registryKey(definition), definition);
  }

  /** Increases with each change, so that derived caches can detect that they are stale. */
  get generation(): number {
    return this.#generation;
  }

  set(definition: ResourceDefinition): void {
    this.#byKey.set(registryKey(definition), definition);
    this.#changed();
  }

  delete(of: GroupResource): void {
    if (this.#byKey.delete(registryKey(of))) this.#changed();
  }

  get(of: GroupResource): ResourceDefinition | undefined {
    return this.#byKey.get(registryKey(of));
  }

  /** Looks up a resource in a served version. */
  served(of: GroupVersionResource): ServedResource | undefined {
    const definition = this.get(of);
    const version = definition?.versions.find(({ name, served }) => served && name === of.version);
    return definition !== undefined && version !== undefined ? { definition, version } : undefined;
  }

  /** Looks up a resource by kind. Falls back to any served version, because owner references can outlive a version. */
  ofKind(of: {
    readonly group: string;
    readonly version: string;
    readonly kind: string;
  }): ServedResource | undefined {
    for (const definition of this.#byKey.values()) {
      if (definition.group !== of.group || definition.kind !== of.kind) continue;
      const versions = definition.versions.filter(({ served }) => served);
      const version = versions.find(({ name }) => name === of.version) ?? versions[0];
      if (version !== undefined) return { definition, version };
    }
    return undefined;
  }

  /** Looks up a resource by storage folder, in its storage version. */
  ofFolder(folder: string): ServedResource | undefined {
    for (const definition of this.#byKey.values()) {
      if (definition.stored.folder === folder) return storedResource(definition);
    }
    return undefined;
  }

  /** Returns a `v1` resource that is always served. */
  builtIn(group: string, plural: string): ServedResource {
    const resource = this.served({ group, version: "v1", plural });
    if (resource === undefined)
      throw new RangeError(`${plural} is not a built-in resource of group "${group}"`);
    return resource;
  }

  all(): readonly ResourceDefinition[] {
    return [...this.#byKey.values()];
  }

  /**
   * Returns the served groups: built-in groups first, then custom groups by name. Versions are sorted by priority and
   * resources by plural name.
   */
  groups(): readonly ApiGroup[] {
    const groups = new Map<string, Map<string, ServedResource[]>>();
    for (const definition of this.#byKey.values()) {
      for (const version of definition.versions) {
        if (!version.served) continue;
        const versions = groups.get(definition.group) ?? new Map<string, ServedResource[]>();
        groups.set(definition.group, versions);
        const resources = versions.get(version.name) ?? [];
        versions.set(version.name, resources);
        resources.push({ definition, version });
      }
    }
    return [...groups]
      .map(([name, versions]) => ({
        name,
        custom: [...versions.values()].flat().every(({ definition }) => definition.custom),
        versions: [...versions]
          .sort(([a], [b]) => compareKubeVersions(a, b))
          .map(([version, resources]) => ({
            name: version,
            resources: resources.sort((a, b) => (a.definition.plural < b.definition.plural ? -1 : 1)),
          })),
      }))
      .sort((a, b) =>
        a.custom && b.custom ? (a.name < b.name ? -1 : 1) : Number(a.custom) - Number(b.custom),
      );
  }

  /** Calls `listener` after each change until the returned function is called. */
  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #changed(): void {
    this.#generation++;
    for (const listener of [...this.#listeners]) listener();
  }
}

export interface ApiGroup {
  readonly name: string;
  readonly custom: boolean;
  readonly versions: readonly { readonly name: string; readonly resources: readonly ServedResource[] }[];
}

function registryKey(of: GroupResource): string {
  return `${of.group}/${of.plural}`;
}
