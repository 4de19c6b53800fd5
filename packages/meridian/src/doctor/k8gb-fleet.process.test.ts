import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { Authority, DnsClient, parseZoneFile, serveDns } from "@meridian/dns";
import { ClosingStack, silentLogger, type Endpoint } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { K8gbPeer } from "../testdata/k8gb-peer.ts";
import { freePort, zoneName } from "../testdata/loopback-fleet.ts";
import { runZoneChecks, type Request } from "./run-checks.ts";
import type { Report } from "./report.ts";

// Two k8gb clusters behind UDP-only load balancers, on one address and ports of their own.

const address = "127.0.0.1";
const runtime = nodeRuntime({ dataFolder: "/nonexistent", log: silentLogger });
const closing = new ClosingStack();
after(() => closing.close());

const { zone } = parseZoneFile(`$ORIGIN example.com.
$TTL 30
@ SOA ns hostmaster 1 7200 1800 86400 30
@ NS ns
ns A ${address}
cloud NS gslb-ns-eu-cloud
cloud NS gslb-ns-us-cloud
gslb-ns-eu-cloud A ${address}
gslb-ns-us-cloud A ${address}
`);
const authority = new Authority(runtime);
authority.setZone(zone!);
const parent = closing.use(await serveDns(runtime, { authority, listen: [{ address, port: 0 }] })).local[0]!;

async function startK8gb(answers: Readonly<Record<string, readonly string[]>>): Promise<Endpoint> {
  const endpoint = { address, port: await freePort() };
  const peer = closing.use(await K8gbPeer.open(endpoint));
  for (const [name, targets] of Object.entries(answers)) peer.answers.set(`${name}.${zoneName}`, targets);
  return endpoint;
}
const eu = await startK8gb({ same: ["192.0.2.1", "192.0.2.2"], split: ["192.0.2.1"] });
const us = await startK8gb({ same: ["192.0.2.2", "192.0.2.1"], split: ["192.0.2.2"] });

function doctor(request: Partial<Request>): Promise<Report> {
  const queries = {
    dnsClient: closing.use(new DnsClient(runtime)),
    clock: runtime.clock,
    signal: new AbortController().signal,
    ...{ deadlineMs: 1_500, waitMs: 300, hasIpv6: false },
  };
  return runZoneChecks({
    queries,
    zones: [zoneName],
    hosts: [],
    port: undefined,
    servers: [parent, eu, us],
    resolvers: [],
    ...request,
  });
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
