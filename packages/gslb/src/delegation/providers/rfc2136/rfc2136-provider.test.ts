import assert from "node:assert/strict";
import { test } from "node:test";
import { delegated, keyOf, openParent } from "../../../testdata/parent-harness.ts";
import { UpdateKeys } from "./update-keys.ts";

const signal = new AbortController().signal;
const child = "cloud.example.com";
const nameServer = (tag: string): string => `gslb-ns-${tag}-cloud.example.com`;
const nsSet = (...tags: readonly string[]): readonly string[] => tags.map((tag) => `${nameServer(tag)}.`);
const eu = delegated("eu", { ownAddresses: { A: ["192.0.2.1"], AAAA: ["2001:db8::1"] } });
const us = delegated("us", { ownAddresses: { A: ["198.51.100.1"], AAAA: [] } });

test("clusters join and leave without touching each other's records", async () => {
  const { sim, setOf, provider } = await openParent();
  const [atEu, atUs] = [provider("eu"), provider("us")];
  await sim.complete(Promise.all([atEu.ensure(eu, signal), atUs.ensure(us, signal)]));
  assert.deepEqual(setOf(child, "NS"), ["30", ...nsSet("eu", "us")]);
  assert.deepEqual(setOf(nameServer("eu"), "AAAA"), ["30", "2001:db8::1"]);
  assert.deepEqual(setOf(nameServer("us"), "A"), ["30", "198.51.100.1"]);
  assert.deepEqual(await sim.complete(atUs.members(us, signal)), [nameServer("eu"), nameServer("us")]);

  assert.equal(await sim.complete(atEu.withdraw(eu, signal)), "withdrawn");
  assert.deepEqual(setOf(child, "NS"), ["30", ...nsSet("us")]);
  assert.deepEqual([setOf(nameServer("eu"), "A"), setOf(nameServer("eu"), "AAAA")], [[], []]);
  assert.deepEqual(setOf(nameServer("us"), "A"), ["30", "198.51.100.1"]);

  assert.equal(await sim.complete(atUs.withdraw({ ...us, isLast: true }, signal)), "withdrawn");
  assert.deepEqual([setOf(child, "NS"), setOf(nameServer("us"), "A")], [[], []]);
});

test("an address that two clusters share is kept while one of them has it", async () => {
  const { sim, setOf, provider } = await openParent();
  const shared = { ownAddresses: { A: ["192.0.2.9"], AAAA: [] } };
  const [atEu, atUs] = [provider("eu"), provider("us")];
  await sim.complete(atEu.ensure(delegated("eu", shared), signal));
  await sim.complete(atUs.ensure(delegated("us", shared), signal));
  await sim.complete(atEu.withdraw(delegated("eu", shared), signal));
  assert.deepEqual(setOf(nameServer("us"), "A"), ["30", "192.0.2.9"]);
  assert.deepEqual(setOf(child, "NS"), ["30", ...nsSet("us")]);
});

test("a cluster that believes it is the last does not remove one that has just joined", async () => {
  const { sim, setOf, provider } = await openParent();
  const [atEu, atUs] = [provider("eu"), provider("us")];
  await sim.complete(atEu.ensure(eu, signal));
  const leaving = atEu.withdraw({ ...eu, isLast: true }, signal);
  await sim.complete(Promise.all([leaving, atUs.ensure(us, signal)]));
  assert.deepEqual(setOf(child, "NS"), ["30", ...nsSet("us")]);
});

test("nothing is written if nothing changed, and a changed address is replaced atomically", async () => {
  const { sim, zone, setOf, provider } = await openParent();
  const atEu = provider("eu");
  await sim.complete(atEu.ensure(eu, signal));
  const serial = zone.serial;
  await sim.complete(atEu.ensure(eu, signal));
  assert.equal(zone.serial, serial);
  await sim.complete(atEu.ensure({ ...eu, ownAddresses: { A: ["192.0.2.7"], AAAA: [] } }, signal));
  assert.deepEqual(setOf(nameServer("eu"), "A"), ["30", "192.0.2.7"]);
  assert.deepEqual(setOf(nameServer("eu"), "AAAA"), []);
  assert.equal(zone.serial, serial + 1);
});

test("a cluster that does not know its own addresses changes nothing", async () => {
  const { sim, zone, provider } = await openParent();
  const atEu = provider("eu");
  await sim.complete(atEu.ensure(eu, signal));
  const serial = zone.serial;
  await sim.complete(atEu.ensure({ ...eu, ownAddresses: { A: [], AAAA: [] } }, signal));
  assert.equal(zone.serial, serial);
});

test("a parent that cannot be read is an error, and nothing is written", async () => {
  const { sim, zone, provider } = await openParent();
  const atEu = provider("eu");
  await sim.complete(atEu.ensure(eu, signal));
  const serial = zone.serial;
  sim.partition("eu", "parent");
  for (const act of [(): Promise<unknown> => atEu.ensure(us, signal), () => atEu.withdraw(eu, signal)])
    await assert.rejects(
      sim.complete(act()),
      /failed to query \S+ (NS|A|AAAA) in parent zone example\.com: query timed out/,
    );
  sim.heal();
  assert.equal(zone.serial, serial);
  await sim.complete(atEu.ensure(eu, signal));
  assert.equal(zone.serial, serial);
});

test("if the parent refuses queries, a cluster still adds and removes its own records only", async () => {
  const { sim, zone, setOf, provider, client } = await openParent();
  const atEu = provider("eu", { dnsClient: client("eu", { blind: true }) });
  const atUs = provider("us");
  await sim.complete(atUs.ensure(us, signal));
  await sim.complete(atEu.ensure(eu, signal));
  assert.deepEqual(setOf(child, "NS"), ["30", ...nsSet("eu", "us")]);
  const serial = zone.serial;
  await sim.complete(atEu.ensure(eu, signal));
  assert.equal(zone.serial, serial, "an update of what is there changes nothing");
  await sim.complete(atEu.ensure({ ...eu, ownAddresses: { A: ["192.0.2.7"], AAAA: [] } }, signal));
  assert.deepEqual(
    [setOf(nameServer("eu"), "A"), setOf(nameServer("eu"), "AAAA")],
    [["30", "192.0.2.7"], []],
  );
  await assert.rejects(atEu.members(eu, signal), /did not return the delegation/);
  await sim.complete(atEu.withdraw(eu, signal));
  assert.deepEqual([setOf(child, "NS"), setOf(nameServer("eu"), "A")], [["30", ...nsSet("us")], []]);
});

test("glue is written for a zone that lies below another delegation of the parent", async () => {
  const { sim, zone, setOf, provider } = await openParent();
  const atEu = provider("eu");
  await sim.complete(atEu.ensure(eu, signal));
  const ownNameServer = "gslb-ns-eu-deep-cloud.example.com";
  const inner = { ...eu, loadBalancedZone: `deep.${child}`, ownNameServer, nameServers: [ownNameServer] };
  await sim.complete(atEu.ensure(inner, signal));
  assert.deepEqual(setOf(ownNameServer, "A"), ["30", "192.0.2.1"]);
  const serial = zone.serial;
  await sim.complete(atEu.ensure(inner, signal));
  assert.equal(zone.serial, serial, "an update of what is there changes nothing");
  await sim.complete(atEu.withdraw(inner, signal));
  assert.deepEqual([setOf(ownNameServer, "A"), setOf(child, "NS")], [[], ["30", ...nsSet("eu")]]);
});

test("a server that is not authoritative for the parent is reported and not updated", async () => {
  const { sim, provider } = await openParent();
  await assert.rejects(
    sim.complete(provider("eu").ensure({ ...eu, parentZone: "example.org" }, signal)),
    /parent zone example\.org/,
  );
});

const refusals: readonly {
  readonly name: string;
  readonly records?: string;
  readonly key?: string;
  readonly says: RegExp;
}[] = [
  {
    name: "an unauthorized key",
    key: "other",
    says: /failed to update parent zone example\.com with TSIG key other: 10\.0\.0\.53:53 returned REFUSED; allow updates of cloud\S+ NS/,
  },
  { name: "an unknown key", key: "unknown", says: /BADKEY/ },
  { name: "a CNAME at the zone", records: "cloud CNAME elsewhere.example.org.", says: /has a CNAME at/ },
  {
    name: "a CNAME at the name server",
    records: "gslb-ns-eu-cloud CNAME elsewhere.example.org.",
    says: /has a CNAME at/,
  },
];
for (const { name, records, key = "k", says } of refusals) {
  test(`the error suggests a remedy: ${name}`, async () => {
    const { sim, provider } = await openParent(records === undefined ? {} : { records });
    const atEu = provider("eu", { keys: { keyFor: () => Promise.resolve(keyOf(key)) } });
    await assert.rejects(sim.complete(atEu.ensure(eu, signal)), (error: Error) => {
      assert.match(error.message, says);
      assert.doesNotMatch(error.message, /MDEyMzQ1/, "the secret is not revealed");
      return true;
    });
  });
}

test("the child's NS set from a server for both zones is not mistaken for the delegation", async () => {
  const { sim, setOf, provider, serve } = await openParent();
  serve(`$ORIGIN ${child}.\n$TTL 5\n@ SOA ns h 1 1 1 1 1\n@ NS ${nameServer("eu")}.\n`);
  const atEu = provider("eu");
  await sim.complete(atEu.ensure(eu, signal));
  assert.deepEqual(setOf(child, "NS"), ["30", ...nsSet("eu")]);
  await sim.complete(atEu.withdraw(eu, signal));
  assert.deepEqual([setOf(child, "NS"), setOf(nameServer("eu"), "A")], [[], []]);
});

test("the primary is found by the SOA of the parent zone, or by a host name", async () => {
  const { sim, setOf, provider } = await openParent();
  await sim.complete(provider("eu", { servers: [] }).ensure(eu, signal));
  await sim.complete(provider("us", { servers: [{ host: "ns.example.com", port: 53 }] }).ensure(us, signal));
  assert.deepEqual(setOf(child, "NS"), ["30", ...nsSet("eu", "us")]);
});

test("a primary that is down is skipped", async () => {
  const { sim, setOf, provider } = await openParent();
  const servers = ["10.0.9.9", "10.0.0.53"].map((host) => ({ host, port: 53 }));
  await sim.complete(provider("eu", { servers }).ensure(eu, signal));
  assert.deepEqual(setOf(child, "NS"), ["30", ...nsSet("eu")]);
});

test("two clusters with different TTLs converge and stop writing", async () => {
  const { sim, zone, setOf, provider } = await openParent();
  const [atEu, atUs] = [provider("eu"), provider("us")];
  const slow = { ...us, ttlSeconds: 300 };
  await sim.complete(atUs.ensure(slow, signal));
  await sim.complete(atEu.ensure(eu, signal));
  for (let round = 0; round < 2; round++)
    for (const act of [() => atEu.ensure(eu, signal), () => atUs.ensure(slow, signal)])
      await sim.complete(act());
  assert.deepEqual(setOf(child, "NS"), ["30", ...nsSet("eu", "us")]);
  const serial = zone.serial;
  await sim.complete(atEu.ensure(eu, signal));
  await sim.complete(atUs.ensure(slow, signal));
  assert.equal(zone.serial, serial);
});

const keyText = (name: string): string =>
  `key "${name}" { algorithm hmac-sha256; secret "MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE="; };`;

test("each parent zone has its own key, from a reloaded file or from Secrets", async () => {
  const logged: string[] = [];
  const log = { error: (message: string) => void logged.push(message), warn() {}, info() {}, debug() {} };
  let text: string | undefined = keyText("a");
  const keys = new UpdateKeys(
    { log: { ...log, child: () => log as never } },
    {
      config: {
        keyFile: "/keys/update.key",
        keyNames: new Map([["example.org", "b"]]),
        unsigned: false,
      },
      openFile: (path) => ({
        path,
        stamp: () => Promise.resolve(text),
        read: () => Promise.resolve(new TextEncoder().encode(text)),
      }),
    },
  );
  assert.equal((await keys.keyFor("example.com"))?.name, "a");
  await assert.rejects(keys.keyFor("Example.org."), /TSIG key b for parent zone Example.org. not found/);
  keys.setSecretKeys([keyOf("b")]);
  assert.equal((await keys.keyFor("Example.org."))?.name, "b");
  await assert.rejects(
    keys.keyFor("example.com"),
    /several TSIG keys \(a, b\); select one .* in MERIDIAN_RFC2136_KEYS/,
  );
  keys.setSecretKeys([]);
  text = "key half";
  for (let round = 0; round < 2; round++)
    assert.equal((await keys.keyFor("example.com"))?.name, "a", "a failed read keeps the previous state");
  text = keyText("c");
  assert.equal((await keys.keyFor("example.com"))?.name, "c");
  assert.deepEqual(logged, ["failed to load the RFC 2136 key file"]);
});

test("a drained cluster does not add its NS record to an empty set", async () => {
  const { sim, setOf, provider } = await openParent();
  await sim.complete(provider("us").ensure({ ...us, isDrained: true }, signal));
  assert.deepEqual([setOf(child, "NS").slice(1), setOf(nameServer("us"), "A")], [[], ["30", "198.51.100.1"]]);
});

test("clusters that are drained at the same time keep their glue, and one keeps its NS record", async () => {
  const { sim, setOf, provider } = await openParent();
  const [atEu, atUs] = [provider("eu"), provider("us")];
  const ensure = (isDrained: boolean): Promise<unknown> =>
    sim.complete(
      Promise.all([atEu.ensure({ ...eu, isDrained }, signal), atUs.ensure({ ...us, isDrained }, signal)]),
    );
  await ensure(false);
  await ensure(true);
  assert.equal(setOf(child, "NS").slice(1).length, 1);
  assert.deepEqual(setOf(nameServer("eu"), "A"), ["30", "192.0.2.1"]);
  assert.deepEqual(setOf(nameServer("us"), "A"), ["30", "198.51.100.1"]);
  await ensure(false);
  assert.deepEqual(setOf(child, "NS"), ["30", ...nsSet("eu", "us")]);
});
