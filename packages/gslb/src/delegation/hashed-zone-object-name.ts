import { createHash } from "node:crypto";
import { canonicalName } from "../decide/dns-name.ts";
import { zoneObjectName } from "../decide/zone-names.ts";

/**
 * An object name with a hash suffix, for a zone whose `zoneObjectName` collides with another's, as those of
 * `a.b.example.com` and `a-b.example.com` do.
 */
export function hashedZoneObjectName(zone: string): string {
  const digest = createHash("sha256").update(canonicalName(zone)).digest("hex");
  return `${zoneObjectName(zone)}-${digest.slice(0, 8)}`;
}
