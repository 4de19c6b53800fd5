import { decodeText, systemCodeOf, splitList, type LocalSystem } from "@meridian/runtime";
import { invalidKubeconfig } from "./invalid-kubeconfig.ts";
import { mergeKubeconfigs, parseKubeconfig, type Kubeconfig } from "./kubeconfig.ts";
import { resolvePath } from "./kubeconfig-path.ts";

/**
 * Loads the kubeconfig that kubectl would use: `path` if given, else the files in `KUBECONFIG` merged (at least one
 * must exist), else `~/.kube/config` (treated as empty if missing).
 *
 * @throws ControllerError `InvalidKubeconfig`
 */
export async function loadKubeconfig(
  system: Pick<LocalSystem, "environment" | "homeFolder" | "pathListSeparator" | "readFile">,
  options: { readonly path?: string | undefined } = {},
): Promise<Kubeconfig> {
  if (options.path !== undefined) {
    const config = await readOne(system, options.path);
    if (config === undefined) throw invalidKubeconfig("file not found", { path: options.path });
    return config;
  }
  const named = splitList(system.environment["KUBECONFIG"] ?? "", system.pathListSeparator);
  const paths = named.length > 0 ? [...new Set(named)] : [resolvePath(system.homeFolder, ".kube/config")];
  const configs = (await Promise.all(paths.map((path) => readOne(system, path)))).filter(
    (config) => config !== undefined,
  );
  if (named.length > 0 && configs.length === 0) {
    throw invalidKubeconfig("none of the files in KUBECONFIG exist", { path: paths.join(", ") });
  }
  return mergeKubeconfigs(configs);
}

async function readOne(system: Pick<LocalSystem, "readFile">, path: string): Promise<Kubeconfig | undefined> {
  let content: Uint8Array;
  try {
    content = await system.readFile(path);
  } catch (cause) {
    if ((cause as { readonly code?: unknown }).code === "ENOENT") return undefined;
    throw invalidKubeconfig(`failed to read the file (${systemCodeOf(cause)})`, { path, cause });
  }
  // Invalid bytes matter only in the fields that are used, and `KubeconfigEntry` rejects them there.
  return parseKubeconfig(decodeText(content, { lossy: true }), { path });
}
