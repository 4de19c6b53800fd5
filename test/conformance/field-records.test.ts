import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { parseMessage, ZoneTransferClient } from "@meridian/dns";
import { dnsEndpointType } from "@meridian/gslb";
import { ask, plainEdns, reply, answerText } from "./cluster-queries.ts";
import { ClusterFixture, zone } from "./cluster-fixture.ts";

// Regression tests for record problems that users of CoreDNS and its plugin reported, set up with DNSEndpoints.

const hostOf = (name: string): string => `${name}.${zone}`;
const soa = `SOA of ${zone} for 30`;
const many = Array.from({ length: 60 }, (_, index) => `198.51.100.${index + 1}`);

let fixture: ClusterFixture;

/** Writes a DNSEndpoint. Each record is given as name, type and targets. */
async function put(
  name: string,
  ...records: readonly (readonly [name: string, type: string, ...targets: string[]])[]
): Promise<void> {
  const endpoints = records.map(([dnsName, recordType, ...targets]) => ({
    dnsName: hostOf(dnsName),
    recordType,
    recordTTL: 60,
    targets,
  }));
  await fixture.create(dnsEndpointType, name, {
    labels: { "k8gb.io/dnstype": "local" },
    spec: { endpoints },
  });
  await fixture.settle();
}

before(async () => {
  fixture = await ClusterFixture.open();
});
after(() => fixture.close());

test("the serial increases exactly when the content changes, and does not decrease across a restart", async () => {
  const serial = (): number => Number(ask(fixture, zone, { type: "SOA" }).answers[0]!.data.split(" ")[2]);
  let last = serial();
  const rises = (by: number): void => {
    assert.equal(serial(), last + by);
    last += by;
  };
  await put("counted", ["counted", "A", "192.0.2.1"]);
  rises(1);
  await fixture.patch(dnsEndpointType, "counted", { metadata: { annotations: { touched: "yes" } } });
  await fixture.settle(7_200_000);
  rises(0);
  const endpoints = [{ dnsName: hostOf("counted"), recordType: "A", recordTTL: 60, targets: ["192.0.2.2"] }];
  await fixture.patch(dnsEndpointType, "counted", { spec: { endpoints } });
  await fixture.settle();
  rises(1);
  await fixture.restart();
  await fixture.settle(20_000);
  assert.ok(serial() >= last, `${serial()} after ${last}`);
});

test("a name returns the records of each given type, and NODATA for other types", async () => {
  await put(
    "typed",
    ["text", "TXT", "v=1"],
    ["both", "A", "192.0.2.1"],
    ["both", "TXT", "v=2"],
    ["both", "MX", `10 ${hostOf("both")}`],
    ["_http._tcp", "SRV", `1 2 80 ${hostOf("both")}`],
    ["both", "CAA", '0 issue "ca.example"'],
    ["both", "HTTPS", "1 . alpn=h2"],
  );
  assert.equal(answerText(fixture, hostOf("text"), "TXT"), 'NOERROR "v=1"');
  for (const type of ["A", "AAAA", "MX"])
    assert.equal(answerText(fixture, hostOf("text"), type), `NOERROR ${soa}`);
  assert.equal(answerText(fixture, hostOf("both")), "NOERROR 192.0.2.1");
  assert.equal(answerText(fixture, hostOf("both"), "TXT"), 'NOERROR "v=2"');
  assert.equal(answerText(fixture, hostOf("both"), "MX"), `NOERROR 10 ${hostOf("both")}.`);
  assert.equal(answerText(fixture, hostOf("both"), "CAA"), 'NOERROR 0 issue "ca.example"');
  assert.match(answerText(fixture, hostOf("both"), "HTTPS"), /^NOERROR 1 \. alpn="?h2"?$/);
  assert.equal(answerText(fixture, hostOf("_http._tcp"), "SRV"), `NOERROR 1 2 80 ${hostOf("both")}.`);
  assert.equal(answerText(fixture, hostOf("both"), "AAAA"), `NOERROR ${soa}`);
});

test("a wildcard matches at any depth, but not its parent or names below an existing name", async () => {
  await put("wildcard", ["*.apps", "A", "192.0.2.1"], ["sub.x.apps", "A", "192.0.2.2"]);
  for (const name of ["y.apps", "z.y.apps"])
    assert.equal(answerText(fixture, hostOf(name)), "NOERROR 192.0.2.1", name);
  assert.equal(answerText(fixture, hostOf("sub.x.apps")), "NOERROR 192.0.2.2");
  for (const name of ["apps", "x.apps"])
    assert.equal(answerText(fixture, hostOf(name)), `NOERROR ${soa}`, name);
  assert.equal(answerText(fixture, hostOf("q.x.apps")), `NXDOMAIN ${soa}`);
});

test("matching is case-insensitive, and the question is echoed unchanged", async () => {
  await put("cased", ["Cased", "A", "192.0.2.1"]);
  const name = "cAsEd.ClOuD.eXaMpLe.com";
  const { rcode, questions, answers } = ask(fixture, name);
  assert.deepEqual([rcode, answers.length], [0, 1]);
  assert.equal(questions[0]!.name, name);
  assert.equal(answers[0]!.name, name, "the owner points at the question");
});

test("responses respect the client's limits: no unrequested OPT, whole RRsets or TC, and everything over TCP", async () => {
  await put("many", ["many", "A", ...many]);
  const sizes = [undefined, 512, 1232, 4096] as const;
  for (const size of sizes) {
    const edns = size === undefined ? {} : { edns: { ...plainEdns, payloadSize: size } };
    const octets = reply(fixture, hostOf("many"), edns)!;
    const message = parseMessage(octets);
    const fits = (size ?? 512) >= 1232;
    assert.ok(octets.length <= Math.min(size ?? 512, 1232), `${octets.length} octets for ${size}`);
    assert.deepEqual([message.truncated, message.answers.length], fits ? [false, 60] : [true, 0], `${size}`);
    assert.equal(message.edns === undefined, size === undefined);
  }
  const { truncated, answers } = ask(fixture, hostOf("many"), { transport: "tcp" });
  assert.deepEqual([truncated, answers.map(({ data }) => data)], [false, many]);
});

test("a cookie is answered with a server cookie, not echoed", () => {
  const client = new Uint8Array(8).fill(1);
  const invented = new Uint8Array(24).fill(1);
  for (const octets of [client, invented]) {
    const edns = { ...plainEdns, options: [{ code: 10, octets }] };
    const cookie = ask(fixture, hostOf("many"), { edns }).edns!.options.find(
      ({ code }) => code === 10,
    )!.octets;
    assert.equal(cookie.length, 24);
    assert.deepEqual(cookie.slice(0, 8), client);
    assert.notDeepEqual(cookie, invented);
  }
});

test("a dangling CNAME returns NXDOMAIN with the SOA, and CNAME and apex queries succeed", async () => {
  await put("alias", ["www", "CNAME", hostOf("gone")]);
  assert.equal(answerText(fixture, hostOf("www")), `NXDOMAIN ${hostOf("gone")}. ${soa}`);
  assert.equal(answerText(fixture, hostOf("www"), "CNAME"), `NOERROR ${hostOf("gone")}.`);
  assert.match(answerText(fixture, zone, "NS"), /^NOERROR gslb-ns-eu-cloud\.example\.com\.$/);
  assert.equal(ask(fixture, zone, { type: "ANY", transport: "tcp" }).rcode, 0);
});

test("a name below a delegation gets a referral from the highest zone cut", async () => {
  await put("cut", ["foo", "NS", "ns.x.example"], ["bar.foo", "NS", "ns.y.example"]);
  const { rcode, answers, authority } = ask(fixture, hostOf("host.bar.foo"));
  assert.deepEqual([rcode, answers.length], [0, 0]);
  assert.deepEqual(
    authority.map(({ name, data }) => [name, data]),
    [[hostOf("foo"), "ns.x.example."]],
  );
});

test("neither the zone nor the cluster's state can be transferred without a key", async () => {
  const unknownClient = fixture.simulation.node({ name: "unknown-client", addresses: ["10.0.0.77"] });
  const transfers = new ZoneTransferClient(unknownClient.runtime);
  for (const name of [zone, `_localtargets.${zone}`]) {
    const fetched = transfers.fetchZone({ zone: name, primaries: [{ address: "10.0.0.1", port: 53 }] });
    assert.deepEqual(await fixture.simulation.complete(fetched), { kind: "refused", rcode: "REFUSED" }, name);
  }
});
