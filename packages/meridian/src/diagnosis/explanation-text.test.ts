import assert from "node:assert/strict";
import { test } from "node:test";

import type { AnswerGroup, PublishedExplanation as Explanation } from "@meridian/gslb/diagnosis";
import { explanationText, unknownHostText } from "./explanation-text.ts";
import { knownHostsOf, type ClusterSection } from "./host-report.ts";

const now = Date.UTC(2026, 10, 30, 12, 0, 10);
const at = (secondsAgo: number): string => new Date(now - secondsAgo * 1000).toISOString();

const us: ClusterSection = {
  name: "us",
  geoTag: "us",
  explanation: {
    host: "failover.cloud.example.com",
    geoTag: "us",
    zone: "cloud.example.com",
    gslb: { namespace: "demo", name: "failover" },
    strategy: { type: "failover", primaryGeoTag: "eu", dnsTtlSeconds: 5, splitBrainThresholdSeconds: 0 },
    health: {
      policy: "Any",
      verdict: "Healthy",
      services: [{ namespace: "demo", name: "failover", state: "healthy", readyEndpoints: 2 }],
    },
    local: { targets: { A: ["198.51.100.1"], AAAA: [] }, published: true, source: "Ingress demo/failover" },
    peers: [
      {
        geoTag: "eu",
        servers: ["127.0.10.1:5300"],
        views: [
          {
            family: "A",
            state: "fresh",
            targets: ["192.0.2.1"],
            asOf: at(1.2),
            verdict: "1 A record from 127.0.10.1:5300",
          },
          { family: "AAAA", state: "empty", targets: [], asOf: at(1.2), verdict: "NODATA" },
        ],
      },
      {
        geoTag: "ap",
        servers: ["127.0.10.4:5300"],
        views: [
          {
            family: "A",
            state: "unreachable",
            targets: [],
            unreachableSince: at(9),
            verdict: "no reply in time",
          },
        ],
      },
    ],
    decision: {
      picked: ["eu"],
      targets: { A: ["192.0.2.1"], AAAA: [] },
      reasons: [{ geoTag: "eu", picked: true, rule: "Primary", text: "eu is healthy and is the primary" }],
      held: false,
      at: at(0.4),
    },
    dns: [],
    warnings: [],
  },
  answers: [
    { type: "A", outcome: "data", addresses: ["192.0.2.1"] },
    { type: "AAAA", outcome: "no records", addresses: [] },
  ],
};

const za: ClusterSection = {
  name: "za",
  geoTag: "za",
  unreachable: "connection refused",
  answers: [{ type: "A", outcome: "no answer (no reply in 2000 ms)", addresses: [] }],
};

const verboseText = (host: string, clusters: readonly ClusterSection[]): readonly string[] =>
  explanationText({ host, answer: host, reason: "", groups: [], clusters }, { now, verbose: true });

function unknownText(clusters: readonly ClusterSection[]): string | undefined {
  const knownHosts = knownHostsOf(clusters);
  return unknownHostText({
    host: "x.example",
    answer: "",
    reason: "",
    groups: [],
    clusters,
    ...(knownHosts && { knownHosts }),
  });
}

test("the answer and its reason come first, and clusters that agree share one block", () => {
  const { decision, local, peers } = us.explanation!;
  const eu: ClusterSection = {
    ...us,
    name: "eu",
    geoTag: "eu",
    stale: "its operator is down",
    explanation: {
      ...us.explanation!,
      local: { ...local!, targets: decision!.targets },
      peers: peers.slice(0, 1),
    },
  };
  const group: AnswerGroup = { ...decision!, clusters: ["eu", "us"] };
  const clusters = [us, eu, za, { name: "ap", geoTag: "ap", answers: [] }];
  const report = {
    host: "app",
    answer: "app is answered from eu",
    reason: "eu is the primary",
    groups: [group],
    clusters,
  };
  assert.equal(
    explanationText(report, { now, verbose: false }).join("\n"),
    `app is answered from eu
eu is the primary

clusters us, eu
  answer    A 192.0.2.1
            AAAA no records
  decision  eu: 192.0.2.1
            eu is healthy and is the primary
  Gslb      demo/failover, failover, primary eu, TTL 5 s
  health    Healthy (policy Any: demo/failover healthy, 2 ready)
  local     in us: 198.51.100.1 from Ingress demo/failover, published to peers
            in eu: 192.0.2.1 from Ingress demo/failover, published to peers
  peer ap   in us: unreachable: no addresses (A, no reply in time; never answered, unreachable for 9 s; queried at 127.0.10.4:5300)
  stale     in eu: its operator is down

cluster ap
  problem  no Gslb has this host

cluster za
  answer    A no answer (no reply in 2000 ms)
  operator  unreachable: connection refused`,
  );
});

test("with --verbose, each cluster shows its answer before the reasons, and an unreachable one is marked", () => {
  assert.equal(
    verboseText("failover.cloud.example.com", [us, za]).join("\n"),
    `failover.cloud.example.com

cluster us
  answer    A 192.0.2.1
            AAAA no records
  decision  eu: 192.0.2.1 (0.4 s ago)
            eu is healthy and is the primary
  Gslb      demo/failover, failover, primary eu, TTL 5 s
  health    Healthy (policy Any: demo/failover healthy, 2 ready)
  local     198.51.100.1 from Ingress demo/failover, published to peers
  peer eu   fresh: 192.0.2.1 (1 A record from 127.0.10.1:5300; answered 1.2 s ago)
  peer ap   unreachable: no addresses (A, no reply in time; never answered, unreachable for 9 s; queried at 127.0.10.4:5300)

cluster za
  answer    A no answer (no reply in 2000 ms)
  operator  unreachable: connection refused`,
  );
});

test("an API server that cannot be read is not reported as an unreachable operator", () => {
  assert.equal(verboseText("app", [{ ...za, failed: true }]).at(-1), "  failed  connection refused");
});

test("with weights, the output explains why one client does not see them, and recommends a TTL", () => {
  const linesFor = (dnsTtlSeconds: number, weight?: Readonly<Record<string, number>>): readonly string[] => {
    const strategy = {
      type: "roundRobin",
      dnsTtlSeconds,
      splitBrainThresholdSeconds: 0,
      ...(weight === undefined ? {} : { weight }),
    };
    const explanation = { ...us.explanation!, strategy };
    return verboseText("x.example", [{ ...us, explanation }]).filter((line) => line.startsWith("  weights"));
  };
  const text =
    "  weights     are shares of DNS answers, not of requests; each resolver and client caches its answer for";
  assert.deepEqual(linesFor(30, { eu: 80, us: 20 }), [`${text} 30 s`]);
  assert.deepEqual(linesFor(300, { eu: 80, us: 20 }), [
    `${text} 300 s; a TTL of 30 s or less evens out traffic sooner`,
  ]);
  assert.deepEqual(linesFor(300), []);
});

const withExplanation = (changes: Partial<Explanation>): ClusterSection => ({
  ...us,
  explanation: { ...us.explanation!, ...changes },
});
const textOf = (...clusters: ClusterSection[]): string => verboseText("x.example", clusters).join("\n");
const roundRobin = { type: "roundRobin", dnsTtlSeconds: 5, splitBrainThresholdSeconds: 0 };
const weighted = (weight: Record<string, number>) => withExplanation({ strategy: { ...roundRobin, weight } });

test("weighted and geoip hosts have candidates instead of a decision", () => {
  assert.match(
    textOf(weighted({ eu: 3, us: 1 })),
    /^ {2}candidates {2}eu: .*roundRobin, weights eu=3 us=1, TTL/ms,
  );
  assert.match(
    textOf(withExplanation({ strategy: { ...roundRobin, type: "geoip" } })),
    /^ {2}candidates {2}eu: /m,
  );
  assert.match(textOf(withExplanation({ strategy: roundRobin })), /^ {2}decision {2}eu: /m);
});

test("a cluster with weight 0 is a fallback, unless all weights are 0", () => {
  assert.match(textOf(weighted({ eu: 0, us: 1 })), /eu has weight 0, so it is a fallback/);
  assert.doesNotMatch(textOf(weighted({ eu: 1, us: 0 })), /fallback/);
  assert.doesNotMatch(textOf(weighted({ eu: 0, us: 0 })), /fallback|candidates/);
});

test("a warning is printed if the strategies of the reachable clusters differ", () => {
  const warning = /^warning: the strategy differs between clusters$/m;
  assert.match(textOf(za, weighted({ eu: 3, us: 1 }), weighted({ eu: 1, us: 1 })), warning);
  assert.doesNotMatch(textOf(za, weighted({ eu: 3, us: 1 }), weighted({ us: 1, eu: 3 })), warning);
});

test("a host without a healthy cluster shows NXDOMAIN, and names each peer's record type once", () => {
  const view = {
    family: "A",
    state: "empty",
    targets: [],
    asOf: at(1),
    verdict: "0 A records from 127.0.10.1:5300",
  } as const;
  const cluster = withExplanation({
    decision: { picked: [], targets: { A: [], AAAA: [] }, reasons: [], held: false, at: at(1) },
    peers: [{ geoTag: "eu", servers: [], views: [view] }],
  });
  const text = textOf({ ...cluster, answers: [{ type: "A", outcome: "no such name", addresses: [] }] });
  assert.match(text, /answer +A NXDOMAIN\n +decision +no healthy cluster \(1\.0 s ago\)/);
  assert.match(text, /peer eu +empty: no addresses \(0 A records from /);
});

test("a host that no reachable cluster knows is reported with the known hosts", () => {
  const knowing = (knownHosts?: readonly string[]): ClusterSection => ({
    name: "eu",
    geoTag: "eu",
    answers: [],
    explanation: {
      host: "x.example",
      geoTag: "eu",
      peers: [],
      dns: [],
      warnings: [],
      ...(knownHosts === undefined ? {} : { knownHosts }),
    },
  });
  const unreachable: ClusterSection = { name: "us", geoTag: "us", answers: [], unreachable: "no answer" };
  assert.equal(unknownText([unreachable]), undefined);
  assert.equal(unknownText([knowing(["a.example"]), knowing()]), undefined);
  assert.equal(
    unknownText([knowing(["b.example", "a.example"]), unreachable, knowing(["a.example"])]),
    "host x.example not found in any cluster; known hosts: a.example, b.example",
  );
  assert.equal(unknownText([knowing([])]), "host x.example not found in any cluster; no Gslb has a host yet");
  assert.equal(
    unknownText([knowing("abcdefghijk".split(""))]),
    'host x.example not found in any cluster; known hosts: a, b, c, d, e, f, g, h, i, j and others, which "meridian hosts" lists',
  );
});

test("traffic annotations are shown with their effect", () => {
  const { strategy, health, decision } = us.explanation!;
  const addresses = { A: ["192.0.2.99"], AAAA: [] };
  const textWith = (changes: Partial<NonNullable<typeof decision>>): string => {
    const explanation: Explanation = {
      ...us.explanation!,
      strategy: {
        ...strategy!,
        failoverOrder: ["eu", "us"],
        failbackDelaySeconds: 300,
        whenAllDown: { mode: "fallback", addresses },
      },
      health: {
        ...health!,
        services: [
          { ...health!.services[0]!, state: "unhealthy", unreadyEndpoints: 2, requiredEndpoints: 3 },
        ],
      },
      decision: { ...decision!, ...changes },
    };
    return verboseText("app", [{ ...us, explanation }]).join("\n");
  };
  const text = textWith({
    reasons: [{ geoTag: "eu", picked: false, rule: "FailbackDelay", text: "eu waits", until: at(-42) }],
  });
  assert.match(text, /failover, order eu us, failback delay 300 s, TTL/);
  assert.match(text, /eu waits \(42 s left\)/);
  assert.match(text, /failback +to end the delay now, run "meridian failback \S+"/);
  assert.match(text, /all down +answer the fallback addresses 192.0.2.99/);
  assert.match(text, /unhealthy, 2 of 4 ready, 3 required/);
  assert.match(
    textWith({ picked: [], targets: addresses, fallback: "fallback" }),
    /no healthy cluster, so the fallback addresses are answered: 192.0.2.99/,
  );
});

test("a manual failback and the all-down mode all are shown without a duration or addresses", () => {
  const settings = {
    failbackDelaySeconds: 86_400,
    isFailbackManual: true,
    whenAllDown: { mode: "all" },
  } as const;
  const explanation = { ...us.explanation!, strategy: { ...us.explanation!.strategy!, ...settings } };
  const text = verboseText("app", [{ ...us, explanation }]).join("\n");
  assert.match(text, /, manual failback, TTL/);
  assert.match(text, /all down +answer as if every reachable cluster with the host were healthy/);
});

test("an active check is shown with its effective settings and each address's state", () => {
  const http = {
    host: "app",
    path: "/healthz",
    statusCodes: [
      [200, 299],
      [401, 401],
    ],
    verifyCertificate: true,
  } as const;
  const check = {
    settings: { protocol: "https", port: 443, http, intervalSeconds: 5, timeoutSeconds: 2, rise: 2, fall: 3 },
    addresses: [
      { address: "192.0.2.1", state: "passing" },
      { address: "192.0.2.2", state: "failing", cause: "no response" },
    ],
  } as const;
  const explanation = { ...us.explanation!, health: { ...us.explanation!.health!, check } };
  assert.match(
    verboseText("app", [{ ...us, explanation }]).join("\n"),
    /check +https port 443, host app, path \/healthz, status 200-299,401, certificate verified, every 5 s, timeout 2 s, rise 2, fall 3\n +192\.0\.2\.1 passing\n +192\.0\.2\.2 failing: no response\n/,
  );
});
