import { ownKeysLabel } from "../keys/signed-zones.ts";
import { isInZone } from "../names/dns-name.ts";
import { localTargetsZone } from "../names/zone-names.ts";

/** The subtree reserved for the peer protocol that contains this name, if any. */
export function reservedSubtree(name: string, origin: string): string | undefined {
  return [localTargetsZone(origin), `${ownKeysLabel}.${origin}`].find((above) => isInZone(name, above));
}
