import { settingDefinitions, settingKey, type SettingDefinition } from "@meridian/gslb";
import { parseChoice } from "@meridian/runtime";
import { isYamlNull, readYaml, YamlError, type YamlNode } from "@meridian/runtime/yaml";

/** The sources of settings, in descending order of precedence. */
export interface GivenSettings {
  /** By flag name, without `--`. */
  readonly flags: ReadonlyMap<string, string>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly file?: SettingsFile;
}

interface SettingsFile {
  readonly path: string;
  readonly text: string | Uint8Array;
}

/** The merged settings, keyed by environment variable name. */
export interface ReadSettings {
  readonly values: Readonly<Record<string, string>>;
  /** The source of each value that is not from the environment: `--ns-record-ttl`, `settings.yaml:3 nsRecordTtl`. */
  readonly origins: ReadonlyMap<string, string>;
  /** Errors in the file. */
  readonly problems: readonly string[];
  /** Ambiguities in the file that do not prevent a start. */
  readonly warnings: readonly string[];
  /** The file is not valid YAML, so its settings are unknown. */
  readonly isUnreadable: boolean;
}

/**
 * Flags override the environment, which overrides the file. A blank variable counts as unset, except `GLUEA_PREFIX`.
 */
export function readSettings({ flags, environment, file }: GivenSettings): ReadSettings {
  const values: Record<string, string> = {};
  const origins = new Map<string, string>();
  const problems: string[] = [];
  const warnings: string[] = [];
  const inFile = file === undefined ? [] : fileSettings(file, problems);
  for (const { definition, value, origin } of inFile ?? []) {
    const earlier = origins.get(definition.variable);
    if (earlier !== undefined) warnings.push(`${origin} overrides ${earlier}; keep one`);
    values[definition.variable] = value;
    origins.set(definition.variable, origin);
  }
  for (const definition of settingDefinitions) {
    const { variable, flag } = definition;
    const fromEnvironment = environment[variable];
    if (fromEnvironment !== undefined && (fromEnvironment.trim() !== "" || variable === "GLUEA_PREFIX")) {
      values[variable] = fromEnvironment;
      origins.delete(variable);
    }
    const fromFlag = flags.get(flag);
    if (fromFlag === undefined) continue;
    values[variable] = fromFlag;
    origins.set(variable, `--${flag}`);
  }
  return { values, origins, problems, warnings, isUnreadable: inFile === undefined };
}

interface FileSetting {
  readonly definition: SettingDefinition;
  readonly value: string;
  readonly origin: string;
}

/** Keys are case-insensitive, because k8gb's chart capitalizes some differently, such as `edgeDNSServers`. */
const byKey: ReadonlyMap<string, SettingDefinition> = new Map(
  settingDefinitions.map((definition) => [settingKey(definition).toLowerCase(), definition]),
);

/** Lists are split at commas, which the size limit of YAML does not count. */
const valueLengthMax = 1_000_000;

/** `undefined` if the file is not valid YAML. */
function fileSettings({ path, text }: SettingsFile, problems: string[]): readonly FileSetting[] | undefined {
  let root: YamlNode;
  try {
    root = readYaml(text);
  } catch (error) {
    if (!(error instanceof YamlError)) throw error;
    problems.push(`${path}:${error.line}: ${error.reason}`);
    return undefined;
  }
  if (root.kind !== "map") {
    if (!isYamlNull(root))
      problems.push(
        `${path}:${root.line}: the configuration file must be a mapping of settings, for example clusterGeoTag: eu`,
      );
    return [];
  }
  return root.entries.flatMap(({ key, label, line, value: node }) => {
    const origin = `${path}:${line} ${label}`;
    const definition = byKey.get(key.toLowerCase());
    if (definition === undefined) {
      problems.push(`${origin}: unknown setting; ${unknownKeyHint(key)}`);
      return [];
    }
    const value = valueText(definition, node);
    if (typeof value === "string" && value.length > valueLengthMax) {
      problems.push(`${origin}: exceeds the limit of ${valueLengthMax} characters; shorten it`);
      return [];
    }
    if (typeof value === "string") return [{ definition, value, origin }];
    problems.push(`${origin}: must be ${value.must}`);
    return [];
  });
}

/** A common mistake is to use the name of the environment variable or the flag as a key. */
function unknownKeyHint(key: string): string {
  const meant = settingDefinitions.find(({ variable, flag }) => key === variable || key === flag);
  return meant === undefined ? "see meridian operator --help" : `use the key ${settingKey(meant)}`;
}

const zoneFields = ["parentZone", "loadBalancedZone", "dnsZoneNegTTL"];

/** Converts a value to its environment variable form: scalars as written, lists and option maps joined. */
function valueText(definition: SettingDefinition, node: YamlNode): string | { readonly must: string } {
  if (node.kind === "scalar") return node.text;
  if (definition.isSecret) return { must: "a string; put it in quotes" };
  if (node.kind === "map") {
    if (definition.value !== "OPTIONS") return { must: "a single value or a list" };
    return node.entries.map(({ key, value }) => `${key}=${scalarText(value)}`).join(",");
  }
  const isZones = definition.variable === "DNS_ZONES";
  const items = node.items.map((item) => {
    if (item.kind === "scalar") return item.text;
    if (!isZones || item.kind !== "map") return undefined;
    const fields = new Map(item.entries.map(({ key, value }) => [parseChoice(key, zoneFields), value]));
    return zoneFields.map((name) => scalarText(fields.get(name))).join(":");
  });
  if (items.includes(undefined))
    return {
      must: isZones
        ? "a list of mappings with parentZone, loadBalancedZone and dnsZoneNegTTL"
        : "a list of values",
    };
  return items.join(isZones ? ";" : ",");
}

function scalarText(node: YamlNode | undefined): string {
  return node?.kind === "scalar" ? node.text : "";
}
