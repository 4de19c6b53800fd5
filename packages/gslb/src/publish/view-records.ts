import type { RecordSet, Zone } from "@meridian/dns";
import { localTargetsName } from "../protocol/local-targets-name.ts";
import { publishedPolicyText } from "../protocol/policy-text.ts";
import { publishedName, publishedText } from "../protocol/published-host.ts";
import type { DeclaredPolicy } from "./record-index.ts";

/** A host's records in the `_localtargets` zone: the local targets that `zone` serves, and its policy. */
export function viewRecords(
  host: string,
  zone: Zone,
  policy: DeclaredPolicy | undefined,
): readonly RecordSet[] {
  const name = publishedName(host, zone.origin);
  const addresses = zone
    .recordSetsOf(localTargetsName(host, zone.origin))
    .filter(({ type, data }) => (type === "A" || type === "AAAA") && data.length > 0);
  const text = policy?.policyText ?? publishedPolicyText(undefined);
  const txtData = publishedText(host, zone.origin, text);
  // A hashed name needs a TXT record that spells out the host, even if there is no policy to publish.
  const needsText = policy !== undefined || (addresses.length > 0 && txtData !== text);
  const ttl = policy?.ttl ?? addresses[0]?.ttl ?? 0;
  const sets = needsText ? [...addresses, { type: "TXT", ttl, data: [txtData] }] : addresses;
  return sets.map(({ type, ttl, data }) => ({ name, type, ttl, data }));
}
