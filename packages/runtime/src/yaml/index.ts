/**
 * The YAML reader for configuration files, kubeconfigs, geo maps and manifests.
 *
 * @module @meridian/runtime/yaml
 */

export { readYaml, readYamlDocuments, updateYaml } from "./read-yaml.ts";
export type { ReadYamlOptions } from "./read-yaml.ts";
export { YamlError } from "./yaml-error.ts";
export { isYamlNull, yamlToJson } from "./yaml-node.ts";
export type { YamlEntry, YamlList, YamlMap, YamlNode, YamlScalar } from "./yaml-node.ts";
export { YamlUsage } from "./yaml-size.ts";
