import { isSameTag } from "../../names/geo-tag.ts";
import type { PeerView } from "../peer-view.ts";
import type { Member } from "./members.ts";

// Clusters can lose a peer at different times, or with different last targets. Under a split-brain threshold, they
// therefore retain its targets only for as long as all of them do.

/** The lost peers that this cluster retains no targets of by itself. With one peer, there is nobody to tell. */
export function droppedPeers(members: readonly Member[]): readonly string[] {
  if (members.length < 3) return [];
  return members.flatMap(({ geoTag, contact, serves }) => (contact === "lost" && !serves ? [geoTag] : []));
}

/** Expires the targets of each lost peer that a reachable one has dropped. */
export function withoutDropped(views: readonly PeerView[], members: readonly Member[]): readonly PeerView[] {
  const dropped = members.flatMap(({ contact, report }) =>
    contact === "reachable" ? (report?.dropped ?? []) : [],
  );
  return views.map((view) =>
    view.state === "unreachable" && dropped.some((geoTag) => isSameTag(geoTag, view.geoTag))
      ? { ...view, state: "expired" }
      : view,
  );
}
