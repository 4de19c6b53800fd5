import { parseObjectKey } from "@meridian/kube";
import type { ChangeCause } from "../decide/cluster-change.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import type { GslbCounts } from "./gslb-counters.ts";
import type { BalancerReadings } from "./metric-sources.ts";
import {
  addressesByName,
  answersByHealth,
  checkedAddresses,
  clusterAddresses,
  fallbackAddresses,
  falseConditions,
  healthyAddresses,
  healthyLocalAddresses,
  hostHealths,
  hostsByHealth,
  servicesBelowMinReady,
} from "./plan-samples.ts";
import type { Samples, StreamedMetric } from "./streamed-metrics.ts";

type Sampler = StreamedMetric["samples"];

/** Causes that alerts use have a series from the start, so that the first occurrence shows as an increase. */
const zeroCauses: readonly ChangeCause[] = ["failover", "emptied"];
const eachHealth = (): string[][] => hostHealths.map((health) => [health]);

/** The metrics whose number of series grows with the tenants' objects. */
export const perObjectMetrics: Readonly<Record<string, StreamedMetric>> = {
  k8gb_gslb_reconciliation_loops_total: {
    type: "counter",
    help: "Successful reconciles of a Gslb.",
    labelNames: ["namespace", "name"],
    samples: withInit(perCounts(({ passes }) => [[[], passes]])),
  },
  k8gb_gslb_errors_total: {
    type: "counter",
    help: "Reconciles of a Gslb that failed, or ended with Accepted or ResolvedRefs False.",
    labelNames: ["namespace", "name"],
    samples: withInit(perCounts(({ errors }) => [[[], errors]])),
  },
  k8gb_gslb_service_status_num: {
    type: "gauge",
    help: "Hosts of a Gslb by their health in this cluster: Healthy, Unhealthy or NotFound.",
    labelNames: ["namespace", "name", "status"],
    samples: withInit(perGslb(hostsByHealth), eachHealth),
  },
  k8gb_gslb_healthy_records: {
    type: "gauge",
    help: "Addresses in the answers for a Gslb's hosts, except those from an all-down policy.",
    labelNames: ["namespace", "name"],
    samples: withInit(perGslb(healthyAddresses)),
  },
  k8gb_gslb_healthy_local_records: {
    type: "gauge",
    help: "Addresses of this cluster in the answers for a Gslb's hosts.",
    labelNames: ["namespace", "name", "geotag"],
    samples: withInit(perGslb(healthyLocalAddresses), ({ geoTag }) => [[geoTag]]),
  },
  k8gb_gslb_status_count_for_roundrobin: {
    type: "gauge",
    help: "Addresses in the answers for a roundRobin Gslb, by the hosts' health in this cluster.",
    labelNames: ["namespace", "name", "status"],
    samples: perGslbWithStrategy("roundrobin"),
  },
  k8gb_gslb_status_count_for_geoip: {
    type: "gauge",
    help: "Addresses in the answers for a geoip Gslb, by the hosts' health in this cluster.",
    labelNames: ["namespace", "name", "status"],
    samples: perGslbWithStrategy("geoip"),
  },
  k8gb_gslb_status_count_for_failover: {
    type: "gauge",
    help: "Addresses in the answers for a failover Gslb, by the hosts' health in this cluster and its role, such as Healthy_primary or Unhealthy_secondary.",
    labelNames: ["namespace", "name", "status"],
    samples: perGslbWithStrategy("failover"),
  },
  k8gb_endpoint_status_num: {
    type: "gauge",
    help: "Addresses of each DNS name in a Gslb's DNSEndpoint.",
    labelNames: ["namespace", "name", "dns_name"],
    samples: withInit(perGslb(addressesByName), () => [["init.example.com"]]),
  },
  meridian_gslb_cluster_addresses: {
    type: "gauge",
    help: "Usable addresses of each cluster for a host, by state: serving, standby, excluded, drained (also weight 0), recovering (failback delay), flapping, unhealthy, unreachable or unknown (not yet queried).",
    labelNames: ["namespace", "name", "host", "geotag", "family", "state"],
    samples: perHost(clusterAddresses),
  },
  meridian_gslb_fallback_addresses: {
    type: "gauge",
    help: "Addresses that a host is answered with while no cluster is healthy, by all-down policy: last-healthy, all or fallback. Otherwise there is no series.",
    labelNames: ["namespace", "name", "host", "policy"],
    samples: perHost(fallbackAddresses),
  },
  meridian_gslb_health_check_addresses: {
    type: "gauge",
    help: "Addresses of this cluster for a host with an active health check, by state: passing, failing, unknown (no verdict yet), notAllowed or disabled. A state without addresses has no series.",
    labelNames: ["namespace", "name", "host", "state"],
    samples: perHost(checkedAddresses),
  },
  meridian_gslb_services_below_min_ready: {
    type: "gauge",
    help: "Services of a host in this cluster that have ready endpoints, but fewer than meridian/min-ready requires. Otherwise there is no series.",
    labelNames: ["namespace", "name", "host"],
    samples: perHost(servicesBelowMinReady),
  },
  meridian_gslb_false_conditions: {
    type: "gauge",
    help: "1 for each condition of a Gslb that is False. Other conditions have no series.",
    labelNames: ["namespace", "name", "condition", "reason"],
    samples: perGslb(falseConditions),
  },
  meridian_gslb_cluster_changes_total: {
    type: "counter",
    help: "Changes of the clusters that serve a host, by cause: failover, failback, drained, emptied (none left), revived (none before), joined, left or moved.",
    labelNames: ["namespace", "name", "cause"],
    samples: perCounts(function* ({ changes }) {
      for (const cause of new Set([...zeroCauses, ...changes.keys()]))
        yield [[cause], changes.get(cause) ?? 0];
    }),
  },
  meridian_budget_refused: {
    type: "gauge",
    help: "1 for each object that is not served in full, by the limit that it exceeds: object, namespace, total, cache, map, zones, addresses, outside-probes or outside-reports. For cache, only one ignored object of each namespace is listed, and for map, one of each kind. The kind Zone stands for hosts that only peers declare.",
    labelNames: ["kind", "namespace", "name", "limit"],
    *samples({ budgets = [] }) {
      for (const [, { refused }] of budgets)
        for (const { kind, namespace, name, limit } of refused) yield [[kind, namespace, name, limit], 1];
    },
  },
  meridian_dnsendpoint_refused_names: {
    type: "gauge",
    help: "The names of a DNSEndpoint that have invalid, oversized or conflicting records. Absent if there are none. Its RecordRefused events give the reasons.",
    labelNames: ["namespace", "name"],
    *samples({ refusedNames = [] }) {
      for (const [key, count] of refusedNames) yield [namespaceAndName(key), count];
    },
  },
};

/** Adds zero-valued series with `name="init"`, as in k8gb, so that queries return a result before any Gslb exists. */
function withInit(
  samples: Sampler,
  otherLabels: (readings: BalancerReadings) => string[][] = () => [[]],
): Sampler {
  return function* (readings) {
    for (const labels of otherLabels(readings)) yield [[readings.namespace, "init", ...labels], 0];
    yield* samples(readings);
  };
}

function perCounts(samplesOf: (counts: GslbCounts) => Samples): Sampler {
  return function* (readings) {
    // The live map would have a Gslb twice if it is recreated during a pause.
    for (const counts of [...readings.counts])
      yield* labelled([counts.namespace, counts.name], samplesOf(counts));
  };
}

function perGslb(samplesOf: (plan: GslbPlan, geoTag: string) => Samples): Sampler {
  return function* ({ plans, geoTag }) {
    // A Gslb can be recreated during a pause. A copy of the map would keep outdated plans in memory.
    const seen = new Set<string>();
    for (const [key, { plan }] of plans) {
      if (seen.has(key)) continue;
      seen.add(key);
      yield* labelled(namespaceAndName(key), samplesOf(plan, geoTag));
    }
  };
}

function perGslbWithStrategy(metricName: string): Sampler {
  return withInit(
    perGslb((plan, geoTag) => answersByHealth(plan, geoTag, metricName)),
    eachHealth,
  );
}

function perHost(samplesOf: (host: HostPlan, plan: GslbPlan, geoTag: string) => Samples): Sampler {
  return perGslb(function* (plan, geoTag) {
    for (const host of plan.hosts) yield* labelled([host.host], samplesOf(host, plan, geoTag));
  });
}

/** Prepends label values. It takes a step even if there are no samples. */
function* labelled(labels: readonly string[], samples: Samples): Samples {
  for (const sample of samples) yield sample ? [[...labels, ...sample[0]], sample[1]] : undefined;
  yield;
}

function namespaceAndName(key: string): readonly string[] {
  const { namespace = "", name } = parseObjectKey(key);
  return [namespace, name];
}
