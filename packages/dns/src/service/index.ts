/**
 * The standalone DNS service behind `meridian dns`: its configuration file, zone files and reloading. Requires Node.js.
 *
 * @module @meridian/dns/service
 */

export { DnsService } from "./dns-service.ts";
export { DnsServiceError } from "./service-error.ts";
export { readDnsConfigFile, resolveDnsSettings, workersMaxFor } from "./config/load-settings.ts";
export type { DnsConfig } from "./config/read-dns-config.ts";
export type { DnsSettings, FileZoneSettings } from "./config/dns-settings.ts";
