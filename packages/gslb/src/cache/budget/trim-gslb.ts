import type { ObjectMeta } from "@meridian/kube";
import { canonicalName } from "../../names/dns-name.ts";
import { unknownAnnotations } from "../../policy/known-annotations.ts";
import { checkedAnnotationsMax, ownAnnotations } from "../../resources/gslb-annotations.ts";
import type { EmbeddedIngress, Gslb } from "../../resources/gslb.ts";
import { migratedLabel, migrationFinalizer, migrationRequestedLabel } from "../../resources/legacy-gslb.ts";
import { omitUndefined } from "../../resources/omit-undefined.ts";
import { statusHosts } from "../../names/status-hosts.ts";
import { newHostsMax, type TrimmedGslb } from "../../resources/trimmed-gslb.ts";
import { jsonBytes } from "./cache-cost.ts";

/** A Gslb up to this size is cached whole. Most are, so they are not decoded for `trimGslb`. */
export const untrimmedBytesMax: number = 4 * 1024;
/** These parts are kept up to a size that grows with the served hosts, so that an ordinary large Gslb is not encoded again. */
const keptBytesMax = {
  metadata: (hostCount: number): number => 2 * 1024 + 100 * hostCount,
  ingress: (hostCount: number): number => 4 * 1024 + 300 * hostCount,
};

/**
 * Drops the large parts of a Gslb that DNS answers do not need. Otherwise the Gslb could outgrow its namespace's share
 * of the caches, and lose its hosts.
 *
 * @returns the same object if no part is too large
 */
export function trimGslb(gslb: Gslb): Gslb {
  const hostCount = gslb.status?.servers?.length ?? 0;
  const metadata = neededMetadata(gslb.metadata);
  const ingress = gslb.spec?.ingress;
  let trimmed: TrimmedGslb | undefined;
  if (sizeOf(gslb.metadata) - sizeOf(metadata) > keptBytesMax.metadata(hostCount))
    trimmed = { ...gslb, metadata, trimmed: ["metadata"] };
  if (ingress !== undefined && sizeOf(ingress) > keptBytesMax.ingress(hostCount)) {
    trimmed = {
      ...(trimmed ?? gslb),
      spec: { ...gslb.spec, ingress: onlyHosts(ingress, statusHosts(gslb.status)) },
      trimmed: [...(trimmed?.trimmed ?? []), "spec.ingress"],
    };
  }
  return trimmed ?? gslb;
}

function neededMetadata(metadata: ObjectMeta): ObjectMeta {
  const { labels = {}, annotations: _all, finalizers, ownerReferences, ...rest } = metadata;
  return {
    ...rest,
    labels: omitUndefined({
      [migratedLabel]: labels[migratedLabel],
      [migrationRequestedLabel]: labels[migrationRequestedLabel],
    }),
    annotations: neededAnnotations(metadata),
    ...omitUndefined({
      finalizers: finalizers?.filter((name) => name === migrationFinalizer),
      ownerReferences: ownerReferences?.filter(({ controller }) => controller === true),
    }),
  };
}

/** Unknown annotations are only named in a warning, so the first few are kept without their values. */
function neededAnnotations(metadata: ObjectMeta): Record<string, string> {
  const annotations = { ...ownAnnotations({ metadata }) };
  for (const [index, name] of unknownAnnotations({ metadata }).entries())
    if (index < checkedAnnotationsMax) annotations[name] = "";
    else delete annotations[name];
  return annotations;
}

/** Keeps only host names, which are needed if the Ingress has another owner. The backends come from the stored Ingress. */
function onlyHosts({ rules = [] }: EmbeddedIngress, served: ReadonlySet<string>): EmbeddedIngress {
  const hosts = new Set<string>();
  // A Gslb without hosts has no answers to lose if it is too large.
  let roomForNew = served.size === 0 ? Infinity : newHostsMax;
  for (const { host = "" } of rules)
    if (!hosts.has(host) && (served.has(canonicalName(host)) || roomForNew-- > 0)) hosts.add(host);
  return { rules: Array.from(hosts, (host) => ({ host, http: { paths: [] } })) };
}

function sizeOf(part: object): number {
  return jsonBytes(Buffer.from(JSON.stringify(part)));
}
