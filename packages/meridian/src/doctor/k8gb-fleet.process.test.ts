import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { Authority, DnsClient, parseZoneFile, serveDns, type Zone } from "@meridian/dns";
import { ClosingStack, silentLogger, type Endpoint } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { freePort } from "../testdata/free-port.ts";
import { K8gbPeer } from "../testdata/k8gb-peer.ts";
import { zoneName } from "../testdata/loopback-fleet.ts";
import { runZoneChecks, type DoctorRequest } from "./run-checks.ts";
import type { Report } from "./report.ts";

// Two k8gb clusters behind UDP-only load balancers, on one address and ports of their own. Further zones have one cluster.

const address = "127.0.0.1";
const runtime = nodeRuntime({ dataFolder: "/nonexistent", log: silentLogger });
const closing = new ClosingStack();
after(() => closing.close());

function zoneOf(origin: string, records: string): Zone {
  const apex = `$ORIGIN ${origin}.\n$TTL 30\n@ SOA ns hostmaster 1 7200 1800 86400 30\n@ NS ns\nns A ${address}`;
  return parseZoneFile(`${apex}\n${records}\n`).zone!;
}

async function serve(origin: string, records: string, ...others: readonly Zone[]): Promise<Endpoint> {
  const authority = new Authority(runtime);
  for (const zone of [zoneOf(origin, records), ...others]) authority.setZone(zone);
  return closing.use(await serveDns(runtime, { authority, listen: [{ address, port: 0 }] })).local[0]!;
}
const parent = await serve(
  "example.com",
  `cloud NS gslb-ns-eu-cloud
cloud NS gslb-ns-us-cloud
gslb-ns-eu-cloud A ${address}
gslb-ns-us-cloud A ${address}
gslb.a.b NS ns
alias CNAME cdn.example.net.
gslb.alias NS ns
elsewhere NS ns.example.net.
dual NS gslb-ns-eu-dual
gslb-ns-eu-dual A ${address}
gslb-ns-eu-dual AAAA 2001:db8::53`,
);
const otherZone = await serve("example.net", "");

async function startK8gb(answers: Readonly<Record<string, readonly string[]>>): Promise<Endpoint> {
  const endpoint = { address, port: await freePort() };
  const peer = closing.use(await K8gbPeer.open(endpoint));
  for (const [name, targets] of Object.entries(answers)) peer.answers.set(`${name}.${zoneName}`, targets);
  return endpoint;
}
const eu = await startK8gb({ same: ["192.0.2.1", "192.0.2.2"], split: ["192.0.2.1"] });
const us = await startK8gb({ same: ["192.0.2.2", "192.0.2.1"], split: ["192.0.2.2"] });

function doctor(
  request: Partial<DoctorRequest>,
  dnsClient: Pick<DnsClient, "query"> = closing.use(new DnsClient(runtime)),
): Promise<Report> {
  const probeOptions = {
    dnsClient,
    clock: runtime.clock,
    signal: new AbortController().signal,
    ...{ deadlineMs: 1_500, waitMs: 300, hasIpv6: false },
  };
  return runZoneChecks({
    probeOptions,
    zones: [zoneName],
    hosts: [],
    port: undefined,
    servers: [parent, eu, us],
    resolvers: [],
    ...request,
  });
}

/** Checks a zone whose one cluster also serves TCP. */
async function doctorOn(
  zone: string,
  request: Partial<DoctorRequest> = {},
  authoritative = false,
): Promise<Report> {
  const port = await freePort();
  await using _peer = await K8gbPeer.open({ address, port }, { zone, tcp: true, authoritative });
  return await doctor({ zones: [zone], servers: [parent], port, ...request });
}

const findings = (report: Report): readonly string[] =>
  report.findings.map(({ status, check }) => `${status} ${check}`);

describe("doctor on a k8gb fleet", { concurrency: true }, () => {
  test("no AA flag, a made-up NS record, the order of addresses and UDP alone are not errors", async () => {
    const report = await doctor({ hosts: [`same.${zoneName}`] });
    assert.deepEqual(findings(report), ["warning tcp", "warning tcp"]);
    for (const check of ["delegation", "glue", "name-servers", "udp", "hosts", "answers"])
      assert.equal(report.checks[check], "passed", check);
    assert.equal(report.ok, true);
  });

  test("a difference is only a warning before k8gb can have polled", async () => {
    const report = await doctor({ hosts: [`split.${zoneName}`] });
    assert.equal(report.checks["answers"], "warning");
    assert.match(report.findings.at(-1)!.remedy, /--wait 40/);
  });

  test("NXDOMAIN may mean an unhealthy host", async () => {
    const report = await doctor({ hosts: [`down.${zoneName}`] });
    assert.match(report.findings[0]!.message, /no Gslb provides it, or no cluster has a ready endpoint/);
  });

  test("without --server, the resolvers lead to the name servers on --port", async () => {
    const report = await doctor({ servers: [], resolvers: [parent], port: eu.port });
    assert.deepEqual([report.checks["name-servers"], findings(report)], ["passed", ["warning tcp"]]);
  });

  for (const [name, zone, authoritative] of [
    ["a cache in front of k8gb sets the AA flag", zoneName, true],
    ["the parent zone is several labels up", "gslb.a.b.example.com", false],
    ["the name above the zone is an alias", "gslb.alias.example.com", false],
    ["only the system's resolvers know the name server's address", "elsewhere.example.com", false],
  ] as const) {
    test(`the zone's checks pass if ${name}`, async () => {
      const { checks } = await doctorOn(zone, { resolvers: [otherZone] }, authoritative);
      for (const check of ["delegation", "glue", "name-servers", "udp", "tcp"])
        assert.equal(checks[check], "passed", check);
    });
  }

  test("a server of both zones is a name server, and its NS records are not taken for the delegation", async () => {
    const both = await serve("example.com", "", zoneOf(zoneName, ""));
    const alone = await doctor({ servers: [both] });
    assert.deepEqual([alone.checks["delegation"], alone.checks["name-servers"]], ["skipped", "passed"]);
    assert.match(alone.skipped[0]!.reason, /serves the zone itself/);
    const withParent = await doctor({ servers: [both, parent] });
    assert.deepEqual(findings(withParent), ["warning delegation"]);
    assert.match(withParent.findings[0]!.message, /^ns\.cloud\S+ .* but the parent zone does not$/);
  });

  test("a server of both zones is also recognized if a resolver leads to it", async () => {
    const both = await serve("example.com", "", zoneOf(zoneName, ""));
    const resolver = { address: "127.0.0.2", port: both.port };
    await using client = new DnsClient(runtime);
    // Stands in for a resolver: the same data, without the AA flag.
    const query: DnsClient["query"] = async (question) => {
      if (question.servers[0]?.address !== resolver.address) return await client.query(question);
      const verdict = await client.query({ ...question, servers: [both] });
      return verdict.state === "answered" ? { ...verdict, authoritative: false, server: resolver } : verdict;
    };
    const { checks, skipped } = await doctor({ servers: [resolver] }, { query });
    assert.deepEqual([checks["delegation"], checks["name-servers"]], ["skipped", "passed"]);
    assert.match(skipped[0]!.reason, /^127\.0\.0\.1:\d+ serves the zone itself/);
  });

  test("a k8gb server that also serves the zone above is only a cluster", async () => {
    const k8gbSoa = (zone: string): Zone =>
      parseZoneFile(
        `${zone}. 30 SOA ns1.dns.${zone}. hostmaster.dns.${zone}. 1 7200 1800 86400 30\n${zone}. 30 NS ns.example.net.\n`,
      ).zone!;
    const nested = await serve("example.net", "", k8gbSoa("example.com"), k8gbSoa(zoneName));
    const report = await doctor({ servers: [nested] });
    assert.deepEqual([report.checks["name-servers"], findings(report)], ["passed", []]);
    assert.match(report.skipped[0]!.reason, /no --server leads to the parent zone/);
  });

  test("IPv6 glue is skipped on a machine without IPv6, and not called broken", async () => {
    const { findings, skipped } = await doctorOn("dual.example.com");
    assert.deepEqual(findings, []);
    assert.deepEqual(
      skipped.filter(({ check }) => check === "glue").map(({ reason }) => reason),
      ["this machine cannot reach its name servers' IPv6 addresses"],
    );
  });

  test("a zone whose name servers cannot be looked up fails", async () => {
    assert.deepEqual(findings(await doctorOn("elsewhere.example.com")), ["error name-servers"]);
  });

  test("a run that reaches nothing fails, and passes no check", async () => {
    const nowhere = [{ address, port: await freePort() }];
    const reports = await Promise.all([
      doctor({ servers: nowhere }),
      doctor({ servers: [], resolvers: nowhere }),
    ]);
    assert.deepEqual(reports.map(findings), [["error name-servers"], ["error delegation"]]);
    for (const { checks } of reports) assert(!Object.values(checks).includes("passed"));
  });
});
