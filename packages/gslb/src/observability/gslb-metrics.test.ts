import assert from "node:assert/strict";
import { test } from "node:test";
import { metricsHandler, type Clock, type HttpRequest } from "@meridian/runtime";
import { Registry } from "prom-client";
import type { HostHealth } from "../decide/health/health.ts";
import type { HostPlan } from "../decide/host-plan.ts";
import type { GslbPlan } from "../decide/plan-gslb.ts";
import type { Drain } from "../decide/traffic/traffic-state.ts";
import type { WapiCall } from "../delegation/providers/infoblox/wapi-client.ts";
import type { Strategy } from "../policy/strategy-type.ts";
import { host, plan as planGslb, view, type Given as Scenario, planChanges } from "../testdata/gslb-plans.ts";
import type { ConvergenceCause } from "./convergence-timer.ts";
import { GslbCounters } from "./gslb-counters.ts";
import { registerGslbMetrics } from "./gslb-metrics.ts";
import type { BalancerReadings } from "./metric-sources.ts";
import { streamedMetrics } from "./streamed-metrics.ts";

interface Given {
  readonly strategy?: Strategy;
  readonly health?: Readonly<Record<string, HostHealth>>;
  readonly endpoints?: Readonly<Record<string, readonly string[]>>;
  readonly healthyRecords?: Readonly<Record<string, readonly string[]>>;
  readonly exposed?: readonly string[];
  readonly accepted?: boolean;
}

/** A plan with only the fields that metrics read. */
function plan(given: Given = {}): GslbPlan {
  const { strategy = { type: "roundRobin" }, health = {}, endpoints = {}, accepted = true } = given;
  const hosts = Object.entries(health).map(
    ([host, state]) => ({ host, health: state, services: [] }) as unknown as HostPlan,
  );
  return {
    records: Object.entries(endpoints).map(([dnsName, targets]) => ({ dnsName, recordType: "A", targets })),
    status: {
      geoTag: "eu",
      serviceHealth: {},
      healthyRecords: given.healthyRecords ?? {},
      loadBalancer: { exposedIps: given.exposed ?? [] },
      conditions: [
        {
          type: "Accepted",
          status: accepted ? "True" : "False",
          reason: "r",
          message: "",
          lastTransitionTime: "",
        },
      ],
    },
    policy: {
      policy: {
        strategy,
        strategyName: "",
        ttlSeconds: 30,
        splitBrainThresholdSeconds: 0,
        healthPolicy: "Any",
      },
    },
    hosts,
  };
}

interface Fixture {
  readonly registry: Registry;
  readonly plans: Map<string, { plan: GslbPlan }>;
  readonly counters: GslbCounters;
  readonly drains: Drain[];
  readonly text: () => Promise<string>;
  readonly converge: (cause: ConvergenceCause, seconds: number) => void;
  readonly call: (call: WapiCall) => void;
}

function fixture(commit = "0123456789abcdef", onPause = (): void => {}): Fixture {
  const registry = new Registry();
  const plans: Fixture["plans"] = new Map();
  const counters = new GslbCounters();
  const drains: Drain[] = [];
  let converge: Fixture["converge"] = () => {};
  let call: Fixture["call"] = () => {};
  const readings: BalancerReadings = {
    geoTag: "eu",
    namespace: "k8gb",
    isVouching: true,
    isLeading: true,
    plans: plans as unknown as BalancerReadings["plans"],
    get counts() {
      return counters.counts;
    },
    peers: [
      {
        zone: "z.test",
        geoTag: "us",
        isUp: true,
        mode: "copy",
        serial: 7,
        ageSeconds: 2,
        isFlapping: true,
        heartbeat: { status: "suspect", roundTripMs: 250, suspicions: 5, verdicts: 3 },
      },
      {
        zone: "z.test",
        geoTag: "za",
        isUp: false,
        mode: "nothing",
        serial: undefined,
        ageSeconds: undefined,
      },
    ],
    drains: [["z.test", drains]],
    delegations: [{ zone: "z.test", provider: "Infoblox", ensured: 3, failed: 1, withdrawn: 0 }],
    pause: async () => onPause(),
    onConverged: (listener) => (converge = listener),
    onWapiCall: (listener) => (call = listener),
  };
  registerGslbMetrics(registry, readings, {
    version: "1.2.3",
    commit,
    runtime: "node v20",
    arch: "x64",
    os: "linux",
  });
  return {
    plans,
    counters,
    drains,
    registry,
    text: () => registry.metrics(),
    converge: (cause, seconds) => converge(cause, seconds),
    call: (each) => call(each),
  };
}

/** The value of a series, by its name and labels as they are printed. */
async function value({ text }: Fixture, series: string): Promise<number | undefined> {
  const line = (await text()).split("\n").find((each) => each.startsWith(`${series} `));
  return line === undefined ? undefined : Number(line.slice(series.length));
}

const demo = 'namespace="demo",name="app"';
const names: readonly (readonly [name: string, type: string, zero: string | undefined])[] = [
  ["k8gb_gslb_errors_total", "counter", ""],
  ["k8gb_gslb_reconciliation_loops_total", "counter", ""],
  ["k8gb_gslb_service_status_num", "gauge", ',status="NotFound"'],
  ["k8gb_gslb_healthy_records", "gauge", ""],
  ["k8gb_gslb_healthy_local_records", "gauge", ',geotag="eu"'],
  ["k8gb_gslb_status_count_for_roundrobin", "gauge", ',status="Healthy"'],
  ["k8gb_gslb_status_count_for_geoip", "gauge", ',status="Unhealthy"'],
  ["k8gb_gslb_status_count_for_failover", "gauge", ',status="Healthy"'],
  ["k8gb_endpoint_status_num", "gauge", ',dns_name="init.example.com"'],
  ["k8gb_runtime_info", "gauge", undefined],
  ["k8gb_infoblox_request_duration", "histogram", undefined],
  ["k8gb_infoblox_zone_updates_total", "counter", ""],
  ["k8gb_infoblox_zone_update_errors_total", "counter", ""],
  ["k8gb_infoblox_heartbeats_total", "counter", ""],
  ["k8gb_infoblox_heartbeat_errors_total", "counter", ""],
];

for (const [name, type, zero] of names)
  test(`Metrics: ${name} is registered once with help text, and has an initial series if it does in k8gb`, async () => {
    const started = fixture();
    const text = await started.text();
    assert.equal(text.split(`# TYPE ${name} ${type}\n`).length, 2);
    assert.match(text, new RegExp(`^# HELP ${name} \\S`, "m"));
    if (zero !== undefined)
      assert.equal(await value(started, `${name}{namespace="k8gb",name="init"${zero}}`), 0);
  });

test("Metrics: reconciles and failures are counted, and a Gslb that is not accepted counts as an error", async () => {
  const counted = fixture();
  counted.counters.onReconciled("demo/app", planChanges(undefined, plan()));
  counted.counters.onFailure("demo/app");
  assert.equal(await value(counted, `k8gb_gslb_reconciliation_loops_total{${demo}}`), 1);
  assert.equal(await value(counted, `k8gb_gslb_errors_total{${demo}}`), 1);
  counted.counters.onReconciled("demo/app", planChanges(undefined, plan({ accepted: false })));
  assert.equal(await value(counted, `k8gb_gslb_errors_total{${demo}}`), 2);
});

const figures: readonly {
  readonly name: string;
  readonly given: Given;
  readonly series: Readonly<Record<string, number | undefined>>;
}[] = [
  {
    name: "healthy records: two hosts with three addresses each are 6",
    given: { healthyRecords: { "a.z": ["1", "2", "3"], "b.z": ["1", "2", "3"] } },
    series: { [`k8gb_gslb_healthy_records{${demo}}`]: 6 },
  },
  {
    name: "healthy records: none are 0",
    given: {},
    series: { [`k8gb_gslb_healthy_records{${demo}}`]: 0 },
  },
  ...(
    [
      ["two of three", ["1", "2", "9"], 2],
      ["all", ["1", "2", "3"], 3],
      ["none", ["7", "8", "9"], 0],
      ["nothing exposed", [], 0],
    ] as const
  ).map(([name, exposed, count]) => ({
    name: `healthy local records: ${name}`,
    given: { exposed, healthyRecords: { "a.z": ["1", "2", "3"] } },
    series: { [`k8gb_gslb_healthy_local_records{${demo},geotag="eu"}`]: count },
  })),
  {
    name: "hosts per status 2, 1 and 1",
    given: { health: { a: "Healthy", b: "Healthy", c: "Unhealthy", d: "NotFound" } },
    series: {
      [`k8gb_gslb_service_status_num{${demo},status="Healthy"}`]: 2,
      [`k8gb_gslb_service_status_num{${demo},status="Unhealthy"}`]: 1,
      [`k8gb_gslb_service_status_num{${demo},status="NotFound"}`]: 1,
    },
  },
  {
    name: "failover, a healthy primary with two targets",
    given: {
      strategy: { type: "failover", primaryGeoTag: "eu" },
      health: { a: "Healthy" },
      endpoints: { a: ["1", "2"] },
    },
    series: {
      [`k8gb_gslb_status_count_for_failover{${demo},status="Healthy_primary"}`]: 2,
      [`k8gb_gslb_status_count_for_failover{${demo},status="Unhealthy_primary"}`]: 0,
      [`k8gb_gslb_status_count_for_failover{${demo},status="NotFound_primary"}`]: 0,
      [`k8gb_gslb_status_count_for_roundrobin{${demo},status="Healthy"}`]: undefined,
    },
  },
  {
    name: "failover, an unhealthy secondary with two targets",
    given: {
      strategy: { type: "failover", primaryGeoTag: "us" },
      health: { a: "Unhealthy" },
      endpoints: { a: ["1", "2"] },
    },
    series: {
      [`k8gb_gslb_status_count_for_failover{${demo},status="Healthy_secondary"}`]: 0,
      [`k8gb_gslb_status_count_for_failover{${demo},status="Unhealthy_secondary"}`]: 2,
      [`k8gb_gslb_status_count_for_failover{${demo},status="NotFound_secondary"}`]: 0,
    },
  },
  {
    name: "round robin counts all hosts of a Gslb, not the last",
    given: {
      health: { a: "Healthy", b: "Healthy", c: "NotFound" },
      endpoints: { a: ["1", "2"], b: ["3"], c: ["4"] },
    },
    series: {
      [`k8gb_gslb_status_count_for_roundrobin{${demo},status="Healthy"}`]: 3,
      [`k8gb_gslb_status_count_for_roundrobin{${demo},status="Unhealthy"}`]: 0,
      [`k8gb_gslb_status_count_for_roundrobin{${demo},status="NotFound"}`]: 1,
    },
  },
  {
    name: "geoip",
    given: { strategy: { type: "geoip" }, health: { a: "Healthy" }, endpoints: { a: ["1"] } },
    series: { [`k8gb_gslb_status_count_for_geoip{${demo},status="Healthy"}`]: 1 },
  },
  {
    name: "endpoints with four and two targets",
    given: { endpoints: { "a.z": ["1", "2", "3", "4"], "localtargets-a.z": ["1", "2"] } },
    series: {
      [`k8gb_endpoint_status_num{${demo},dns_name="a.z"}`]: 4,
      [`k8gb_endpoint_status_num{${demo},dns_name="localtargets-a.z"}`]: 2,
    },
  },
];

for (const { name, given, series } of figures)
  test(`Metrics: ${name}`, async () => {
    const counted = fixture();
    counted.plans.set("demo/app", { plan: plan(given) });
    for (const [each, expected] of Object.entries(series))
      assert.equal(await value(counted, each), expected, each);
  });

test("Metrics: the commit is shortened to seven characters, and a shorter one is kept", async () => {
  assert.match(await fixture("0123").text(), /^k8gb_runtime_info\{.*git_sha="0123"\} 1$/m);
  assert.match(await fixture().text(), /^k8gb_runtime_info\{.*git_sha="0123456"\} 1$/m);
});

test("Metrics: Infoblox calls are timed with k8gb's buckets, and zone updates are counted", async () => {
  const counted = fixture();
  counted.call({ request: "ZoneUpdate", success: true, seconds: 1 });
  const of = 'request="ZoneUpdate",success="true"';
  assert.equal(await value(counted, `k8gb_infoblox_request_duration_bucket{le="0.8",${of}}`), 0);
  assert.equal(await value(counted, `k8gb_infoblox_request_duration_bucket{le="3.2",${of}}`), 1);
  assert.equal(await value(counted, 'k8gb_infoblox_zone_updates_total{namespace="k8gb",name="z.test"}'), 3);
  assert.equal(
    await value(counted, 'k8gb_infoblox_zone_update_errors_total{namespace="k8gb",name="z.test"}'),
    1,
  );
});

test("a deleted Gslb has no series, and a recreated one starts from zero", async () => {
  const counted = fixture();
  counted.plans.set("demo/app", { plan: plan({ health: { a: "Healthy" }, endpoints: { a: ["1"] } }) });
  counted.counters.onReconciled("demo/app", planChanges(undefined, plan()));
  assert.ok((await counted.text()).includes(demo));
  counted.plans.delete("demo/app");
  counted.counters.onDeleted("demo/app");
  assert.ok(!(await counted.text()).includes(demo));
  counted.counters.onReconciled("demo/app", planChanges(undefined, plan()));
  assert.equal(await value(counted, `k8gb_gslb_reconciliation_loops_total{${demo}}`), 1);
});

test("peer metrics show reachability, heartbeats and age, and a peer that never answered has no age", async () => {
  const metrics = fixture();
  const us = 'zone="z.test",geotag="us"';
  const za = 'zone="z.test",geotag="za"';
  const expected: Readonly<Record<string, number | undefined>> = {
    [`meridian_peer_up{${us}}`]: 1,
    [`meridian_peer_up{${za}}`]: 0,
    [`meridian_peer_age_seconds{${us}}`]: 2,
    [`meridian_peer_age_seconds{${za}}`]: undefined,
    [`meridian_peer_view_serial{${us}}`]: 7,
    [`meridian_peer_sync_mode{${us},mode="transfer"}`]: 1,
    [`meridian_peer_sync_mode{${us},mode="polling"}`]: 0,
    [`meridian_peer_sync_mode{${za},mode="none"}`]: 1,
    [`meridian_peer_mode{${us},mode="copy"}`]: 1,
    [`meridian_peer_mode{${us},mode="questions"}`]: 0,
    [`meridian_peer_state{${us},state="suspect"}`]: 1,
    [`meridian_peer_state{${us},state="alive"}`]: 0,
    [`meridian_peer_state{${za},state="unknown"}`]: undefined,
    [`meridian_peer_round_trip_seconds{${us}}`]: 0.25,
    [`meridian_peer_suspicions_total{${us}}`]: 5,
    [`meridian_peer_verdicts_total{${us}}`]: 3,
    [`meridian_peer_flapping{${us}}`]: 1,
    meridian_operator_responsive: 1,
    meridian_operator_vouching: 1,
    'meridian_delegation_passes_total{zone="z.test",provider="Infoblox",outcome="failed"}': 1,
  };
  for (const [series, count] of Object.entries(expected))
    assert.equal(await value(metrics, series), count, series);
  metrics.converge("endpoints", 0.02);
  assert.equal(
    await value(metrics, 'meridian_gslb_convergence_seconds_bucket{le="0.025",cause="endpoints"}'),
    1,
  );
});

test("Metrics: a Gslb that is recreated during a scrape has no duplicate series", async () => {
  const counted = fixture(undefined, () => recreate("demo/app-0"));
  function recreate(key: string): void {
    counted.plans.delete(key);
    counted.counters.onDeleted(key);
    counted.plans.set(key, { plan: plan() });
    counted.counters.onReconciled(key, planChanges(undefined, plan()));
  }
  for (let index = 0; index < 150; index += 1) recreate(`demo/app-${index}`);
  const lines = (await counted.text()).split("\n").filter((line) => line.includes('name="app-0"'));
  assert.ok(lines.length > 0);
  assert.deepEqual(lines, [...new Set(lines)]);
});

test("a scrape also yields within one large Gslb", async () => {
  let pauses = 0;
  const large = fixture(undefined, () => (pauses += 1));
  const hosts = Array.from({ length: 3_000 }, (_, index) => [`app-${index}.z.test`, "Healthy"] as const);
  large.plans.set("demo/large", { plan: plan({ health: Object.fromEntries(hosts) }) });
  const series = 'k8gb_gslb_service_status_num{namespace="demo",name="large",status="Healthy"}';
  assert.equal(await value(large, series), 3_000);
  // Each of the four metrics per host pauses after every 600 hosts.
  assert.equal(pauses, 20);
});

test("a scrape is streamed in small parts that add up to the registry's text", async () => {
  const large = fixture();
  const hosts = Array.from(
    { length: 3_000 },
    (_, index) => [`h${index}.example.com`, ["192.0.2.1"]] as const,
  );
  large.plans.set("demo/large", { plan: plan({ endpoints: Object.fromEntries(hosts) }) });
  const whole = await large.text();

  const clock = { monotonicMs: () => 0 } as Clock;
  const handler = metricsHandler({ registry: streamedMetrics(large.registry, clock), ready: () => true });
  const { status, headers, body } = await handler({ method: "GET", target: "/metrics" } as HttpRequest);
  const parts: Uint8Array[] = [];
  for await (const part of body as AsyncIterable<Uint8Array>) parts.push(part);
  assert.deepEqual([status, headers["content-type"]], [200, large.registry.contentType]);
  assert.equal(Buffer.concat(parts).toString(), whole);
  assert.ok(Math.max(...parts.map(({ length }) => length)) < whole.length / 10);
});

test("a scrape reads a plan only when the client is ready for its series, and pauses by time", async () => {
  const { plans, registry } = fixture();
  for (let at = 0; at < 200; at++) plans.set(`demo/app-${at}`, { plan: plan() });
  let [nowMs, pauses, text] = [0, 0, ""];
  const clock = {
    monotonicMs: () => nowMs,
    sleep: async (_ms: number) => {
      pauses++;
    },
  } as Clock;
  let partCount = 0;
  for await (const part of await streamedMetrics(registry, clock).parts!()) {
    if (part.includes('name="app-0"')) plans.delete("demo/app-199");
    text += part;
    nowMs += 5;
    assert.equal(pauses, partCount++);
  }
  assert.deepEqual([text.includes('name="app-198"'), text.includes('name="app-199"')], [true, false]);
});

const optInSeries: readonly (readonly [family: string, labels: string, count: number, Scenario])[] = [
  [
    "meridian_gslb_fallback_addresses",
    ',policy="fallback"',
    2,
    {
      annotations: { "meridian/fallback-addresses": "192.0.2.9,2001:db8::9" },
      health: "unhealthy",
      views: [view("us", "empty")],
    },
  ],
  [
    "meridian_gslb_health_check_addresses",
    ',state="disabled"',
    2,
    { annotations: { "meridian/health-check": "http" } },
  ],
  ["meridian_gslb_services_below_min_ready", "", 1, { annotations: { "meridian/min-ready": "2" } }],
];

for (const [family, labels, count, scenario] of optInSeries)
  test(`Metrics: ${family} has a series only while it applies`, async () => {
    const metrics = fixture();
    metrics.plans.set("demo/app", { plan: planGslb(scenario) });
    assert.equal(await value(metrics, `${family}{${demo},host="${host}"${labels}}`), count);
    metrics.plans.set("demo/app", { plan: planGslb() });
    assert.ok(!(await metrics.text()).includes(`${family}{`));
  });

test("Metrics: overlapping drains report the latest expiry, and ended ones have no series", async () => {
  const metrics = fixture();
  const series = 'meridian_drain_expiry_timestamp_seconds{zone="z.test",geotag="eu",host=""}';
  metrics.drains.push(...[9_000, 5_000].map((until) => ({ geoTag: "eu", source: "test", until })));
  assert.equal(await value(metrics, series), 9);
  metrics.drains.unshift({ geoTag: "eu", source: "test" });
  assert.ok((await metrics.text()).includes(`${series} +Inf`));
  metrics.drains.length = 0;
  assert.equal(await value(metrics, series), undefined);
});
