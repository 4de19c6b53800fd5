import { serverVersion } from "../discovery/health.ts";
import { hashed, type HashedDocument } from "../http/etag.ts";
import { encodeJson } from "../json/json-text.ts";
import type { ServedResource } from "../resource/definition.ts";
import type { ResourceRegistry } from "../resource/registry.ts";
import type { OpenApiNode } from "./built-in-schemas.ts";
import { pathItems } from "./path-items.ts";
import { schemasOf } from "./schema-document.ts";
import { swaggerSchema } from "./swagger-schema.ts";

/** The OpenAPI documents for a registry. They are built lazily and rebuilt when their resources change. */
export class OpenApiDocuments {
  readonly #registry: ResourceRegistry;
  #generation = -1;
  #byPath = new Map<string, readonly ServedResource[]>();
  readonly #built = new Map<string, HashedDocument>();

  constructor(registry: ResourceRegistry) {
    this.#registry = registry;
  }

  /** Paths of group versions, such as `api/v1` and `apis/apps/v1`. */
  paths(): readonly string[] {
    this.#refresh();
    return [...this.#byPath.keys()];
  }

  /** The OpenAPI 3.0 document of one group version. */
  v3(path: string): HashedDocument | undefined {
    this.#refresh();
    const resources = this.#byPath.get(path);
    return resources && this.#build(path, () => v3Document(resources));
  }

  /** One Swagger 2.0 document of everything. */
  v2(): HashedDocument {
    this.#refresh();
    return this.#build("v2", () => v2Document([...this.#byPath.values()].flat()));
  }

  #build(key: string, build: () => OpenApiNode): HashedDocument {
    return this.#built.getOrInsertComputed(key, () => hashed(encodeJson(build())));
  }

  #refresh(): void {
    if (this.#generation === this.#registry.generation) return;
    this.#generation = this.#registry.generation;
    const before = this.#byPath;
    this.#byPath = new Map();
    for (const { name: group, versions } of this.#registry.groups()) {
      for (const { name, resources } of versions) {
        this.#byPath.set(group === "" ? `api/${name}` : `apis/${group}/${name}`, resources);
      }
    }
    for (const key of this.#built.keys()) {
      if (!sameResources(before.get(key), this.#byPath.get(key))) this.#built.delete(key);
    }
  }
}

function sameResources(
  a: readonly ServedResource[] | undefined,
  b: readonly ServedResource[] | undefined,
): boolean {
  return (
    a !== undefined &&
    a.length === b?.length &&
    a.every(({ definition }, index) => definition === b[index]?.definition)
  );
}

export const apiInfo: { readonly title: string; readonly version: string } = {
  title: "Kubernetes",
  version: `v${serverVersion.major}.${serverVersion.minor}.0`,
};

function v3Document(resources: readonly ServedResource[]): OpenApiNode {
  return {
    openapi: "3.0.0",
    info: apiInfo,
    paths: pathsOf(resources),
    components: { schemas: schemasOf(resources) },
  };
}

function pathsOf(resources: readonly ServedResource[]): OpenApiNode {
  return Object.assign({}, ...resources.map(pathItems)) as OpenApiNode;
}

/** Contains only the definitions, reduced to what Swagger 2.0 can express. That is enough for older clients. */
function v2Document(resources: readonly ServedResource[]): OpenApiNode {
  return {
    swagger: "2.0",
    info: apiInfo,
    paths: {},
    definitions: Object.fromEntries(
      Object.entries(schemasOf(resources)).map(([name, schema]) => [name, swaggerSchema(schema)]),
    ),
  };
}
