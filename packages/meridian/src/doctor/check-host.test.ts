import assert from "node:assert/strict";
import { test } from "node:test";
import type { Verdict } from "@meridian/dns";
import type { HostResponses, Sample } from "./host-answers.ts";
import { checkHost } from "./check-host.ts";

const host = "app.cloud.example.com";
const endpoint = { address: "127.0.0.1", port: 53 };
const [a, b, v6] = ["192.0.2.1", "192.0.2.2", "2001:db8::1"] as const;

function verdict(type: string, data: readonly string[]): Verdict {
  const records = data.map((each) => ({ name: host, type, ttl: 30, data: each }));
  const outcome = data.length > 0 ? "data" : "nodata";
  return {
    state: "answered",
    outcome,
    authoritative: true,
    records,
    authority: [],
    additional: [],
    server: endpoint,
  };
}

function sample(addresses: readonly string[]): Sample {
  const family = (isV6: boolean): readonly string[] =>
    addresses.filter((each) => each.includes(":") === isV6);
  return { A: verdict("A", family(false)), AAAA: verdict("AAAA", family(true)) };
}

function meridian(addresses: readonly string[], policy = '"strategy=roundRobin"'): HostResponses {
  const server = { endpoint, name: undefined, isK8gb: false, transport: "udp" } as const;
  return {
    server,
    answer: sample(addresses),
    earlier: [],
    localTargets: sample([]),
    declaration: verdict("TXT", [policy]),
  };
}

function k8gb(addresses: readonly string[]): HostResponses {
  const responses = meridian(addresses);
  return { ...responses, server: { ...responses.server, isK8gb: true }, declaration: undefined };
}

const geoip = '"strategy=geoip"';
const weighted = '"strategy=roundRobin" "weight=eu:1"';
const servfail: Verdict = { state: "refused", rcode: "SERVFAIL", server: endpoint };

const cases: readonly (readonly [string, readonly HostResponses[], string])[] = [
  ["another order", [meridian([a, b]), meridian([b, a])], ""],
  ["a gradual move", [{ ...meridian([a]), isMoving: true }, meridian([b])], ""],
  ["only internal answers", [meridian([], '"internal=1"'), meridian([], '"internal=1"')], "warning hosts"],
  ["GeoIP", [meridian([a], geoip), meridian([b], geoip)], ""],
  ["weights, which k8gb applies by ordering", [meridian([a], weighted), k8gb([a, b])], ""],
  ["weights, and an empty answer", [meridian([a], weighted), meridian([], weighted)], "error answers"],
  ["IPv6, which k8gb lacks", [meridian([a, v6]), k8gb([a])], ""],
  ["IPv6 that differs", [meridian([a, v6]), meridian([a])], "error answers"],
  ["k8gb differs after it has polled", [meridian([a]), k8gb([b])], "error answers"],
  [
    "an answer that is still changing",
    [meridian([a]), { ...meridian([b]), earlier: [sample([a, b])] }],
    "skipped answers",
  ],
  ["replicas that agree", [{ ...meridian([a, b]), otherAnswers: [sample([b, a])] }, meridian([a, b])], ""],
  ["replicas that differ", [{ ...meridian([a]), otherAnswers: [sample([a]), sample([b])] }], "error answers"],
  [
    "replicas that draw by weight",
    [
      { ...k8gb([a]), otherAnswers: [sample([b])] },
      { ...meridian([a], weighted), otherAnswers: [sample([b])] },
    ],
    "",
  ],
  [
    "replicas that differ while the answer changes",
    [{ ...meridian([a]), earlier: [sample([b])], otherAnswers: [sample([b])] }, meridian([a])],
    "skipped answers",
  ],
  [
    "a replica that returns SERVFAIL",
    [{ ...meridian([a]), otherAnswers: [{ A: servfail, AAAA: servfail }] }, meridian([a])],
    "error answers",
  ],
  ["a single server", [meridian([a])], "skipped answers"],
  [
    "SERVFAIL",
    [meridian([a]), meridian([a]), { ...meridian([]), answer: { A: servfail, AAAA: servfail } }],
    "error answers",
  ],
  ["an all-down answer", [meridian([a], '"all-down=fallback"'), meridian([a])], "warning hosts"],
];

for (const [name, responses, expected] of cases) {
  test(`${name}: ${expected || "no finding"}`, () => {
    const results = checkHost({ host, responses, waitMs: 40_000 }).filter(
      ({ status }) => status !== "passed",
    );
    assert.equal(results.map(({ status, check }) => `${status} ${check}`).join(), expected);
  });
}

test("long answers are shortened in the message", () => {
  const many = Array.from({ length: 200 }, (_, at) => `192.0.2.${at}`);
  const results = checkHost({ host, responses: [meridian(many), meridian([a])], waitMs: 0 });
  assert.match(JSON.stringify(results), /: (192\S+ ){16}and 184 more from/);
});
