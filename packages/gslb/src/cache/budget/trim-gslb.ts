import type { ObjectMeta } from "@meridian/kube";
import { canonicalName } from "../../names/dns-name.ts";
import { ownAnnotations } from "../../resources/gslb-annotations.ts";
import type { EmbeddedIngress, Gslb } from "../../resources/gslb.ts";
import { migratedLabel, migrationRequestedLabel } from "../../resources/legacy-gslb.ts";
import { omitUndefined } from "../../resources/omit-undefined.ts";
import type { TrimmedGslb } from "../../resources/trimmed-gslb.ts";
import { jsonBytes } from "./cache-cost.ts";

/** A smaller Gslb is covered by the room that it adds to its namespace's share. */
export const untrimmedBytesMax: number = 4 * 1024;
/** These parts are kept up to a size that grows with the served hosts, so that an ordinary large Gslb is not encoded again. */
const keptBytesMax = {
  metadata: (hostCount: number): number => 2 * 1024 + 100 * hostCount,
  ingress: (hostCount: number): number => 16 * 1024 + 300 * hostCount,
};
/** The hosts of a trimmed `spec.ingress` that are kept although they are not served. */
const newHostsMax = 100;

/**
 * Drops the large parts of a served Gslb that DNS answers do not need. Otherwise the Gslb could outgrow its namespace's share
 * of the caches, and lose its hosts.
 *
 * @returns the same object if no part is too large
 */
export function trimGslb(gslb: Gslb): Gslb {
  const servers = gslb.status?.servers ?? [];
  if (servers.length === 0) return gslb;
  const metadata = neededMetadata(gslb.metadata);
  const ingress = gslb.spec?.ingress;
  let trimmed: TrimmedGslb | undefined;
  if (sizeOf(gslb.metadata) - sizeOf(metadata) > keptBytesMax.metadata(servers.length))
    trimmed = { ...gslb, metadata, trimmed: ["metadata"] };
  if (ingress !== undefined && sizeOf(ingress) > keptBytesMax.ingress(servers.length)) {
    const served = new Set(servers.map(({ host = "" }) => canonicalName(host)));
    trimmed = {
      ...(trimmed ?? gslb),
      spec: { ...gslb.spec, ingress: onlyHosts(ingress, served) },
      trimmed: [...(trimmed?.trimmed ?? []), "spec.ingress"],
    };
  }
  return trimmed ?? gslb;
}

function neededMetadata(metadata: ObjectMeta): ObjectMeta {
  const { labels = {}, annotations: _all, ...rest } = metadata;
  return {
    ...rest,
    labels: omitUndefined({
      [migratedLabel]: labels[migratedLabel],
      [migrationRequestedLabel]: labels[migrationRequestedLabel],
    }),
    annotations: ownAnnotations({ metadata }) ?? {},
  };
}

/** The backends come from the stored Ingress. The hosts matter if that Ingress has another owner. */
function onlyHosts({ rules = [] }: EmbeddedIngress, served: ReadonlySet<string>): EmbeddedIngress {
  const hosts = new Set<string>();
  let newHosts = 0;
  for (const { host = "" } of rules)
    if (!hosts.has(host) && (served.has(canonicalName(host)) || newHosts++ < newHostsMax)) hosts.add(host);
  return { rules: Array.from(hosts, (host) => ({ host, http: { paths: [] } })) };
}

function sizeOf(part: object): number {
  return jsonBytes(Buffer.from(JSON.stringify(part)));
}
