import type { PeerLinkState } from "@meridian/gslb";
import { listed } from "@meridian/gslb/diagnosis";
import type { ClusterProbe } from "./probe-cluster.ts";
import { whyStateIsUnusable } from "./check-cluster.ts";
import { error, passed, skipped, warning, type Result } from "./results.ts";

/** One cluster's view of a peer. */
interface Link extends PeerLinkState {
  readonly from: string;
}

/** Drains expire and failback delays end by the wall clock, so a smaller skew does no noticeable harm. */
const skewSecondsMax = 30;
const ntpRemedy =
  "Synchronize the clocks with NTP. Drains and failback delays end by each cluster's own clock.";

/** The checks `peers`, `peer-key` and `clocks`. A fault that several clusters see is one finding. */
export function checkPeers(clusters: readonly ClusterProbe[]): readonly Result[] {
  const current = clusters.filter((probe) => whyStateIsUnusable(probe) === undefined);
  if (current.length === 0) return [];
  const links = current.flatMap(({ name, published }) =>
    (published?.zones ?? []).flatMap(({ peers }) => peers.map((peer) => ({ ...peer, from: name }))),
  );
  // A link keeps its last TSIG result through an outage. Only where the key is required can that be the cause.
  const isOutdated = ({ from, geoTag, reachability }: Link): boolean =>
    clusters.some(({ name, liveness }) => name === geoTag && liveness.state === "stopped") ||
    (reachability === "unreachable" &&
      !current.some(({ name, published }) => name === from && published?.requiresAuthentication));
  const live = links.filter((link) => !isOutdated(link));
  return [
    ...links.flatMap(checkReachability),
    ...links.filter(isOutdated).flatMap(({ geoTag }) =>
      skipped(["peer-key", "clocks"], "its peers get no response from it", {
        object: `cluster ${geoTag}`,
        causedBy: ["operator", "peers"],
      }),
    ),
    ...checkKeys(current, live),
    ...checkClocks(current, live),
  ];
}

/** `checkFleet` reports the links that are known to be broken. */
function checkReachability({ from, geoTag, reachability }: Link): readonly Result[] {
  return reachability === "unknown"
    ? skipped(["peers"], `${from} has had no response from it yet`, {
        object: `cluster ${geoTag}`,
        causedBy: ["operator"],
      })
    : [passed("peers")];
}

function checkKeys(clusters: readonly ClusterProbe[], links: readonly Link[]): readonly Result[] {
  const keyless = clusters.filter(({ published }) => published?.hasPeerKey === false).map(({ name }) => name);
  const requiringKey = clusters
    .filter(({ published }) => published?.requiresAuthentication)
    .map(({ name }) => name);
  if (keyless.length === clusters.length && requiringKey.length === 0)
    return skipped(["peer-key"], "no cluster has the optional peer key");
  const remedy =
    "Give every cluster the same key, in meridian.peerKey or the Secret labelled meridian/dns-keys; see docs/security.md.";
  const rejected = links.filter(
    ({ authentication, geoTag }) =>
      (authentication === "BADKEY" || authentication === "BADSIG") && !keyless.includes(geoTag),
  );
  const accepted = links.filter(({ authentication }) => authentication === "authenticated");
  // A cluster that authenticates with no peer is the likelier one to have the wrong key.
  const suspects = rejected
    .flatMap(({ from, geoTag }) => [from, geoTag])
    .filter((name) => !accepted.some(({ from, geoTag }) => from === name || geoTag === name));
  return [
    passed("peer-key"),
    ...keyless.map((name) =>
      error("peer-key", {
        object: `cluster ${name}`,
        message: "has no peer key, so it and its peers cannot authenticate each other",
        remedy,
      }),
    ),
    ...blame(rejected, suspects).map(({ cluster, others, links: own }) =>
      error("peer-key", {
        object: `cluster ${cluster}`,
        message: `does not share its peer key with ${others} (TSIG ${distinctList(own.map(({ authentication }) => authentication))})`,
        remedy,
      }),
    ),
    ...links
      .filter(({ authentication, from }) => authentication === "unsigned" && requiringKey.includes(from))
      .map(({ from, geoTag }) =>
        error("peer-key", {
          object: `cluster ${geoTag}`,
          message: `does not sign its responses, so ${from} ignores it`,
          remedy: `Migrate it to Meridian with the peer key, or set meridian.requirePeerKey=false in ${from}.`,
        }),
      ),
    ...links
      .filter(({ authentication, from }) => authentication === "unknown" && !keyless.includes(from))
      .flatMap(({ geoTag }) =>
        skipped(["peer-key"], "it has not responded to a signed query yet", {
          object: `cluster ${geoTag}`,
          causedBy: ["operator"],
        }),
      ),
  ];
}

function checkClocks(clusters: readonly ClusterProbe[], links: readonly Link[]): readonly Result[] {
  const skewedLinks = links.filter(
    ({ clockSkewSeconds = 0, authentication }) => clockSkewSeconds !== 0 || authentication === "BADTIME",
  );
  // A cluster whose clock also differs from this machine's is the likelier one to be wrong.
  const suspects = clusters
    .filter(({ liveness }) => liveness.state === "running" && liveness.skewSeconds !== 0)
    .map(({ name }) => name);
  const skewed = blame(skewedLinks, suspects);
  const betweenPeers = skewed.map(({ cluster, others, links: own }) => {
    const measured = own.find(({ clockSkewSeconds }) => clockSkewSeconds !== undefined);
    const ahead = (measured?.clockSkewSeconds ?? 0) * (measured?.from === cluster ? -1 : 1);
    const offset = ahead === 0 ? "more than 300 s ahead of or behind" : offsetText(ahead);
    return error("clocks", {
      object: `cluster ${cluster}`,
      message: `its clock is ${offset} ${others}`,
      remedy: ntpRemedy,
    });
  });
  const againstThisMachine = clusters
    .filter(({ name }) => !skewed.some(({ cluster }) => cluster === name))
    .flatMap(({ name, liveness }) => {
      const object = `cluster ${name}`;
      if (liveness.state !== "running")
        return skipped(["clocks"], "its Lease, which shows its time, was not read", { object });
      if (Math.abs(liveness.skewSeconds) <= skewSecondsMax) return passed("clocks");
      const message = `its clock is ${offsetText(liveness.skewSeconds)} this machine's`;
      return warning("clocks", { object, message, remedy: ntpRemedy });
    });
  return [...betweenPeers, ...againstThisMachine];
}

function offsetText(aheadSeconds: number): string {
  return `about ${Math.abs(aheadSeconds)} s ${aheadSeconds > 0 ? "ahead of" : "behind"}`;
}

/**
 * Attributes mismatches between pairs to as few clusters as possible: first the one that differs from most others.
 *
 * @param suspects win a tie
 */
function blame(
  links: readonly Link[],
  suspects: readonly string[],
): readonly { cluster: string; others: string; links: readonly Link[] }[] {
  const counterparts = (cluster: string): readonly string[] => [
    ...new Set(
      links.flatMap(({ from, geoTag }) => (from === cluster ? geoTag : geoTag === cluster ? from : [])),
    ),
  ];
  const [cluster] = [...new Set(links.flatMap(({ from, geoTag }) => [from, geoTag]))].sort(
    (a, b) =>
      counterparts(b).length - counterparts(a).length ||
      Number(suspects.includes(b)) - Number(suspects.includes(a)) ||
      a.localeCompare(b),
  );
  if (cluster === undefined) return [];
  const involves = ({ from, geoTag }: Link): boolean => from === cluster || geoTag === cluster;
  return [
    { cluster, others: listed(counterparts(cluster).toSorted()), links: links.filter(involves) },
    ...blame(
      links.filter((link) => !involves(link)),
      suspects,
    ),
  ];
}

function distinctList(texts: readonly string[]): string {
  return [...new Set(texts)].sort().join(", ");
}
