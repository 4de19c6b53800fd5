import { parseOperatorConfig, settingDefinitions, settingKey, type OperatorConfig } from "@meridian/gslb";
import { hideUserInfo } from "@meridian/runtime";
import { memoryLimitBytes } from "./heap-tuning.ts";
import { readSettings, type GivenSettings } from "./read-settings.ts";

/** The operator's merged configuration, or all errors in it. */
export type OperatorSettings =
  | {
      readonly config: OperatorConfig;
      /** The explicitly set values by key, with secrets hidden, for the log. */
      readonly shown: Readonly<Record<string, string>>;
      readonly warnings: readonly string[];
      readonly problems?: undefined;
    }
  | { readonly config?: undefined; readonly problems: readonly string[] };

/** Merges the settings from flags, the environment and the file, and validates the result. */
export function operatorSettings(given: GivenSettings): OperatorSettings {
  const { values, origins, problems, warnings, isUnreadable } = readSettings(given);
  // Skip validation, which would report the unreadable file's settings as missing.
  if (isUnreadable) return { problems };
  const parsed = parseOperatorConfig(values, origins, memoryLimitBytes());
  const all = [...problems, ...(parsed.problems ?? []).map(({ message }) => message)];
  if (parsed.config === undefined || all.length > 0) return { problems: all };
  const shown = settingDefinitions.flatMap((definition) => {
    const value = values[definition.variable];
    return value === undefined
      ? []
      : [[settingKey(definition), definition.isSecret ? "[hidden]" : hideUserInfo(value)] as const];
  });
  return { config: parsed.config, shown: Object.fromEntries(shown), warnings };
}

/** The keys of the changed settings that are only read at start-up. */
export function settingsNeedingRestart(before: OperatorConfig, after: OperatorConfig): readonly string[] {
  const rows = [
    ["metricsAddress", before.metricsAddress, after.metricsAddress],
    ...(["rateLimit", "tcp", "proxies", "shutdownDelaySeconds"] as const).map(
      (name) => [name, before.dnsServer?.[name], after.dnsServer?.[name]] as const,
    ),
    ["internalNetworks", before.internalClients.networks, after.internalClients.networks],
    ["internalResolvers", before.internalClients.resolvers, after.internalClients.resolvers],
    ["tracing", before.tracing, after.tracing],
    ["log", before.log, after.log],
  ] as const;
  return rows.filter(([, one, other]) => JSON.stringify(one) !== JSON.stringify(other)).map(([name]) => name);
}
