import { networkFromText } from "@meridian/dns";
import { parseChoice } from "@meridian/runtime";
import { restrictedOptions, type RestrictedOption } from "../decide/health/health-check-settings.ts";
import { listed } from "../text/phrases.ts";
import type { EnvironmentReader } from "./environment-reader.ts";

/** The administrator's limits on active health checks. */
export interface HealthCheckConfig {
  /** `MERIDIAN_HEALTH_CHECK_NETWORKS`: the only networks that may be checked. If empty, checks are off. */
  readonly networks: readonly string[];
  /** `MERIDIAN_HEALTH_CHECK_CONCURRENCY` */
  readonly concurrency: number;
  /** `MERIDIAN_HEALTH_CHECK_ALLOW`: the restricted options that checks may use. Default: none. */
  readonly allowed?: readonly RestrictedOption[];
}

export function parseHealthCheckConfig(reader: EnvironmentReader): HealthCheckConfig {
  const variable = "MERIDIAN_HEALTH_CHECK_NETWORKS";
  const example = "192.0.2.0/24,2001:db8::/48";
  const networks = reader.list(variable, example);
  for (const network of networks.filter((text) => typeof networkFromText(text) === "string"))
    reader.refuse(variable, `be a comma-separated list of networks, for example ${example}`, network);
  const concurrency = reader.integer("MERIDIAN_HEALTH_CHECK_CONCURRENCY", {
    fallback: 32,
    min: 1,
    max: 1024,
  });
  const allowed = reader.list("MERIDIAN_HEALTH_CHECK_ALLOW", "headers,body").flatMap((item) => {
    const option = parseChoice(item, restrictedOptions);
    if (option === undefined)
      reader.refuse("MERIDIAN_HEALTH_CHECK_ALLOW", `list only ${listed(restrictedOptions)}`, item);
    return option ?? [];
  });
  return { networks, concurrency, ...(allowed.length > 0 && { allowed }) };
}
