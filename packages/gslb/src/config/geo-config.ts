import { networkFromText, type GeoNetwork } from "@meridian/dns";
import type { EnvironmentReader } from "./environment-reader.ts";

/** The sources of location data for clients and targets. */
export interface GeoConfig {
  /** `MERIDIAN_GEOIP_DATABASE`: path of a MaxMind DB. */
  readonly databasePath: string | undefined;
  /** `MERIDIAN_GEOIP_FIELDS`: the database fields to compare, in order. */
  readonly fields: readonly string[];
  /** `MERIDIAN_GEOIP_MAP`: path of a geo map of networks and countries. If set, the ConfigMap is not read. */
  readonly mapPath: string | undefined;
  /** `MERIDIAN_GEOIP_CONFIG_MAP`: a ConfigMap in the operator's namespace with a geo map under the key `geo.yaml`. */
  readonly configMapName: string;
  /** `MERIDIAN_GEOIP_RESOLVERS`: networks of the resolvers whose EDNS Client Subnet is trusted. Default: all. */
  readonly trusted: readonly GeoNetwork[] | undefined;
}

export function parseGeoConfig(reader: EnvironmentReader): GeoConfig {
  const fields = reader.list("MERIDIAN_GEOIP_FIELDS", "country.iso_code,continent.code");
  for (const field of fields.filter((each) => !/^[^.\s]+(\.[^.\s]+)*$/.test(each)))
    reader.refuse(
      "MERIDIAN_GEOIP_FIELDS",
      "be a comma-separated list of dotted field paths, for example country.iso_code,continent.code",
      field,
    );
  const configMapName = reader.text("MERIDIAN_GEOIP_CONFIG_MAP", "meridian-geo-map");
  if (!/^[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?$/.test(configMapName))
    reader.refuse("MERIDIAN_GEOIP_CONFIG_MAP", "be the name of a ConfigMap, for example meridian-geo-map");
  return {
    databasePath: reader.text("MERIDIAN_GEOIP_DATABASE") || undefined,
    fields: fields.length === 0 ? ["datacenter"] : fields,
    mapPath: reader.text("MERIDIAN_GEOIP_MAP") || undefined,
    configMapName,
    trusted: parseResolvers(reader),
  };
}

function parseResolvers(reader: EnvironmentReader): readonly GeoNetwork[] | undefined {
  const texts = reader.list("MERIDIAN_GEOIP_RESOLVERS", "192.0.2.0/24,2001:db8::/32");
  if (texts.length === 0) return undefined;
  return texts.flatMap((text) => {
    const network = networkFromText(text);
    if (typeof network !== "string") return network;
    reader.refuse("MERIDIAN_GEOIP_RESOLVERS", `be a comma-separated list of networks: ${network}`, text);
    return [];
  });
}
