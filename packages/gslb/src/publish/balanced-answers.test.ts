/** Checks the DNS answers for a Gslb's host as its records are created, changed and deleted. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { composeMessage, parseMessage, type Message } from "@meridian/dns";
import { ReusedClient } from "@meridian/runtime";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { createPublisherFixture, type PublisherFixture } from "../testdata/publisher-fixture.ts";

const app = "app.cloud.example.com";
const edns = { payloadSize: 1232, version: 0, dnssecOk: false, options: [] };

function open(): PublisherFixture {
  const fixture = createPublisherFixture();
  fixture.publisher.setZone({
    loadBalancedZone: "cloud.example.com",
    parentZone: "example.com",
    negativeTtlSeconds: 20,
  });
  fixture.publisher.open();
  return fixture;
}

const a = (targets: readonly string[], dnsName = app): DnsEndpointRecord => ({
  dnsName,
  recordType: "A",
  recordTTL: 5,
  targets,
});

/** Updates the records and lets the publisher apply them, as after one informer event. */
async function put(
  fixture: PublisherFixture,
  records: readonly DnsEndpointRecord[] | undefined,
): Promise<void> {
  fixture.put("own-app", records);
  await fixture.simulation.run({ untilMs: fixture.simulation.nowMs + 1 });
}

function query(
  { authority }: PublisherFixture,
  {
    name = app,
    type = "A",
    transport = "udp",
  }: { name?: string; type?: string; transport?: "udp" | "tcp" } = {},
): Message {
  const request = composeMessage({ id: 1, questions: [{ name, type, class: 1 }], edns });
  const client = new ReusedClient(transport, { address: "203.0.113.9", port: 40_000 });
  const output = new Uint8Array(65_535);
  return parseMessage(output.slice(0, authority.answer(request, 0, request.length, client, output)));
}

const dataOf = (message: Message): string[] => message.answers.map(({ data }) => data).toSorted();

test("a host whose targets are all down is NODATA with the zone's negative TTL, and never NXDOMAIN", async () => {
  const fixture = open();
  await put(fixture, [a(["192.0.2.1"])]);
  assert.deepEqual(dataOf(query(fixture)), ["192.0.2.1"]);
  await put(fixture, [a([])]);
  for (const type of ["A", "AAAA", "TXT"]) {
    const { rcode, answers, authority } = query(fixture, { type });
    assert.deepEqual([rcode, answers.length], [0, 0]);
    assert.deepEqual(
      authority.map((record) => [record.type, record.ttl]),
      [["SOA", 20]],
    );
  }
});

test("a host that is deleted is NXDOMAIN after one event, and back after one", async () => {
  const fixture = open();
  await put(fixture, [a(["192.0.2.1"])]);
  await put(fixture, undefined);
  assert.equal(query(fixture).rcode, 3);
  await put(fixture, [a(["192.0.2.2"])]);
  assert.deepEqual(dataOf(query(fixture)), ["192.0.2.2"]);
});

test("before the publisher is opened, every answer is SERVFAIL with the extended error Not Ready", () => {
  const fixture = createPublisherFixture();
  fixture.publisher.setZone({
    loadBalancedZone: "cloud.example.com",
    parentZone: "example.com",
    negativeTtlSeconds: 20,
  });
  for (const name of [app, "cloud.example.com", "nx.cloud.example.com"]) {
    const { rcode, edns: opt, authority } = query(fixture, { name });
    assert.deepEqual([rcode, authority.length], [2, 0]);
    assert.deepEqual(opt?.options, [{ code: 15, octets: Uint8Array.of(0, 14) }]);
  }
});

test("200 targets are truncated over UDP and complete over TCP", async () => {
  const fixture = open();
  const targets = Array.from({ length: 200 }, (_, index) => `198.51.100.${index + 1}`);
  await put(fixture, [a(targets)]);
  const { truncated, answers } = query(fixture);
  assert.deepEqual([truncated, answers.length], [true, 0]);
  const whole = query(fixture, { transport: "tcp" });
  assert.deepEqual([whole.truncated, dataOf(whole)], [false, targets.toSorted()]);
});

test("names that differ in case only are one name, with the targets of both", async () => {
  const fixture = open();
  await put(fixture, [a(["192.0.2.1"]), a(["192.0.2.2"], "APP.cloud.EXAMPLE.com")]);
  for (const name of [app, app.toUpperCase()])
    assert.deepEqual(dataOf(query(fixture, { name })), ["192.0.2.1", "192.0.2.2"]);
});

test("an answer never mixes the targets of two updates", async () => {
  const fixture = open();
  for (let round = 0; round < 100; round++) {
    await put(fixture, [a([`192.0.2.${round}`, `198.51.100.${round}`])]);
    assert.deepEqual(dataOf(query(fixture)), [`192.0.2.${round}`, `198.51.100.${round}`].toSorted());
  }
});

test("empty A entries next to AAAA entries change no answer", async () => {
  const names = [app, `localtargets-${app}`];
  const six = names.map((name) => ({ ...a(["2001:db8::1"], name), recordType: "AAAA" }));
  const [plain, padded] = [open(), open()];
  await put(plain, six);
  await put(padded, [...six, ...names.map((name) => a([], name))]);
  for (const name of names)
    for (const type of ["A", "AAAA", "ANY"])
      assert.deepEqual(query(padded, { name, type }), query(plain, { name, type }));
});
