import { objectKey, type Ingress } from "@meridian/kube";
import { canonicalName } from "../../../names/dns-name.ts";
import { embeddedIngress, hasEmbeddedSpec, isEmbeddedBy } from "../../../resources/embedded-ingress.ts";
import type { Gslb } from "../../../resources/gslb.ts";
import { statusHosts } from "../../../names/status-hosts.ts";
import { isTrimmed, newHostsMax } from "../../../resources/trimmed-gslb.ts";
import type { Steps } from "../../../tasks/steps.ts";
import type { RecordedReads } from "../../reference-source.ts";
import { routed, type Routing } from "../reference-kind.ts";
import { ingressRouting } from "./ingress-kind.ts";

/**
 * The hosts of a Gslb with `spec.ingress`. They come from the stored Ingress, because admission rules for Ingresses
 * often decide who may use a host, and embedding one must not bypass them. Hosts that were admitted before stay
 * claimed.
 */
export function* embeddedRouting(
  gslb: Gslb,
  stored: Ingress | undefined,
  reads: RecordedReads,
): Steps<Routing> {
  if (stored !== undefined && isEmbeddedBy(stored, gslb)) return yield* ingressRouting(stored, gslb, reads);
  const admitted = statusHosts(gslb.status);
  const hasOnlyHosts = isTrimmed(gslb, "spec.ingress");
  if (stored === undefined && hasOnlyHosts && admitted.size > 0) {
    const message = `Ingress ${objectKey(gslb.metadata)} does not exist; until it is generated from spec.ingress again, the Gslb keeps its last hosts and Services`;
    return { is: "missing", why: { reason: "NotFound", message, gone: false } };
  }
  const desired = embeddedIngress(gslb);
  const { hosts: wanted } = yield* ingressRouting(desired, gslb, reads);
  const kept = wanted.filter(({ host }) => admitted.has(canonicalName(host)));
  if (stored === undefined) return admitted.size === 0 ? { is: "pending" } : routed(kept);

  // The Ingress has another owner. The data plane serves it, so it determines the backends of hosts that both list.
  const wantedNames = new Set(wanted.map(({ host }) => canonicalName(host)));
  const actual = yield* ingressRouting(stored, gslb, reads);
  const hosts = [
    ...actual.hosts.filter(({ host }) => wantedNames.has(canonicalName(host))),
    ...kept.map(({ host }) => ({ host, backends: [] })),
  ];
  if (hasEmbeddedSpec(stored, desired)) return { ...actual, hosts };
  const limitText = hasOnlyHosts
    ? `; spec.ingress is large, so only its first ${newHostsMax} new hosts are read`
    : "";
  const message = `Ingress ${objectKey(stored.metadata)} already exists and is not owned by this Gslb, so spec.ingress is not applied and only hosts listed in both are served${limitText}; reference the Ingress in spec.resourceRef, or delete or rename one of the two`;
  return { ...actual, hosts, problems: [{ reason: "NotOwned", message }, ...actual.problems] };
}
