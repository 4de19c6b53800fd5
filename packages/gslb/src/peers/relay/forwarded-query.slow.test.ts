import assert from "node:assert/strict";
import { test } from "node:test";
import { composeMessage, parseMessage } from "@meridian/dns";
import { LiveZone } from "../../publish/live-zone.ts";
import { fleetKey, hostNames, PeerReplica, periodMs, zoneName } from "../../testdata/peer-harness.ts";
import { appHost, RelayFleet } from "../../testdata/relay-fleet.ts";
import { PeerMemory } from "../peer-memory.ts";
import { relayOrigin } from "./relay-protocol.ts";

const three = ["eu", "us", "za"];
const four = [...three, "cz"];
const usDown = "unreachable 192.0.2.2";
const manyHosts = hostNames(500);

/** Makes the zone of us too large for the clusters in `small`, or small enough again. */
function resize(fleet: RelayFleet, targets: readonly string[] | undefined): void {
  fleet.at("us").replica.publish(new Map(manyHosts.map((host) => [host, targets])));
}

const withSmall = (small: readonly string[]) =>
  Object.fromEntries(small.map((tag) => [tag, { memory: new PeerMemory(2 ** 16) }]));

/** A fleet in which the link between eu and us has been cut for a while, and no relay can give eu the zone of us. */
async function forwarded(tags = three, small = ["eu"], link = {}): Promise<RelayFleet> {
  const fleet = await RelayFleet.open(tags, { members: withSmall(small), link });
  resize(fleet, ["192.0.2.9"]);
  await fleet.advance(5_000);
  const changes = fleet.watch("eu", "us");
  fleet.simulation.partition("eu", "us");
  await fleet.advance(8_000);
  assert.deepEqual(changes, []);
  return fleet;
}

for (const small of [["eu"], ["za"], ["eu", "za"]])
  test(`a peer that is too large for ${small.join(" and ")} is followed through a cut link`, async () => {
    const fleet = await forwarded(three, small);
    const changes = fleet.watch("eu", "us");
    for (const targets of [["192.0.2.20"], [], ["192.0.2.21"]]) {
      await fleet.advance(65_000);
      fleet.publish("us", targets);
      await fleet.advance(4_000);
      assert.equal(fleet.seen("eu", "us"), targets.length === 0 ? "empty" : `fresh ${targets[0]}`);
      assert.equal(fleet.session("eu", "us").contact.via, "za");
    }
    fleet.simulation.heal();
    await fleet.advance(40_000);
    const { via, mode } = fleet.session("eu", "us").contact;
    assert.deepEqual([via, mode], [undefined, small.includes("eu") ? "questions" : "copy"]);
    assert.deepEqual(changes, ["fresh 192.0.2.20", "empty", "fresh 192.0.2.21"]);
    assert.equal(fleet.logs.filter((line) => /"eu".*through another cluster/.test(line)).length, 1);
  });

test("a peer is queried through a relay that TCP does not reach, until transfers work again", async () => {
  const fleet = await RelayFleet.open(three);
  const { authority } = fleet.at("za").replica;
  const intercept = authority.onSignedQuery!;
  authority.onSignedQuery = (request) =>
    request.client.transport === "udp" ? intercept(request) : undefined;
  const changes = fleet.watch("eu", "us");
  fleet.simulation.partition("eu", "us");
  fleet.publish("us", ["192.0.2.20"]);
  await fleet.advance(40_000);
  assert.equal(fleet.session("eu", "us").contact.mode, "questions");
  authority.onSignedQuery = intercept;
  await fleet.advance(2_000);
  assert.equal(fleet.session("eu", "us").contact.mode, "copy");
  assert.equal(fleet.session("eu", "us").transferFailure, undefined);
  assert.deepEqual(changes, ["fresh 192.0.2.20"]);
});

test("a zone that outgrows a limit during the cut is reported with the cluster that must change", async () => {
  for (const [small, reason] of [
    ["eu", /MiB/],
    ["za", /no relay can transfer the zone/],
  ] as const) {
    const fleet = await RelayFleet.open(three, { members: withSmall([small]) });
    const changes = fleet.watch("eu", "us");
    fleet.simulation.partition("eu", "us");
    await fleet.advance(5_000);
    resize(fleet, ["192.0.2.9"]);
    await fleet.advance(10_000);
    const session = fleet.session("eu", "us");
    assert.match(session.transferFailure!, reason);
    assert.deepEqual([session.isOversized, changes], [small === "eu", []]);
  }
});

test("hosts of every shape that are added during the cut get their targets, and never count as failed", async () => {
  const fleet = await forwarded();
  const longest = `${`${"a".repeat(50)}.`.repeat(4)}${"b".repeat(18)}.${zoneName}`;
  for (const host of [`new.${zoneName}`, `*.wild.${zoneName}`, longest]) {
    fleet.publish("us", ["192.0.2.9"], host);
    fleet.at("eu").peers.addHost(host, 0);
    assert.doesNotMatch(fleet.seen("eu", "us", host), /unreachable/);
    await fleet.advance(500);
    assert.equal(fleet.seen("eu", "us", host), "fresh 192.0.2.9");
    assert.equal(fleet.session("eu", "us").declaredHosts.has(host), true);
  }
});

test("more queries than a relay forwards at once are delayed, and none fails", async () => {
  const fleet = await forwarded(four, ["eu", "cz"], { delayMs: { min: 40, max: 60 } });
  fleet.simulation.partition("cz", "us");
  await fleet.advance(5_000);
  const hosts = manyHosts.slice(0, 200);
  for (const tag of ["eu", "cz"]) for (const host of hosts) fleet.at(tag).peers.addHost(host, 0);
  const seen = () => new Set(["eu", "cz"].flatMap((tag) => hosts.map((host) => fleet.seen(tag, "us", host))));
  for (let step = 0; step < 20; step++) {
    await fleet.advance(250);
    assert.doesNotMatch([...seen()].join(), /unreachable/);
  }
  assert.deepEqual([...seen()], ["fresh 192.0.2.9"]);
});

test("a cluster that starts during the cut never takes the peer for unreachable", async () => {
  const fleet = new RelayFleet(three);
  await fleet.start("us");
  await fleet.start("za");
  resize(fleet, ["192.0.2.9"]);
  await fleet.advance(10_000);
  await fleet.start("eu", withSmall(["eu"])["eu"], () => fleet.simulation.partition("eu", "us"));
  const changes = fleet.watch("eu", "us");
  await fleet.advance(4_000);
  assert.deepEqual(changes, ["fresh 192.0.2.2"]);
  await fleet.advance(60_000);
  assert.deepEqual(changes, ["fresh 192.0.2.2"]);
});

const losses: Readonly<Record<string, (fleet: RelayFleet) => void>> = {
  "the peer dies": (fleet) => fleet.at("us").replica.node.pause(),
  "the relay dies": (fleet) => fleet.at("za").replica.node.pause(),
  "the relay loses the peer": (fleet) => fleet.simulation.partition("za", "us"),
  "the relay's lease expires": (fleet) => fleet.at("za").replica.authority.lease!.renew(1),
};
for (const [name, lose] of Object.entries(losses))
  test(`a peer that is queried through a relay is dropped within 3 s if ${name}`, async () => {
    const fleet = await forwarded(three, ["eu", "za"]);
    const changes = fleet.watch("eu", "us");
    lose(fleet);
    await fleet.advance(3_000);
    assert.deepEqual(changes, [usDown]);
    await fleet.advance(35_000);
    assert.deepEqual([changes, fleet.session("eu", "us").contact.via], [[usDown], undefined]);
  });

test("a peer that changed while it was down returns through the relay with its new targets", async () => {
  const fleet = await forwarded(three, ["eu", "za"]);
  const changes = fleet.watch("eu", "us");
  fleet.simulation.partition("za", "us");
  await fleet.advance(20_000);
  fleet.publish("us", ["192.0.2.20"]);
  fleet.simulation.heal("za", "us");
  await fleet.advance(3_000);
  assert.deepEqual(changes, [usDown, "fresh 192.0.2.20"]);
});

test("a peer keeps its targets through a restart that it announces to the relay", async () => {
  const fleet = await forwarded(three, ["eu", "za"]);
  const changes = fleet.watch("eu", "us");
  const { replica } = fleet.at("us");
  replica.announceRestart(30);
  await fleet.advance(2_000);
  replica.node.pause();
  // A new host stands for a poll that falls into the restart.
  fleet.at("eu").peers.addHost(manyHosts[0]!, 0);
  await fleet.advance(20_000);
  assert.doesNotMatch(fleet.seen("eu", "us", manyHosts[0]), /unreachable/);
  replica.node.resume();
  await fleet.advance(4_000);
  assert.deepEqual([changes, fleet.seen("eu", "us", manyHosts[0])], [[], "fresh 192.0.2.9"]);
});

test("another relay takes over the queries from one that dies or loses the peer", async () => {
  for (const isDead of [true, false]) {
    const fleet = await forwarded(four);
    const changes = fleet.watch("eu", "us");
    const via = fleet.session("eu", "us").contact.via!;
    if (isDead) fleet.at(via).replica.node.pause();
    else fleet.simulation.partition(via, "us");
    fleet.publish("us", ["192.0.2.20"]);
    await fleet.advance(10_000);
    assert.deepEqual(changes, ["fresh 192.0.2.20"]);
    assert.equal(fleet.session("eu", "us").contact.via, via === "za" ? "cz" : "za");
  }
});

test("a relay that can transfer the zone is preferred to one that only forwards", async () => {
  for (const [small, large] of [
    ["za", "cz"],
    ["cz", "za"],
  ] as const) {
    const fleet = await forwarded(four, [small]);
    fleet.publish("us", ["192.0.2.20"]);
    await fleet.advance(5_000);
    const { via, mode } = fleet.session("eu", "us").contact;
    assert.deepEqual([via, mode, fleet.seen("eu", "us")], [large, "copy", "fresh 192.0.2.20"]);
  }
});

test("a query is forwarded at most once", async () => {
  const fleet = await forwarded(four, ["eu", "za"]);
  fleet.simulation.partition("za", "us");
  fleet.simulation.partition("eu", "cz");
  await fleet.advance(10_000);
  assert.deepEqual([fleet.seen("za", "us"), fleet.seen("eu", "us")], ["fresh 192.0.2.2", usDown]);
});

test("a host whose forwarded queries are all lost fails, and does not keep its old targets", async () => {
  const fleet = await forwarded();
  const { authority } = fleet.at("za").replica;
  const intercept = authority.onSignedQuery!;
  authority.onSignedQuery = (request) =>
    parseMessage(request.message).questions[0]?.type === "A" ? (async function* () {})() : intercept(request);
  fleet.publish("us", ["192.0.2.20"]);
  await fleet.advance(20_000);
  assert.equal(fleet.seen("eu", "us"), usDown);
});

test("answers from a relay's replica that does not relay are ignored", async () => {
  const fleet = await forwarded();
  const { authority } = fleet.at("za").replica;
  const intercept = authority.onSignedQuery!;
  const random = fleet.simulation.random("replica");
  authority.onSignedQuery = (request) =>
    parseMessage(request.message).questions[0]?.type === "A" && random.float() < 0.5
      ? undefined
      : intercept(request);
  const changes = fleet.watch("eu", "us");
  for (const last of [20, 21, 22, 23]) {
    fleet.publish("us", [`192.0.2.${last}`]);
    await fleet.advance(10_000);
  }
  assert.deepEqual(changes, ["fresh 192.0.2.20", "fresh 192.0.2.21", "fresh 192.0.2.22", "fresh 192.0.2.23"]);
});

test("forwarding causes no failover with 5 % loss, 300 ms round trips and 1 s pauses", async () => {
  const fleet = await forwarded(three, ["eu"], { delayMs: { min: 140, max: 160 }, loss: 0.05 });
  const changes = fleet.watch("eu", "us");
  for (let round = 0; round < 12; round++) {
    const { node } = fleet.at(three[round % 3]!).replica;
    fleet.publish("us", [`192.0.2.${100 + round}`], `other.${zoneName}`);
    node.pause();
    await fleet.advance(1_000);
    node.resume();
    await fleet.advance(5_130);
  }
  assert.deepEqual(changes, []);
});

test("only a relay that has the zone reports `age`, without which 0.2.0 tries another relay", async () => {
  const fleet = await forwarded(four, ["eu", "za"]);
  const { dnsClient } = fleet.at("eu");
  for (const [relay, field] of [
    ["za", /^"polled-age=/],
    ["cz", /^"age=/],
  ] as const) {
    const servers = [{ address: fleet.at(relay).address, port: 53 }];
    const query = {
      name: relayOrigin("us", zoneName),
      type: "SOA",
      servers,
      key: fleetKey(),
      deadlineMs: 1_000,
    };
    const verdict = await fleet.simulation.complete(dnsClient.query(query));
    assert.ok(verdict.state === "answered");
    assert.match(verdict.additional.find(({ type }) => type === "TXT")!.data, field);
  }
});

test("hosts whose names resemble those of the protocol are followed, directly and through a relay", async () => {
  const fleet = await forwarded();
  // The relay has a nested zone that us does not serve yet.
  const { peers } = fleet.at("za");
  peers.addZone({ loadBalancedZone: `sub.${zoneName}`, parentZone: "example.com" });
  peers.setServers(`sub.${zoneName}`, "us", [{ address: fleet.at("us").address, port: 53 }]);
  const hosts = ["app.sub", "my_localtargets", "a._via-12345678"].map((name) => `${name}.${zoneName}`);
  for (const host of hosts) fleet.at("eu").peers.addHost(host, 0);
  for (const target of ["192.0.2.20", "192.0.2.21"]) {
    for (const host of hosts) fleet.publish("us", [target], host);
    await fleet.advance(5_000);
    for (const host of hosts) assert.equal(fleet.seen("eu", "us", host), `fresh ${target}`, host);
    fleet.simulation.heal();
    await fleet.advance(5_000);
  }
});

test("a host whose queries a relay keeps refusing fails, and does not hold up the others", async () => {
  const fleet = await forwarded();
  const refusedHost = manyHosts[0]!;
  fleet.at("eu").peers.addHost(refusedHost, 0);
  await fleet.advance(2_000);
  const { authority } = fleet.at("za").replica;
  const intercept = authority.onSignedQuery!;
  authority.onSignedQuery = (request) => {
    const { id, questions } = parseMessage(request.message);
    if (!questions[0]!.name.includes(refusedHost)) return intercept(request);
    return (async function* () {
      yield composeMessage({ id, questions, response: true, rcode: 5 });
    })();
  };
  for (let change = 1; change <= 150; change++) {
    fleet.publish("us", [`198.51.100.${change}`]);
    await fleet.advance(periodMs / 8);
    assert.equal(fleet.seen("eu", "us"), `fresh 198.51.100.${change}`);
  }
  assert.equal(fleet.seen("eu", "us", refusedHost), "unreachable 192.0.2.9");
});

test("a lagging replica of the relay does not bring back the transferred view", async () => {
  for (let seed = 1; seed <= 12; seed++) {
    // zb answers half of the queries to za.
    const fleet = await RelayFleet.open([...three, "zb"], { members: withSmall(["za", "zb"]), seed });
    resize(fleet, ["192.0.2.9"]);
    await fleet.advance(5_000);
    fleet.at("eu").peers.setPeers(zoneName, ["us", "za"]);
    const replicas = ["za", "zb"].map((tag) => fleet.at(tag).relay.intercept);
    const random = fleet.simulation.random("lb");
    fleet.at("za").replica.authority.onSignedQuery = (request) =>
      replicas[Math.floor(2 * random.float())]!(request);
    fleet.simulation.partition("eu", "us");
    await fleet.advance(8_000);
    const changes = fleet.watch("eu", "us");
    fleet.simulation.partition("zb", "us");
    fleet.publish("us", ["192.0.2.20"]);
    await fleet.advance(1_500);
    fleet.simulation.heal("zb", "us");
    await fleet.advance(3_000);
    assert.deepEqual(changes, ["fresh 192.0.2.20"], `seed ${seed}`);
  }
});

test("a change is followed within 3 s although a lagging replica of the peer answers the first poll", async () => {
  const fleet = await forwarded(three, ["eu", "za"]);
  const { replica } = fleet.at("us");
  const lagging = new PeerReplica(replica.node, { key: fleetKey() });
  lagging.publish(new Map([[appHost, ["192.0.2.2"]]]), replica.serial);
  const current = replica.authority.requests;
  replica.authority.requests = {
    handle: (request) =>
      (parseMessage(request.message).questions[0]?.type === "SOA"
        ? current
        : lagging.authority.requests)!.handle(request),
  };
  fleet.publish("us", []);
  await fleet.advance(1_200);
  assert.equal(fleet.seen("eu", "us"), "fresh 192.0.2.2");
  replica.authority.requests = current;
  await fleet.advance(1_800);
  assert.equal(fleet.seen("eu", "us"), "empty");
});

test("a relay that is short of CPU slows the polls down, and causes no failover", async () => {
  const fleet = await forwarded(three, ["eu", "za"]);
  for (const host of manyHosts) fleet.at("eu").peers.addHost(host, 0);
  await fleet.advance(10_000);
  const { authority, node } = fleet.at("za").replica;
  const { clock } = node.runtime;
  const intercept = authority.onSignedQuery!;
  let busyUntilMs = 0;
  authority.onSignedQuery = (request) => {
    const responses = intercept(request);
    if (responses === undefined) return undefined;
    // Requests wait in one queue, and each takes 20 ms.
    busyUntilMs = Math.max(busyUntilMs, clock.monotonicMs()) + 20;
    const waitMs = busyUntilMs - clock.monotonicMs();
    return (async function* () {
      await clock.sleep(waitMs);
      yield* responses;
    })();
  };
  const changes = fleet.watch("eu", "us");
  fleet.publish("us", ["192.0.2.20"]);
  await fleet.advance(120_000);
  assert.deepEqual(changes, ["fresh 192.0.2.20"]);
});

test("a host in the peer's recent changes does not wait for a poll of all hosts", async () => {
  const fleet = await forwarded(three, ["eu", "za"], { delayMs: { min: 40, max: 50 } });
  for (const host of manyHosts) fleet.at("eu").peers.addHost(host, 0);
  const live = new LiveZone(zoneName, "ns.example.com");
  live.open(fleet.at("us").replica.authority);
  await fleet.advance(20_000);
  for (const host of [manyHosts[499]!, manyHosts[250]!, manyHosts[0]!]) {
    fleet.publish("us", [], host);
    live.addChange({ host, namespace: "shop", at: fleet.simulation.nowMs });
    await fleet.advance(2_500);
    assert.equal(fleet.seen("eu", "us", host), "empty", host);
    await fleet.advance(20_000);
  }
});

test("a relay that reports that it has no zone is not asked to transfer it", async () => {
  const fleet = await forwarded(three, ["za"]);
  const { authority } = fleet.at("za").replica;
  const intercept = authority.onSignedQuery!;
  const transports = new Set<string>();
  authority.onSignedQuery = (request) => {
    transports.add(request.client.transport);
    return intercept(request);
  };
  fleet.publish("us", ["192.0.2.20"]);
  await fleet.advance(10_000);
  assert.deepEqual([fleet.seen("eu", "us"), [...transports]], ["fresh 192.0.2.20", ["udp"]]);
});
