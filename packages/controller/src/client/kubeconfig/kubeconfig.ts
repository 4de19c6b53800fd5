import { isJsonObject } from "@meridian/kube";
import { readYaml, YamlError, yamlToJson } from "@meridian/runtime/yaml";
import { invalidKubeconfig } from "./invalid-kubeconfig.ts";
import { folderOf } from "./kubeconfig-path.ts";
import { KubeconfigEntry } from "./kubeconfig-entry.ts";

/**
 * A parsed or merged kubeconfig, with entries by name. Only its structure has been validated;
 * `connectionFromKubeconfig` validates the entries that it uses.
 */
export interface Kubeconfig {
  readonly currentContext: string | undefined;
  readonly contexts: ReadonlyMap<string, KubeconfigEntry>;
  readonly clusters: ReadonlyMap<string, KubeconfigEntry>;
  readonly users: ReadonlyMap<string, KubeconfigEntry>;
}

/** Where a kubeconfig was read from. */
export interface KubeconfigSource {
  /** Relative paths are resolved against this file's directory, and refreshed OIDC tokens are written to it. */
  readonly path?: string;
}

/**
 * Parses a kubeconfig. Empty text gives an empty kubeconfig.
 *
 * @throws ControllerError `InvalidKubeconfig`. The message never quotes the text, which may contain secrets.
 */
export function parseKubeconfig(text: string, source: KubeconfigSource = {}): Kubeconfig {
  let config: unknown;
  try {
    config = yamlToJson(readYaml(text)) ?? {};
  } catch (error) {
    throw error instanceof YamlError ? invalidKubeconfig(error.message, source) : error;
  }
  if (!isJsonObject(config)) throw invalidKubeconfig("the document must be a YAML mapping", source);
  const current = config["current-context"] ?? "";
  if (typeof current !== "string")
    throw invalidKubeconfig("current-context must be a string; put it in quotes", source);
  return {
    currentContext: current === "" ? undefined : current,
    contexts: entries(config, "context", source),
    clusters: entries(config, "cluster", source),
    users: entries(config, "user", source),
  };
}

/** Merges kubeconfigs as kubectl does: the first definition of a name wins. */
export function mergeKubeconfigs(configs: readonly Kubeconfig[]): Kubeconfig {
  const merged = (list: "contexts" | "clusters" | "users"): ReadonlyMap<string, KubeconfigEntry> =>
    new Map(configs.toReversed().flatMap((config) => [...config[list]]));
  return {
    currentContext: configs.find(({ currentContext }) => currentContext !== undefined)?.currentContext,
    contexts: merged("contexts"),
    clusters: merged("clusters"),
    users: merged("users"),
  };
}

function entries(
  fields: Readonly<Record<string, unknown>>,
  field: "context" | "cluster" | "user",
  source: KubeconfigSource,
): ReadonlyMap<string, KubeconfigEntry> {
  const list = `${field}s`;
  const items = fields[list] ?? [];
  if (!Array.isArray(items)) throw invalidKubeconfig(`${list} must be a list`, source);
  const found = new Map<string, KubeconfigEntry>();
  for (const item of items as readonly unknown[]) {
    const { name, [field]: value } = (item ?? {}) as Readonly<Record<string, unknown>>;
    if (typeof name === "number" || typeof name === "boolean") {
      throw invalidKubeconfig(`the name ${name} in ${list} must be a string; put it in quotes`, source);
    }
    if (typeof name !== "string" || name === "") {
      throw invalidKubeconfig(`an entry in ${list} has no name`, source);
    }
    if (found.has(name)) continue;
    const label = `${field} ${JSON.stringify(name)}`;
    found.set(
      name,
      new KubeconfigEntry(value ?? {}, {
        label,
        name,
        ...(source.path === undefined ? {} : { path: source.path, folder: folderOf(source.path) }),
      }),
    );
  }
  return found;
}
