import { objectKey } from "@meridian/kube";
import { canonicalName } from "../decide/dns-name.ts";
import { hostOfLocalTargetsName, isLocalTargetsName } from "../decide/local-targets-name.ts";
import { referenceTarget } from "../references/reference-target.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { ownBooked, type BookedEndpoint } from "../zones/booked-endpoint.ts";
import { desiredEndpoint, hasEndpoint } from "./endpoint-object.ts";
import type { GslbWriterOptions, PlannedGslb } from "./gslb-writer.ts";

/** A Gslb's DNSEndpoint as it is planned, whether it is written yet or not; `undefined` where the Gslb has none. */
export function plannedEndpoint(
  { gslb, plan }: Pick<PlannedGslb, "gslb" | "plan">,
  copies: GslbWriterOptions["copies"],
): BookedEndpoint | undefined {
  const key = objectKey(gslb.metadata);
  const stored = copies.endpoints.lister.get(key);
  if (plan.records === undefined || !hasEndpoint(gslb, stored)) return undefined;
  let { records } = plan;
  if (referenceTarget(gslb).by === "embedded") {
    // Who may have which host is mostly a rule of admission for Ingresses, which a Gslb must not get round by embedding one.
    const admitted = new Set([
      ...(copies.ingresses.lister.get(key)?.spec?.rules ?? []).map(({ host = "" }) => canonicalName(host)),
      ...(stored?.spec?.endpoints ?? []).map(hostOf),
    ]);
    records = records.filter((record) => admitted.has(hostOf(record)));
  }
  return { booked: ownBooked(gslb, records), object: stored ?? desiredEndpoint(gslb, records) };
}

function hostOf({ dnsName = "" }: DnsEndpointRecord): string {
  return canonicalName(isLocalTargetsName(dnsName) ? hostOfLocalTargetsName(dnsName) : dnsName);
}
