import { foldNameText, TransferServer, type Authority } from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import { peerKeyName } from "../keys/peer-key.ts";
import { localTargetsLabel } from "../names/zone-names.ts";

const viewLabel = [...new TextEncoder().encode(localTargetsLabel)];

/**
 * Creates a transfer server that gives this cluster's views (`_localtargets.<zone>`) to clients that authenticate with
 * the peer key. All other transfers are refused, including those of the load-balanced zones.
 */
export function viewTransferServer(options: {
  readonly clock: Clock;
  readonly authority: Pick<Authority, "zone" | "lease">;
}): TransferServer {
  const key = foldNameText(peerKeyName);
  return new TransferServer({
    clock: options.clock,
    zones: options.authority,
    policy: {
      // Once the watchdog has expired, the view may be stale.
      allows: (zone, by) => by.key === key && isView(zone) && options.authority.lease?.isOver !== true,
    },
  });
}

/** Whether a name in wire format starts with the `_localtargets` label. */
function isView(name: Uint8Array): boolean {
  return (
    name[0] === viewLabel.length &&
    viewLabel.every((octet, index) => (name[index + 1]! | 0x20) === (octet | 0x20))
  );
}
