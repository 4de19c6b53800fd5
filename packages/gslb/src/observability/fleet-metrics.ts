import { Counter, Gauge, Histogram, type Registry } from "prom-client";
import type { HeartbeatReport } from "../peers/peer-monitor-state.ts";
import type { BalancerReadings, PeerReading } from "./metric-sources.ts";

const convergenceBuckets = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60];
const syncModes: Readonly<Record<PeerReading["mode"], string>> = {
  copy: "transfer",
  questions: "polling",
  nothing: "none",
};
const extraLabels: Readonly<Record<string, readonly string[]>> = {
  sync_mode: ["mode"],
  mode: ["mode"],
  state: ["state"],
};
const states: readonly HeartbeatReport["status"][] = ["alive", "suspect", "dead", "restarting", "unknown"];

/** Registers fleet metrics that k8gb lacks, such as peer state and convergence time. */
export function registerFleetMetrics(registry: Registry, readings: BalancerReadings): void {
  const registers = [registry];
  const convergence = new Histogram({
    name: "meridian_gslb_convergence_seconds",
    help: "Time from observing a change to serving the new answer, by cause: endpoints (in this cluster) or peer.",
    labelNames: ["cause"],
    buckets: convergenceBuckets,
    registers,
  });
  for (const cause of ["endpoints", "peer"]) convergence.zero({ cause });
  readings.onConverged((cause, seconds) => convergence.observe({ cause }, seconds));
  registerPeers(registry, readings);
  registerHeartbeatCounters(registry, readings);
  registerDelegations(registry, readings);
  const flag = (name: string, help: string, read: () => boolean): void => {
    new Gauge({
      name,
      help,
      registers,
      collect() {
        this.set(read() ? 1 : 0);
      },
    });
  };
  flag(
    "meridian_operator_responsive",
    "1 while the operator renews its lease on the DNS server; 0 once the lease has expired and this cluster's targets are withheld from peers.",
    () => readings.isVouching,
  );
  flag(
    "meridian_operator_vouching",
    "Deprecated: use meridian_operator_responsive.",
    () => readings.isVouching,
  );
  flag(
    "meridian_operator_leading",
    "1 if this replica is the leader, which writes Gslb statuses and DNSEndpoints.",
    () => readings.isLeading,
  );
  flag(
    "meridian_operator_api_server_lost",
    "1 while this replica cannot reach the API server and uses the last known state. Always 0 without leader election.",
    () => readings.hasLostApiServer === true,
  );
  flag(
    "meridian_operator_muted",
    "1 while this replica drops all DNS queries, because it has loaded no state yet or another replica has newer data.",
    () => readings.isMuted === true,
  );
  new Gauge({
    name: "meridian_operator_replica_faults",
    help: "The lasting faults of this cluster's replicas, such as missing ones or all on one node. Only the leader reports them.",
    labelNames: ["reason"],
    registers,
    collect() {
      this.reset();
      for (const { reason } of readings.replicaFaults ?? []) this.inc({ reason });
    },
  });
}

function registerPeers(registry: Registry, readings: BalancerReadings): void {
  const gauge = (
    name: string,
    help: string,
    read: (
      peer: PeerReading,
    ) => readonly (readonly [labels: Readonly<Record<string, string>>, value: number])[],
  ): void => {
    new Gauge({
      name: `meridian_peer_${name}`,
      help,
      labelNames: ["zone", "geotag", ...(extraLabels[name] ?? [])],
      registers: [registry],
      collect() {
        this.reset();
        for (const peer of readings.peers)
          for (const [labels, value] of read(peer))
            this.set({ zone: peer.zone, geotag: peer.geoTag, ...labels }, value);
      },
    });
  };
  gauge("up", "1 if the peer is reachable for the zone, directly or through another cluster.", ({ isUp }) => [
    [{}, isUp ? 1 : 0],
  ]);
  gauge(
    "age_seconds",
    "Time since the peer last answered for the zone. Absent if it has not answered since start-up.",
    ({ ageSeconds }) => (ageSeconds === undefined ? [] : [[{}, ageSeconds]]),
  );
  gauge(
    "relayed",
    "1 while the peer does not answer directly, and its view arrives through another cluster.",
    ({ via }) => [[{}, via === undefined ? 0 : 1]],
  );
  gauge(
    "view_serial",
    "Serial of the last zone transfer from the peer. Absent if there has been none.",
    ({ serial }) => (serial === undefined ? [] : [[{}, serial]]),
  );
  gauge(
    "sync_mode",
    "1 for the way the peer's targets are read: transfer (zone transfers), polling (a query per host) or none (neither works).",
    (peer) => Object.values(syncModes).map((mode) => [{ mode }, syncModes[peer.mode] === mode ? 1 : 0]),
  );
  gauge(
    "mode",
    "Deprecated: use meridian_peer_sync_mode. The modes are copy, questions and nothing.",
    (peer) => Object.keys(syncModes).map((mode) => [{ mode }, peer.mode === mode ? 1 : 0]),
  );
  gauge(
    "state",
    "1 for the peer's heartbeat state: alive, suspect, dead, restarting or unknown (left to polling). Absent if heartbeats are disabled.",
    ({ heartbeat }) =>
      heartbeat === undefined ? [] : states.map((state) => [{ state }, heartbeat.status === state ? 1 : 0]),
  );
  gauge(
    "round_trip_seconds",
    "Smoothed round-trip time of heartbeats. Absent until one is answered.",
    ({ heartbeat }) => (heartbeat?.roundTripMs === undefined ? [] : [[{}, heartbeat.roundTripMs / 1000]]),
  );
  gauge(
    "flapping",
    "1 while the peer is used only as a last resort because it failed repeatedly.",
    ({ isFlapping }) => [[{}, isFlapping === true ? 1 : 0]],
  );
}

function registerHeartbeatCounters(registry: Registry, readings: BalancerReadings): void {
  const counter = (name: "suspicions" | "verdicts", help: string): void => {
    new Counter({
      name: `meridian_peer_${name}_total`,
      help,
      labelNames: ["zone", "geotag"],
      registers: [registry],
      collect() {
        this.reset();
        for (const { zone, geoTag, heartbeat } of readings.peers)
          if (heartbeat !== undefined) this.inc({ zone, geotag: geoTag }, heartbeat[name]);
      },
    });
  };
  counter("suspicions", "Heartbeats that the peer did not answer in time, and that were therefore retried.");
  counter("verdicts", "Times that the peer was declared dead because it answered no heartbeats.");
}

function registerDelegations(registry: Registry, readings: BalancerReadings): void {
  new Counter({
    name: "meridian_delegation_passes_total",
    help: "Reconciles of a zone's delegation in the parent zone, by outcome: ensured, failed or withdrawn.",
    labelNames: ["zone", "provider", "outcome"],
    registers: [registry],
    collect() {
      this.reset();
      for (const { zone, provider, ensured, failed, withdrawn } of readings.delegations)
        for (const [outcome, count] of Object.entries({ ensured, failed, withdrawn }))
          this.inc({ zone, provider, outcome }, count);
    },
  });
}
