import assert from "node:assert/strict";
import { test } from "node:test";
import type { GslbPolicy } from "../decide/gslb-policy.ts";
import { parsePublishedPolicy, publishedPolicyText } from "../protocol/policy-text.ts";
import type { GslbStrategy } from "../resources/gslb.ts";
import { conditionSummary, plan } from "../testdata/gslb-plans.ts";

const failover = { type: "failover", primaryGeoTag: "eu" };
const roundRobin = { type: "roundRobin" };
const planWith = (
  name: string,
  value: string,
  strategy: GslbStrategy = name === "weights" ? roundRobin : failover,
) => plan({ strategy, annotations: { [`meridian/${name}`]: value } });
const messageOf = ({ status }: ReturnType<typeof plan>, type: string): string =>
  status.conditions?.find((each) => each.type === type)?.message ?? "";

const valid: readonly (readonly [name: string, values: readonly string[], expected: Partial<GslbPolicy>])[] =
  [
    [
      "failover-order",
      [
        "eu,za,us",
        " eu , za,us, ",
        "EU,Za,us",
        "eu za us",
        "eu\nza\r\nus\n",
        "- eu\n- za\n- us\n",
        '["eu", "za", "us"]',
      ],
      { strategy: { type: "failover", primaryGeoTag: "eu", order: ["eu", "za", "us"] } },
    ],
    [
      "weights",
      ["eu=5,us=0", "eu = 5, US = 0,", "eu: 5\nus: 0\n", "eu:5 us:0", '{"eu": 5, "us": 0}'],
      { strategy: { type: "roundRobin", weight: { eu: 5, us: 0 } } },
    ],
    ["failback-delay", ["90", "90s", "1m30s", "1.5m", " 90 S\n", "1m 30s"], { failbackDelaySeconds: 90 }],
    ["failback-delay", ["0", "0s"], {}],
    ["when-all-down", ["last-healthy", " Last-Healthy\n"], { whenAllDown: { mode: "last-healthy" } }],
    ["when-all-down", ["empty"], {}],
    [
      "fallback-addresses",
      ["192.0.2.8,192.0.2.9,2001:db8::9", "[2001:DB8:0::9]\n192.0.2.9\n192.0.2.8\n192.0.2.9,"],
      {
        whenAllDown: {
          mode: "fallback",
          addresses: { A: ["192.0.2.8", "192.0.2.9"], AAAA: ["2001:db8::9"] },
        },
      },
    ],
    [
      "failover-order",
      ["eu+us,za", "US + eu, za", "- eu+us\n- za\n"],
      { strategy: { type: "failover", primaryGeoTag: "eu", order: ["eu+us", "za"] } },
    ],
    ["slow-start", ["5m", "300"], { slowStartSeconds: 300 }],
    [
      "fallback-name",
      ["sorry.example.net", " Sorry.Example.NET.\n"],
      { whenAllDown: { mode: "fallback", addresses: { A: [], AAAA: [] }, name: "sorry.example.net" } },
    ],
    ["min-ready", ["1", " 1\n"], { minReady: { value: 1, unit: "endpoints" } }],
    ["min-ready", ["50%", "50 %"], { minReady: { value: 50, unit: "percent" } }],
  ];

for (const [name, values, expected] of valid)
  test(`meridian/${name} accepts ${JSON.stringify(values)}, and a blank value is unset`, () => {
    const unset = plan({ strategy: name === "weights" ? roundRobin : failover }).policy;
    assert.deepEqual(planWith(name, " \n").policy, unset);
    for (const value of values) {
      const { policy } = planWith(name, value);
      assert.deepEqual(policy, { policy: { ...unset.policy, ...expected } }, value);
      const { healthPolicy: _local, minReady: _alsoLocal, ...published } = policy.policy;
      assert.deepEqual(parsePublishedPolicy(publishedPolicyText(published), 30), published);
    }
  });

for (const [name, values, strategy] of [
  ["failover-order", ["eu,eu", "eu,EU", "eu>us", ",", "e_u", "x".repeat(64)]],
  ["failover-order", ["eu,us"], roundRobin],
  ["failback-delay", ["soon", "-5s", "500ms", "25h", "1 30", "Infinity"]],
  ["failback-delay", ["5m"], { type: "geoip" }],
  [
    "weights",
    ["eu", "eu=", "=5", "eu=1.5", "eu=-1", "eu=1001", "eu=1,eu=2", "eu=1=2", "eu=,us=3", "eu=5,us"],
  ],
  ["failover-order", ["eu+", "eu+us,us", "eu++us", "+"]],
  ["address-filter", ["internal", "10.0.0.0/33", "!!public", "example.com", "!"]],
  ["fallback-name", ["192.0.2.9", "maintenance", "https://example.net/", "*.example.net", "a.net,b.net"]],
  ["slow-start", ["soon", "-5s", "25h"]],
  ["weights", ["eu=1"], { ...roundRobin, weight: { eu: 2 } }],
  ["when-all-down", ["last", "fallback"]],
  [
    "fallback-addresses",
    ["example.com", "192.0.2.0/24", "192.0.2.9,0.0.0.0", "ff02::1", "192.0.2.9:80", "fe80::1%eth0"],
  ],
  ["min-ready", ["0", "101%", "1.5", "half"]],
] satisfies readonly [string, string[], GslbStrategy?][])
  test(`meridian/${name} ignores and reports ${JSON.stringify(values)} under ${JSON.stringify(strategy ?? "its strategy")}`, () => {
    for (const value of values) {
      const result = planWith(name, value, strategy);
      assert.equal(conditionSummary(result, "Accepted"), "False InvalidAnnotation", value);
      assert.ok(messageOf(result, "Accepted").startsWith(`annotation meridian/${name} is ignored because`));
      assert.deepEqual(result.records, planWith(name, "", strategy).records);
    }
  });

for (const [name, value, type, summary, message] of [
  [
    "failover-order",
    "us,eu",
    "Accepted",
    "True AcceptedWithWarnings",
    /starts with us .*primaryGeoTag eu, which k8gb/,
  ],
  [
    "failover-order",
    "eu,mars",
    "Accepted",
    "False UnknownCluster",
    /^mars in annotation meridian\/failover-order/,
  ],
  ["failover-order", "mars", "StrategyEffective", "False NoPrimary", /names no known cluster/],
  ["weights", "eu=1,mars=1", "Accepted", "False UnknownCluster", /^mars in annotation meridian\/weights/],
  ["weights", "eu=0", "StrategyEffective", "False NoWeights", /^annotation meridian\/weights has no weight/],
] as const)
  test(`meridian/${name}: ${value} makes ${type} ${summary}`, () => {
    const result = planWith(name, value);
    assert.equal(conditionSummary(result, type), summary);
    assert.match(messageOf(result, type), message);
  });

test("a rejected host does not hide an invalid annotation", () => {
  const result = plan({ holder: "demo/older", annotations: { "meridian/min-ready": "half" } });
  assert.match(messageOf(result, "Accepted"), /meridian\/min-ready.*demo\/older/);
});

test("a misspelled annotation gets a warning that names it", () => {
  const planned = planWith("failover-ordr", "za");
  assert.equal(conditionSummary(planned, "Accepted"), "True AcceptedWithWarnings");
  assert.match(messageOf(planned, "Accepted"), /^annotation meridian\/failover-ordr is unknown/);
});
