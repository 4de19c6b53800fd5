import type { PeerLinkState } from "../src/state/cluster-state.ts";
import { groupBy } from "../src/text/group-by.ts";
import { oversizedPeerEffect } from "../src/text/oversized-peer.ts";
import { listed } from "../src/text/phrases.ts";
import { oversizedPeerRemedy, transferRemedy } from "../src/text/transfer-remedy.ts";
import type { ClusterFacts } from "./cluster-facts.ts";
import type { Problem } from "./fleet-model.ts";

export const networkRemedy =
  "Check that cluster's operator, and that its DNS port is reachable over UDP and TCP.";
const clockRemedy = "Synchronize the clusters' clocks with NTP.";

/** A problem that one cluster has with a peer. */
interface PeerFault extends Pick<Problem, "severity" | "reason" | "remedy"> {
  /** The message without its subject, such as "cannot reach eu". */
  readonly text: string;
  /** Appended to the message. Faults that differ only in this are merged. */
  readonly cause?: string | undefined;
}

/** One problem per peer and reason, however many clusters and zones see it. */
export function peerProblems(clusters: readonly ClusterFacts[]): readonly Problem[] {
  const seen = clusters.flatMap(({ name, published }) =>
    (published?.zones ?? [])
      .flatMap(({ peers }) => peers)
      .flatMap((peer) =>
        [linkFault(peer), transferFault(peer), authenticationFault(peer)].flatMap((fault) =>
          fault === undefined ? [] : [{ ...fault, from: name, to: peer.geoTag }],
        ),
      ),
  );
  return groupBy(seen, ({ to, text }) => `${to} ${text}`).map((group) => {
    const { severity, reason, remedy, to, text, cause } = group[0];
    const from = listed([...new Set(group.map((each) => each.from))]);
    return { severity, reason, cluster: to, message: `${from} ${text}${cause ? `: ${cause}` : ""}`, remedy };
  });
}

/** One problem per witness and cause. */
export function witnessProblems(clusters: readonly ClusterFacts[]): readonly Problem[] {
  const seen = clusters.flatMap(({ name, published }) =>
    (published?.witnesses ?? []).flatMap(({ server, failure }) =>
      failure === undefined ? [] : { name, server, failure },
    ),
  );
  return groupBy(seen, ({ server, failure }) => `${server} ${failure}`).map((group) => ({
    severity: "warning",
    reason: "WitnessUnreachable",
    message: `${listed(group.map(({ name }) => name))} cannot use the witness ${group[0].server}: ${group[0].failure}`,
    remedy:
      "Check the witness's key, --zones, --peers and memory limit, and that it and the clusters reach each other over UDP and TCP.",
  }));
}

function linkFault(peer: PeerLinkState): PeerFault | undefined {
  const { geoTag, servers, reachability, reason: cause, via } = peer;
  if (reachability === "unreachable") {
    const remedy =
      servers.length === 0 ? `Check the glue record of ${geoTag} in the parent zone.` : networkRemedy;
    return { severity: "error", reason: "PeerUnreachable", text: `cannot reach ${geoTag}`, cause, remedy };
  }
  if (via === undefined) return undefined;
  return warning(
    "PeerRelayed",
    `can reach ${geoTag} only through ${via}`,
    "Check the network path between the two clusters, for UDP and TCP.",
  );
}

function transferFault({
  geoTag,
  reachability,
  transferFailure,
  oversized,
}: PeerLinkState): PeerFault | undefined {
  if (transferFailure === undefined || reachability === "unreachable") return undefined;
  const text = `cannot transfer zones from ${geoTag}: ${transferFailure}`;
  if (oversized === true)
    return warning(
      "PeerTooLarge",
      `${text}; ${oversizedPeerEffect}`,
      `To restore transfers, ${oversizedPeerRemedy(transferFailure)}.`,
    );
  return warning("TransferFailed", text, `To restore transfers, ${transferRemedy(transferFailure)}.`);
}

function authenticationFault({
  geoTag,
  authentication,
  clockSkewSeconds = 0,
}: PeerLinkState): PeerFault | undefined {
  const rejected = `cannot authenticate with ${geoTag} (TSIG ${authentication})`;
  if (authentication === "BADKEY" || authentication === "BADSIG")
    return warning("PeerKeyMismatch", rejected, "Install the same peer key in every cluster.");
  if (authentication === "BADTIME") return warning("PeerClockSkew", rejected, clockRemedy);
  if (clockSkewSeconds === 0) return undefined;
  const text = `measured a clock skew of ${Math.abs(clockSkewSeconds)} s to ${geoTag}`;
  return warning("PeerClockSkew", text, clockRemedy);
}

function warning(reason: string, text: string, remedy: string): PeerFault {
  return { severity: "warning", reason, text, remedy };
}
