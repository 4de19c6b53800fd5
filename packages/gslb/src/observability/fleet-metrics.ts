import type { HeartbeatReport } from "../peers/peer-monitor-state.ts";
import type { BalancerReadings, PeerReading } from "./metric-sources.ts";
import type { ScrapedMetric, ScrapedMetrics } from "./scraped-metric.ts";

const syncModes: Readonly<Record<PeerReading["mode"], string>> = {
  copy: "transfer",
  questions: "polling",
  nothing: "none",
};
const states: readonly HeartbeatReport["status"][] = ["alive", "suspect", "dead", "restarting", "unknown"];

/** The metrics that k8gb lacks, except those with series per object. */
export const fleetMetrics: ScrapedMetrics = {
  meridian_peer_up: perPeer(
    "1 if the peer is reachable for the zone, directly or through another cluster.",
    ({ isUp }) => isUp,
  ),
  meridian_peer_age_seconds: perPeer(
    "Time since the peer last answered for the zone. Absent if it has not answered since start-up.",
    ({ ageSeconds }) => ageSeconds,
  ),
  meridian_peer_relayed: perPeer(
    "1 while the peer does not answer directly, and its view arrives through another cluster.",
    ({ via }) => via !== undefined,
  ),
  meridian_peer_view_serial: perPeer(
    "Serial of the last zone transfer from the peer. Absent if there has been none.",
    ({ serial }) => serial,
  ),
  meridian_peer_view_bytes: perPeer(
    "Estimated memory of the peer's transferred zone. MERIDIAN_BUDGET_PEER_MIB limits the sum over a peer's zones.",
    ({ viewBytes }) => viewBytes,
  ),
  meridian_peer_oversized: perPeer(
    "1 while the peer's zone is too large to transfer, so that it is queried per host.",
    ({ isOversized }) => isOversized,
  ),
  meridian_peer_sync_mode: peerState(
    "1 for the way the peer's targets are read: transfer (zone transfers), polling (a query per host) or none (neither works).",
    { label: "mode", values: Object.values(syncModes), read: ({ mode }) => syncModes[mode] },
  ),
  meridian_peer_mode: peerState(
    "Deprecated: use meridian_peer_sync_mode. The modes are copy, questions and nothing.",
    { label: "mode", values: Object.keys(syncModes), read: ({ mode }) => mode },
  ),
  meridian_peer_state: peerState(
    "1 for the peer's heartbeat state: alive, suspect, dead, restarting or unknown (left to polling). Absent if heartbeats are disabled.",
    { label: "state", values: states, read: ({ heartbeat }) => heartbeat?.status },
  ),
  meridian_peer_round_trip_seconds: perPeer(
    "Smoothed round-trip time of heartbeats. Absent until one is answered.",
    ({ heartbeat }) => (heartbeat?.roundTripMs === undefined ? undefined : heartbeat.roundTripMs / 1000),
  ),
  meridian_peer_flapping: perPeer(
    "1 while the peer is used only as a last resort because it failed repeatedly.",
    ({ isFlapping }) => isFlapping === true,
  ),
  meridian_peer_suspicions_total: perPeer(
    "Heartbeats that the peer did not answer in time, and that were therefore retried.",
    ({ heartbeat }) => heartbeat?.suspicions,
  ),
  meridian_peer_verdicts_total: perPeer(
    "Times that the peer was declared dead because it answered no heartbeats.",
    ({ heartbeat }) => heartbeat?.verdicts,
  ),
  meridian_delegation_passes_total: {
    help: "Reconciles of a zone's delegation in the parent zone, by outcome: ensured, failed or withdrawn.",
    labelNames: ["zone", "provider", "outcome"],
    collect({ delegations }, add) {
      for (const { zone, provider, ensured, failed, withdrawn } of delegations)
        for (const [outcome, count] of Object.entries({ ensured, failed, withdrawn }))
          add({ zone, provider, outcome }, count);
    },
  },
  meridian_operator_task_failures_total: {
    help: "Internal errors in the operator's background tasks. The log has each error. Absent while there has been none.",
    labelNames: ["task"],
    collect({ taskFailures = [] }, add) {
      for (const [task, count] of taskFailures) add({ task }, count);
    },
  },
  meridian_operator_responsive: flag(
    "1 while the operator renews its lease on the DNS server; 0 once the lease has expired and this cluster's targets are withheld from peers.",
    "isVouching",
  ),
  meridian_operator_vouching: flag("Deprecated: use meridian_operator_responsive.", "isVouching"),
  meridian_operator_leading: flag(
    "1 if this replica is the leader, which writes Gslb statuses and DNSEndpoints.",
    "isLeading",
  ),
  meridian_operator_api_server_lost: flag(
    "1 while this replica cannot reach the API server and uses the last known state. Without leader election, only a replica that started from its snapshot reports this.",
    "hasLostApiServer",
  ),
  meridian_operator_muted: flag(
    "1 while this replica drops all DNS queries, because it has loaded no state yet or another replica has newer data.",
    "isMuted",
  ),
  meridian_operator_replica_faults: {
    help: "The lasting faults of this cluster's replicas, such as missing ones or all on one node. Only the leader reports them.",
    labelNames: ["reason"],
    collect: ({ replicaFaults }, add) => replicaFaults?.forEach(({ reason }) => add({ reason }, 1)),
  },
  meridian_operator_missing_crd: {
    help: "1 for each CustomResourceDefinition that the operator needs and that has been deleted.",
    labelNames: ["crd"],
    collect: ({ missingCrds }, add) => missingCrds?.forEach((crd) => add({ crd }, 1)),
  },
  meridian_operator_rejected_writes: {
    help: "Number of objects whose writes the API server keeps rejecting, by resource. Only statuses and the operator's own objects count.",
    labelNames: ["resource"],
    collect: ({ rejectedWrites }, add) =>
      rejectedWrites?.forEach(({ resource, count }) => add({ resource }, count)),
  },
  meridian_host_removed_timestamp_seconds: {
    help: "Unix time at which a host stopped being served. Present for an hour or until the host returns, for up to 100 hosts.",
    labelNames: ["host"],
    collect: ({ removedHosts }, add) => removedHosts?.forEach(([host, at]) => add({ host }, at / 1000)),
  },
  meridian_answers_total: {
    help: "A and AAAA responses to clients, by the cluster that they lead to. The split is sampled, and a response with several clusters counts for one.",
    labelNames: ["geotag"],
    collect({ answers = [] }, add) {
      for (const [geotag, count] of answers) add({ geotag }, count);
    },
  },
  meridian_witness_up: {
    help: "0 if a witness has not answered this replica with the peer key for 10 s, otherwise 1.",
    labelNames: ["witness"],
    collect({ witnesses = [] }, add) {
      for (const { server, failure } of witnesses) add({ witness: server }, Number(failure === undefined));
    },
  },
  meridian_budget_limit_bytes: perBudget(
    "The limit of each memory budget: the total (records), its shares if a setting changes them (namespace and object), the informer caches (cache), the ZoneDelegations (zones), and data from DNS (peer-zones, all-peer-zones, peer-addresses, name-addresses, outside-probes and outside-reports).",
    "limitBytes",
  ),
  meridian_budget_used_bytes: perBudget(
    "The estimated memory of what each budget has admitted. For peer-zones, that of the largest peer. For namespace and object, that of the largest one, which is in the name label.",
    "usedBytes",
  ),
  meridian_acme_challenges: {
    help: "ACME DNS-01 challenge records, by the cluster in which they were written and by state: served or refused.",
    labelNames: ["zone", "geotag", "state"],
    collect({ challenges }, add) {
      // Adding a sample is slow, so consecutive challenges with the same labels share one.
      const runs: { zone: string; geotag: string; state: string; count: number }[] = [];
      for (const { zone, geoTag: geotag, refusal } of challenges ?? []) {
        const state = refusal === undefined ? "served" : "refused";
        const last = runs.at(-1);
        if (last?.zone === zone && last.geotag === geotag && last.state === state) last.count += 1;
        else runs.push({ zone, geotag, state, count: 1 });
      }
      for (const { count, ...labels } of runs) add(labels, count);
    },
  },
  meridian_drain_expiry_timestamp_seconds: {
    help: "Unix time at which a cluster's active drains end, or +Inf if one has no expiry. The host label is empty for a drain of all hosts.",
    labelNames: ["zone", "geotag", "host"],
    collect(readings, add) {
      for (const [zone, drains] of readings.drains ?? []) {
        const expiries = drains.map(({ until = Infinity, ...drain }) => ({ ...drain, until }));
        const series = expiries
          .sort((a, b) => (a.until < b.until ? -1 : 1))
          .flatMap(({ geoTag, hosts = [""], until }) => hosts.map((host) => ({ geoTag, host, until })));
        // Where drains overlap, the latest expiry comes last and replaces the others.
        const latest = new Map(series.map((each) => [`${each.geoTag} ${each.host}`, each]));
        for (const { geoTag, host, until } of latest.values())
          add({ zone, geotag: geoTag, host }, until / 1000);
      }
    },
  },
  meridian_peer_differing_hosts: {
    help: "Hosts that this cluster and a peer have answered differently for more than 10 s, by cause. Absent while they agree.",
    labelNames: ["zone", "geotag", "cause"],
    collect(readings, add) {
      for (const [zone, differences] of readings.differences ?? [])
        for (const { peer, cause, hostCount } of differences) add({ zone, geotag: peer, cause }, hostCount);
    },
  },
  // These cover all probes together. The verdicts are among the metrics of each Gslb.
  meridian_health_check_probes_total: {
    help: "Finished health check probes, by outcome: responded (with any status code), failed, or discarded (the operator was stalled or out of sockets).",
    labelNames: ["outcome"],
    collect({ probes }, add) {
      for (const [outcome, count] of Object.entries(probes?.finished ?? {})) add({ outcome }, count);
    },
  },
  meridian_health_check_pending_probes: {
    help: "Health check probes that are due, by state: running, or waiting for a slot of MERIDIAN_HEALTH_CHECK_CONCURRENCY.",
    labelNames: ["state"],
    collect({ probes }, add) {
      for (const state of ["running", "waiting"] as const) add({ state }, probes?.[state] ?? 0);
    },
  },
};

function flag(help: string, field: keyof BalancerReadings): ScrapedMetric {
  return { help, labelNames: [], collect: (readings, add) => add({}, Number(readings[field] === true)) };
}

function perBudget(help: string, field: "limitBytes" | "usedBytes"): ScrapedMetric {
  return {
    help,
    labelNames: ["budget", "name"],
    collect({ budgets = [], subLimits = [] }, add) {
      for (const [budget, reading] of budgets) add({ budget }, reading[field]);
      for (const { budget, name, ...reading } of subLimits)
        add(name === undefined ? { budget } : { budget, name }, reading[field]);
    },
  };
}

/** One series for each zone and peer, unless `read` returns `undefined`. */
function perPeer(help: string, read: (peer: PeerReading) => number | boolean | undefined): ScrapedMetric {
  return {
    help,
    labelNames: ["zone", "geotag"],
    collect({ peers }, add) {
      for (const peer of peers) {
        const value = read(peer);
        if (value !== undefined) add({ zone: peer.zone, geotag: peer.geoTag }, Number(value));
      }
    },
  };
}

/** Like `perPeer`, with a series for each of `values`: 1 for the current value, and 0 for the others. */
function peerState(
  help: string,
  {
    label,
    values,
    read,
  }: { label: string; values: readonly string[]; read: (peer: PeerReading) => string | undefined },
): ScrapedMetric {
  return {
    help,
    labelNames: ["zone", "geotag", label],
    collect({ peers }, add) {
      for (const peer of peers) {
        const current = read(peer);
        for (const value of current === undefined ? [] : values)
          add({ zone: peer.zone, geotag: peer.geoTag, [label]: value }, Number(value === current));
      }
    },
  };
}
