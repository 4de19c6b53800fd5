import assert from "node:assert/strict";
import { test } from "node:test";
import { parseMessage } from "@meridian/dns";
import { metadataName } from "../../protocol/published-host.ts";
import { TaskScope } from "../../tasks/task-scope.ts";
import { fleetKey, hostNames, zoneName } from "../../testdata/peer-harness.ts";
import { appHost, RelayFleet, type MemberOptions } from "../../testdata/relay-fleet.ts";
import { PeerMemory } from "../peer-memory.ts";
import { relayOrigin } from "./relay-protocol.ts";

const three = ["eu", "us", "za"];
const four = [...three, "cz"];
const usUp = "fresh 192.0.2.2";
const usDown = "unreachable 192.0.2.2";

/** A fleet in which eu has followed us through another cluster for a while. */
async function relayed(...args: Parameters<typeof RelayFleet.open>): Promise<RelayFleet> {
  const fleet = await RelayFleet.open(...args);
  const changes = fleet.watch("eu", "us");
  fleet.simulation.partition("eu", "us");
  await fleet.advance(4_000);
  assert.deepEqual(changes, []);
  return fleet;
}

for (const [from, to, direction] of [
  ["eu", "us", "both"],
  ["eu", "us", "one"],
  ["us", "eu", "one"],
] as const)
  test(`cutting ${from} from ${to} (${direction}) and healing the link changes no view`, async () => {
    const fleet = await RelayFleet.open(three);
    const changes = [fleet.watch("eu", "us"), fleet.watch("us", "eu")];
    fleet.simulation.partition(from, to, direction);
    await fleet.advance(65_000);
    assert.equal(fleet.session("eu", "us").contact.via, "za");
    assert.equal(fleet.session("eu", "us").contact.isUp, true);
    assert.match(fleet.at("eu").views.of(appHost)[0]!.verdict, /serial 2 through za/);
    fleet.simulation.heal();
    await fleet.advance(5_000);
    assert.equal(fleet.session("eu", "us").contact.via, undefined);
    assert.match(fleet.at("eu").views.of(appHost)[0]!.verdict, /serial 2 from 10.0.0.2/);
    const queries = fleet.relayQueries;
    await fleet.advance(5_000);
    assert.equal(fleet.relayQueries, queries);
    assert.deepEqual(changes, [[], []]);
    assert.equal(fleet.logs.filter((line) => line.includes("through another cluster")).length, 2);
  });

test("a change made just as the link is cut arrives through the relay", async () => {
  for (let delayMs = 0; delayMs < 50; delayMs += 5) {
    const fleet = await RelayFleet.open(three);
    const changes = fleet.watch("eu", "us");
    fleet.publish("us", ["192.0.2.20"]);
    fleet.session("eu", "us").handleNotify({ isAuthenticated: true });
    await fleet.advance(delayMs);
    fleet.simulation.partition("eu", "us");
    await fleet.advance(8_000);
    fleet.simulation.heal();
    await fleet.advance(3_000);
    assert.deepEqual(changes, ["fresh 192.0.2.20"], `cut after ${delayMs} ms`);
    assert.equal(fleet.session("eu", "us").contact.mode, "copy");
  }
});

test("a query that times out before the next heartbeat is overdue causes no failover", async () => {
  const slow = { heartbeatMs: 5_000 };
  for (let offsetMs = 0; offsetMs < slow.heartbeatMs; offsetMs += 700) {
    const fleet = await RelayFleet.open(three, { members: { eu: slow, us: slow, za: slow } });
    await fleet.advance(10_000 + offsetMs);
    const changes = fleet.watch("eu", "us");
    fleet.simulation.partition("eu", "us");
    fleet.session("eu", "us").handleNotify({ isAuthenticated: true });
    await fleet.advance(40_000);
    assert.deepEqual(changes, [], `cut after ${offsetMs} ms`);
    assert.equal(fleet.session("eu", "us").contact.via, "za");
  }
});

test("a link that is cut just after the peer has started causes no failover", async () => {
  for (let startMs = 2_000; startMs < 4_000; startMs += 250) {
    const fleet = await RelayFleet.open(three);
    const { replica, address } = fleet.at("us");
    // The relay's queries wait for the second port after the starting peer has refused them.
    const servers = [5300, 53].map((port) => ({ address, port }));
    fleet.at("za").peers.setServers(zoneName, "us", servers);
    fleet.simulation.isolate("us");
    await fleet.advance(8_000);
    replica.isReady = false;
    replica.keyring.replace([]);
    fleet.simulation.heal();
    await fleet.advance(startMs);
    replica.keyring.replace([fleetKey()]);
    replica.isReady = true;
    await fleet.advance(600);
    assert.equal(fleet.session("za", "us").contact.mode, "copy", `ready after ${startMs} ms`);
    await fleet.simulation.run({ until: () => fleet.seen("eu", "us") === usUp });
    const changes = fleet.watch("eu", "us");
    fleet.simulation.partition("eu", "us");
    await fleet.advance(8_000);
    assert.deepEqual(changes, []);
  }
});

test("targets, declared hosts and metadata follow through the relay, incrementally", async () => {
  const fleet = await relayed(three);
  const events: string[] = [];
  fleet.at("eu").peers.on("metadataChange", () => events.push("metadata"));
  fleet.at("eu").peers.on("declaredHostsChange", () => events.push("hosts"));
  const longHost = `${`${"a".repeat(50)}.`.repeat(4)}${"b".repeat(18)}.${zoneName}`;
  const hosts = [...hostNames(50), `*.wild.${zoneName}`, longHost];
  fleet.at("us").replica.publish(new Map(hosts.map((host) => [host, ["192.0.2.9"]])));
  await fleet.advance(1_500);
  const { counters } = fleet.at("eu").transfers;
  const wholeBefore = counters.whole;
  const name = metadataName("drain", zoneName);
  const steps = [
    () => fleet.publish("us", []),
    () => fleet.setInView("us", name, [{ name, type: "TXT", ttl: 5, data: ['"a" "b\\"\\200"', '"c"'] }]),
    () => fleet.publish("us", undefined, longHost),
    () => fleet.setInView("us", name, []),
  ];
  for (const step of [() => {}, ...steps]) {
    step();
    await fleet.advance(1_500);
    const [atEu, atZa] = [fleet.session("eu", "us"), fleet.session("za", "us")];
    assert.equal(atEu.transferredView.serial, fleet.at("us").replica.serial);
    assert.deepEqual(atEu.transferredView.records, atZa.transferredView.records);
    assert.deepEqual(atEu.transferredView.metadata, atZa.transferredView.metadata);
  }
  assert.equal(fleet.seen("eu", "us"), "empty");
  assert.deepEqual(events, ["hosts", "metadata", "hosts", "metadata"]);
  assert.equal(counters.whole, wholeBefore);
});

test("a host that is added during the cut gets the relayed targets", async () => {
  const fleet = await relayed(three);
  const host = `new.${zoneName}`;
  fleet.publish("us", ["192.0.2.9"], host);
  await fleet.advance(1_500);
  fleet.at("eu").peers.addHost(host, 0);
  assert.equal(fleet.seen("eu", "us", host), "fresh 192.0.2.9");
});

test("a cluster that starts during the cut never takes the peer for unreachable", async () => {
  const fleet = new RelayFleet(three);
  await fleet.start("us");
  await fleet.start("za");
  await fleet.advance(10_000);
  await fleet.start("eu", {}, () => fleet.simulation.partition("eu", "us"));
  const changes = fleet.watch("eu", "us");
  await fleet.simulation.complete(fleet.at("eu").peers.synced(), { untilMs: fleet.simulation.nowMs + 2_000 });
  await fleet.advance(60_000);
  assert.deepEqual(changes, [usUp]);
  assert.equal(fleet.seen("us", "eu"), "fresh 192.0.2.1");
});

test("relays do not delay the verdict on a dead cluster", async () => {
  for (let offsetMs = 0; offsetMs < 500; offsetMs += 125) {
    const fleet = await RelayFleet.open(four);
    await fleet.advance(offsetMs);
    fleet.at("us").replica.node.pause();
    await fleet.advance(2_500);
    for (const tag of ["eu", "za", "cz"]) assert.equal(fleet.seen(tag, "us"), usDown);
    assert.deepEqual(
      fleet.logs.filter((line) => line.includes("through another cluster")),
      [],
    );
  }
});

const losses: Readonly<Record<string, (fleet: RelayFleet) => void>> = {
  "the peer dies": (fleet) => fleet.at("us").replica.node.pause(),
  "the peer withholds its view and its targets": (fleet) => {
    fleet.at("us").replica.isViewReady = false;
    fleet.at("us").replica.authority.lease!.renew(1);
  },
  "the peer answers SERVFAIL": (fleet) => (fleet.at("us").replica.isReady = false),
  "the relay dies": (fleet) => fleet.at("za").replica.node.pause(),
  "the relay loses the peer": (fleet) => fleet.simulation.partition("za", "us"),
  "the relay's lease expires": (fleet) => fleet.at("za").replica.authority.lease!.renew(1),
};
for (const [name, lose] of Object.entries(losses))
  test(`a relayed peer is dropped within 3 s if ${name}`, async () => {
    for (let offsetMs = 0; offsetMs < 500; offsetMs += 170) {
      const fleet = await relayed(three);
      await fleet.advance(offsetMs);
      const changes = fleet.watch("eu", "us");
      lose(fleet);
      await fleet.advance(3_000);
      assert.deepEqual(changes, [usDown]);
      await fleet.advance(35_000);
      assert.deepEqual(changes, [usDown]);
      assert.equal(fleet.session("eu", "us").contact.via, undefined);
    }
  });

test("a peer that dies after a start during the cut is dropped within 3 s", async () => {
  const fleet = new RelayFleet(three);
  await fleet.start("us");
  await fleet.start("za");
  await fleet.start("eu", {}, () => fleet.simulation.partition("eu", "us"));
  await fleet.advance(5_000);
  const changes = fleet.watch("eu", "us");
  fleet.at("us").replica.node.pause();
  await fleet.advance(3_000);
  assert.deepEqual(changes, [usDown]);
});

test("a restart window that the peer announces to the relay holds until it ends", async () => {
  const fleet = await relayed(three);
  const changes = fleet.watch("eu", "us");
  const { replica } = fleet.at("us");
  replica.announceRestart(10);
  await fleet.advance(2_000);
  replica.node.pause();
  await fleet.advance(9_000);
  assert.deepEqual(changes, []);
  await fleet.advance(2_000);
  assert.deepEqual(changes, [usDown]);
});

test("a peer that changed while it was down never returns with its old targets", async () => {
  const fleet = await relayed(three);
  const changes = fleet.watch("eu", "us");
  fleet.simulation.partition("za", "us");
  await fleet.advance(5_000);
  fleet.publish("us", ["192.0.2.20"]);
  fleet.simulation.heal("za", "us");
  await fleet.advance(3_000);
  assert.deepEqual(changes, [usDown, "fresh 192.0.2.20"]);
});

test("a peer that recovers during the cut returns through the relay", async () => {
  const fleet = await relayed(three);
  fleet.at("us").replica.node.pause();
  await fleet.advance(60_000);
  fleet.at("us").replica.node.resume();
  await fleet.advance(3_000);
  assert.equal(fleet.seen("eu", "us"), usUp);
});

test("another relay takes over from one that dies or loses the peer", async () => {
  for (const isDead of [true, false]) {
    const fleet = await relayed(four);
    const changes = fleet.watch("eu", "us");
    const via = fleet.session("eu", "us").contact.via!;
    if (isDead) fleet.at(via).replica.node.pause();
    else fleet.simulation.partition(via, "us");
    await fleet.advance(10_000);
    assert.deepEqual(changes, []);
    assert.equal(fleet.session("eu", "us").contact.via, via === "za" ? "cz" : "za");
  }
});

test("a relayed view is not relayed again", async () => {
  const fleet = await relayed(four);
  fleet.simulation.partition("za", "us");
  fleet.simulation.partition("eu", "cz");
  await fleet.advance(10_000);
  assert.equal(fleet.seen("za", "us"), usUp);
  assert.equal(fleet.seen("eu", "us"), usDown);
});

const withoutRelay: Readonly<Record<string, Readonly<Record<string, MemberOptions>>>> = {
  "the third cluster runs the released version": { za: { kind: "released" } },
  "the third cluster runs k8gb": { za: { kind: "k8gb" } },
  "the third cluster has no key": { za: { kind: "keyless" } },
  "the third cluster sends no heartbeats": { za: { heartbeatMs: 0 } },
  "the peer has no key": { us: { kind: "keyless" } },
  "the peer runs k8gb": { us: { kind: "k8gb" } },
  "heartbeats are off": { eu: { heartbeatMs: 0 } },
};
for (const [name, members] of Object.entries(withoutRelay))
  test(`a cut link drops the peer if ${name}`, async () => {
    const fleet = await RelayFleet.open(three, { members });
    const changes = fleet.watch("eu", "us");
    fleet.simulation.partition("eu", "us");
    await fleet.advance(members["eu"] === undefined ? 3_000 : 35_000);
    assert.deepEqual(changes, [usDown]);
    await fleet.advance(60_000);
    assert.deepEqual(changes, [usDown]);
  });

test("a peer that runs the released version is relayed", async () => {
  await relayed(three, { members: { us: { kind: "released" } } });
});

test("among 20 clusters, the only relay is found in time and then queried alone", async () => {
  const others = Array.from({ length: 17 }, (_, index) => `c${index}`);
  const members = Object.fromEntries(others.map((tag) => [tag, { kind: "released" } as const]));
  const fleet = await relayed(["eu", "us", ...others, "za"], { members });
  const before = fleet.relayQueries;
  await fleet.advance(3_000);
  assert.ok(fleet.relayQueries - before <= 2 * 7, "one query per interval from each side");
  fleet.at("us").replica.node.pause();
  await fleet.advance(5_000);
  const whenDown = fleet.relayQueries;
  await fleet.advance(3_000);
  assert.ok(fleet.relayQueries - whenDown <= 2 * 3 * 7, "three queries per interval from eu and za");
});

test("relays are queried about a peer that drops only heartbeats just while its polls time out", async () => {
  const fleet = await RelayFleet.open(three);
  const changes = fleet.watch("eu", "us");
  const { dnsClient } = fleet.at("eu");
  const probe = dnsClient.probe.bind(dnsClient);
  dnsClient.probe = (question) =>
    question.server.address === fleet.at("us").address ? () => {} : probe(question);
  const assertNoRelayQueries = async (): Promise<void> => {
    await fleet.advance(35_000);
    const queries = fleet.relayQueries;
    await fleet.advance(65_000);
    assert.equal(fleet.relayQueries, queries);
    assert.equal(fleet.session("eu", "us").contact.via, undefined);
  };
  await assertNoRelayQueries();
  fleet.simulation.partition("eu", "us");
  await fleet.advance(65_000);
  assert.equal(fleet.session("eu", "us").contact.via, "za");
  fleet.simulation.heal();
  await assertNoRelayQueries();
  assert.deepEqual(changes, []);
});

test("a view that cannot be updated through any relay is dropped", async () => {
  const fleet = await relayed(three, { members: { za: { kind: "0.2.0" } } });
  const { authority } = fleet.at("za").replica;
  const intercept = authority.onSignedQuery!;
  authority.onSignedQuery = (request) =>
    request.client.transport === "udp" ? intercept(request) : undefined;
  const changes = fleet.watch("eu", "us");
  fleet.publish("us", ["192.0.2.20"]);
  await fleet.advance(10_000);
  assert.deepEqual(changes, [usDown]);
  authority.onSignedQuery = intercept;
  await fleet.advance(1_000);
  assert.deepEqual(changes, [usDown, "fresh 192.0.2.20"]);
});

test("the verdict on a peer whose relayed zone is too large names the relay and the limit", async () => {
  const members = { eu: { memory: new PeerMemory(2 ** 16) }, za: { kind: "0.2.0" } } as const;
  const fleet = await relayed(three, { members });
  fleet.at("us").replica.publish(new Map(hostNames(500).map((host) => [host, ["192.0.2.9"]])));
  await fleet.advance(12_000);
  assert.match(
    fleet.session("eu", "us").link.reason!,
    /^no response to heartbeats, and its zone cannot be transferred from za, which reaches it \(.* MiB/,
  );
});

test("replicas of a relay that lag behind each other never move the view back", async () => {
  const fleet = await relayed(four);
  // cz stands in for a second replica of za: both answer at both addresses, in turn.
  const intercepts = ["za", "cz"].map((tag) => fleet.at(tag).replica.authority.onSignedQuery!);
  const random = fleet.simulation.random("replica");
  for (const tag of ["za", "cz"])
    fleet.at(tag).replica.authority.onSignedQuery = (request) => intercepts[random.uint32() % 2]!(request);
  fleet.simulation.setLink("cz", "us", { delayMs: { min: 150, max: 150 } });
  const changes = fleet.watch("eu", "us");
  for (let index = 100; index < 160; index++) {
    fleet.publish("us", [`192.0.2.${index}`]);
    await fleet.advance(300);
  }
  await fleet.advance(3_000);
  assert.deepEqual(changes, changes.toSorted());
  assert.equal(changes.at(-1), "fresh 192.0.2.159");
});

test("a cut link causes no failover with 5 % loss, 300 ms round trips and 1 s pauses", async () => {
  const link = { delayMs: { min: 140, max: 160 }, loss: 0.05 };
  const fleet = await relayed(three, { link });
  const changes = [fleet.watch("eu", "us"), fleet.watch("us", "eu")];
  for (let round = 0; round < 12; round++) {
    const { node } = fleet.at(three[round % 3]!).replica;
    node.pause();
    await fleet.advance(1_000);
    node.resume();
    await fleet.advance(5_130);
  }
  assert.deepEqual(changes, [[], []]);
});

test("only a transfer with the peer key makes a relay hold a zone, until it is unused", async () => {
  const fleet = await RelayFleet.open(three);
  const { dnsClient, transfers } = fleet.at("eu");
  const { relay, address, replica } = fleet.at("za");
  const otherKey = { ...fleetKey("B"), name: "other" };
  replica.keyring.replace([fleetKey(), otherKey]);
  const server = { address, port: 53 };
  const zone = relayOrigin("us", zoneName);
  for (const key of [undefined, otherKey, fleetKey("C")]) {
    const query = dnsClient.query({ name: zone, type: "SOA", servers: [server], deadlineMs: 500, key });
    const verdict = await fleet.simulation.complete(query);
    assert.ok(verdict.state !== "answered" || verdict.outcome === "nxdomain");
    const transfer = await fleet.simulation.complete(
      transfers.fetchZone({ zone, primaries: [{ ...server, key }] }),
    );
    assert.notEqual(transfer.kind, "whole");
  }
  const primaries = [{ ...server, key: fleetKey() }];
  const fetch = (name: string) => fleet.simulation.complete(transfers.fetchZone({ zone: name, primaries }));
  assert.equal((await fetch(relayOrigin("nowhere", zoneName))).kind, "refused");
  assert.equal(relay.zoneCount, 0);
  assert.equal((await fetch(zone.toUpperCase())).kind, "whole");
  assert.equal(relay.zoneCount, 1);
  await fleet.advance(301_000);
  assert.equal(relay.zoneCount, 0);
});

test("polls and NOTIFYs do not pile up while a link is cut", async (t) => {
  const fleet = await relayed(three);
  let running = 0;
  // oxlint-disable-next-line unbound-method -- it is called with `this` below
  const { start } = TaskScope.prototype;
  t.mock.method(
    TaskScope.prototype,
    "start",
    function (this: TaskScope, ...[name, task]: Parameters<typeof start>) {
      start.call(this, name, (signal) => {
        running += 1;
        return task(signal).finally(() => (running -= 1));
      });
    },
  );
  for (let seconds = 0; seconds < 300; seconds++) {
    fleet.session("eu", "us").handleNotify();
    await fleet.advance(1_000);
  }
  assert.ok(running < 10, `${running} tasks are running`);
  fleet.simulation.heal();
  await fleet.advance(5_000);
  assert.equal(fleet.session("eu", "us").contact.via, undefined);
});

test("a peer is kept if its view catches up by a direct transfer, while the relay cannot transfer it", async () => {
  const fleet = await RelayFleet.open(three);
  const changes = fleet.watch("eu", "us");
  const { authority } = fleet.at("za").replica;
  const intercept = authority.onSignedQuery!;
  authority.onSignedQuery = (request) =>
    parseMessage(request.message).questions[0]?.type === "SOA" ? intercept(request) : undefined;
  // The direct transfer is still under way when the link is cut.
  const { transfers } = fleet.at("eu");
  const fetchZone = transfers.fetchZone.bind(transfers);
  transfers.fetchZone = async (question) => {
    const transfer = await fetchZone(question);
    if (transfer.kind !== "changes") return transfer;
    fleet.simulation.partition("eu", "us");
    await fleet.at("eu").replica.node.runtime.clock.sleep(3_000);
    return transfer;
  };
  fleet.publish("us", ["192.0.2.20"]);
  await fleet.advance(20_000);
  assert.deepEqual(changes, ["fresh 192.0.2.20"]);
});

for (const fault of ["time out", "find no change"])
  test(`a distant relay takes over from a near one whose transfers ${fault}`, async () => {
    const fleet = await RelayFleet.open(four);
    fleet.simulation.setLink("eu", "cz", { delayMs: { min: 40, max: 40 } });
    const { transfers, replica } = fleet.at("eu");
    const fetchZone = transfers.fetchZone.bind(transfers);
    transfers.fetchZone = async (request) => {
      if (request.primaries[0]!.address !== fleet.at("za").address) return fetchZone(request);
      if (fault === "find no change") return fetchZone({ ...request, haveSerial: 1_000 });
      await replica.node.runtime.clock.sleep(2_100);
      return { kind: "unreachable", reason: "timed out" };
    };
    const changes = fleet.watch("eu", "us");
    fleet.simulation.partition("eu", "us");
    await fleet.advance(4_000);
    assert.equal(fleet.session("eu", "us").contact.via, "za");
    fleet.publish("us", ["192.0.2.20"]);
    await fleet.advance(20_000);
    assert.deepEqual(changes, ["fresh 192.0.2.20"]);
  });

test("a report with a huge timeout keeps a dead peer for about 30 s", async (t) => {
  const fleet = await relayed(three);
  const session = fleet.session("za", "us");
  const report = { ...session.relayReport!, timeoutMs: 2e9 };
  const { mock } = t.mock.getter(session, "relayReport", () => report);
  await fleet.advance(1_000);
  mock.restore();
  fleet.at("us").replica.node.pause();
  await fleet.advance(31_000);
  assert.equal(fleet.seen("eu", "us"), usDown);
});

test("a relayed zone counts in the memory of all peers, and is dropped if it outgrows it", async () => {
  const memory = new PeerMemory(2 ** 20);
  const fleet = await relayed(three, { members: { za: { memory } } });
  const usedBytes = (): number => memory.subLimits()[0]!.usedBytes;
  const before = usedBytes();
  fleet.publish("us", ["192.0.2.20"]);
  await fleet.advance(2_000);
  assert.ok(usedBytes() > before);
  await fleet.advance(301_000);
  assert.equal(usedBytes(), before);

  const text = `"${"x".repeat(250)}" `.repeat(200).trim();
  const names = ["a", "b", "c"].map((label) => metadataName(label, zoneName));
  const zoneCounts = [];
  for (const name of names) {
    fleet.setInView("us", name, [{ name, type: "TXT", ttl: 0, data: [text] }]);
    await fleet.advance(10_000);
    zoneCounts.push(fleet.at("za").relay.zoneCount);
  }
  assert.deepEqual([zoneCounts, fleet.session("za", "us").contact.mode], [[1, 1, 0], "copy"]);
  assert.equal(fleet.logs.filter((line) => line.includes("is not relayed")).length, 1);

  fleet.setInView("us", names[0]!, []);
  await fleet.advance(60_000);
  assert.equal(fleet.seen("eu", "us"), "fresh 192.0.2.20");
});

test("a relay evicts an idle zone for one that does not fit, but not one that was just transferred or queried", async () => {
  const fleet = await RelayFleet.open(four, { members: { za: { memory: new PeerMemory(2 ** 20) } } });
  const text = `"${"x".repeat(250)}" `.repeat(200).trim();
  const name = metadataName("a", zoneName);
  for (const tag of ["eu", "us", "cz"])
    fleet.setInView(tag, name, [{ name, type: "TXT", ttl: 0, data: [text] }]);
  await fleet.advance(4_000);
  const primaries = [{ address: fleet.at("za").address, port: 53, key: fleetKey() }];
  const transfer = async (tag: string): Promise<string> => {
    const request = { zone: relayOrigin(tag, zoneName), primaries };
    return (await fleet.simulation.complete(fleet.at("eu").transfers.fetchZone(request))).kind;
  };
  assert.deepEqual([await transfer("us"), await transfer("cz")], ["whole", "refused"]);
  for (const tag of ["cz", "us"]) {
    await fleet.advance(5_000);
    assert.deepEqual([await transfer(tag), fleet.at("za").relay.zoneCount], ["whole", 1]);
  }
  assert.equal(fleet.logs.filter((line) => line.includes("is not relayed")).length, 1);

  // A zone that is in use but unchanged gets only SOA queries.
  const query = {
    name: relayOrigin("us", zoneName),
    type: "SOA",
    servers: primaries,
    key: fleetKey(),
    deadlineMs: 1_000,
  };
  for (let count = 0; count < 3; count++) {
    await fleet.advance(3_000);
    await fleet.simulation.complete(fleet.at("eu").dnsClient.query(query));
  }
  assert.equal(await transfer("cz"), "refused");
});
