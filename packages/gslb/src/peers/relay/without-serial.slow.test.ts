import assert from "node:assert/strict";
import { test } from "node:test";
import { appHost, RelayFleet } from "../../testdata/relay-fleet.ts";

// us cannot store a new serial, so it answers SERVFAIL for its _localtargets zone, and still answers for its hosts.

const three = ["eu", "us", "za"];

/** Changes the targets of us. Its NOTIFY reaches every cluster but eu. */
function publish(fleet: RelayFleet, targets: readonly string[], relays = ["za"]): void {
  fleet.publish("us", targets);
  for (const tag of relays) fleet.session(tag, "us").handleNotify({ isAuthenticated: true });
}

for (const relays of [["za"], ["za", "cz"]])
  for (const first of ["the link is cut", "the serial is lost"])
    test(`a peer without a serial is followed through ${relays.join(" or ")} if ${first} first`, async () => {
      for (let seed = 0; seed < 4; seed++) {
        const fleet = await RelayFleet.open(["eu", "us", ...relays], { seed });
        const { replica } = fleet.at("us");
        const changes = fleet.watch("eu", "us");
        const faults = [() => fleet.simulation.partition("eu", "us"), () => (replica.isViewReady = false)];
        for (const inject of first === "the link is cut" ? faults : faults.toReversed()) {
          inject();
          await fleet.advance(5_000 + 130 * seed);
        }
        for (const targets of [["192.0.2.20"], [], ["192.0.2.21"]]) {
          publish(fleet, targets, relays);
          await fleet.advance(2_000);
          assert.equal(fleet.seen("eu", "us"), targets.length === 0 ? "empty" : `fresh ${targets[0]}`);
          await fleet.advance(11_000);
        }
        replica.isViewReady = true;
        await fleet.advance(5_000);
        assert.equal(fleet.session("eu", "us").contact.mode, "copy");
        fleet.simulation.heal();
        await fleet.advance(5_000);
        assert.equal(fleet.session("eu", "us").contact.via, undefined);
        assert.deepEqual(changes, ["fresh 192.0.2.20", "empty", "fresh 192.0.2.21"]);
      }
    });

/** A fleet in which eu has queried us through za for a while. */
async function withoutSerial(): Promise<RelayFleet> {
  const fleet = await RelayFleet.open(three);
  const changes = fleet.watch("eu", "us");
  fleet.simulation.partition("eu", "us");
  await fleet.advance(5_000);
  fleet.at("us").replica.isViewReady = false;
  await fleet.advance(5_000);
  assert.deepEqual([changes, fleet.session("eu", "us").contact.mode], [[], "questions"]);
  return fleet;
}

test("the transferred view is used again if the peer returns to its previous serial", async () => {
  const fleet = await withoutSerial();
  const changes = fleet.watch("eu", "us");
  fleet.at("us").replica.isViewReady = true;
  await fleet.advance(5_000);
  assert.deepEqual([changes, fleet.session("eu", "us").contact.mode], [[], "copy"]);
});

/** Delays the result of each of eu's transfers. */
function slowTransfers(fleet: RelayFleet, delayMs: number): void {
  const { transfers, replica } = fleet.at("eu");
  const fetchZone = transfers.fetchZone.bind(transfers);
  transfers.fetchZone = async (request) => {
    const result = await fetchZone(request);
    await replica.node.runtime.clock.sleep(delayMs);
    return result;
  };
}

test("a peer stays up during a slow transfer after it has long had no serial", async () => {
  const fleet = await withoutSerial();
  const changes = fleet.watch("eu", "us");
  slowTransfers(fleet, 4_000);
  publish(fleet, ["192.0.2.20"]);
  await fleet.advance(10_000);
  fleet.at("us").replica.isViewReady = true;
  await fleet.advance(15_000);
  assert.deepEqual([changes, fleet.session("eu", "us").contact.mode], [["fresh 192.0.2.20"], "copy"]);
});

test("a change that comes with the returning serial is polled while serials are still ignored", async () => {
  const fleet = await withoutSerial();
  fleet.at("us").replica.isViewReady = true;
  await fleet.advance(600);
  publish(fleet, ["192.0.2.20"]);
  await fleet.advance(1_500);
  assert.equal(fleet.seen("eu", "us"), "fresh 192.0.2.20");
});

test("a transfer that ends after the serial is lost does not bring back older targets", async () => {
  const fleet = await RelayFleet.open(three);
  fleet.simulation.partition("eu", "us");
  await fleet.advance(5_000);
  const changes = fleet.watch("eu", "us");
  slowTransfers(fleet, 3_000);
  publish(fleet, ["192.0.2.20"]);
  await fleet.advance(1_000);
  fleet.at("us").replica.isViewReady = false;
  publish(fleet, ["192.0.2.21"]);
  await fleet.advance(10_000);
  assert.deepEqual(changes, ["fresh 192.0.2.21"]);
});

test("a peer without a serial is polled at the usual interval while it sends no NOTIFY", async (t) => {
  const fleet = await withoutSerial();
  const forward = t.mock.method(fleet.session("za", "us"), "forward");
  fleet.publish("us", ["192.0.2.20"]);
  await fleet.advance(60_000);
  assert.equal(fleet.seen("eu", "us"), "fresh 192.0.2.20");
  const polls = forward.mock.calls.filter(({ arguments: [question] }) => question.type === "A").length;
  assert.ok(polls <= 3, `${polls} polls`);
});

const losses: Readonly<Record<string, (fleet: RelayFleet) => void>> = {
  "it dies": (fleet) => fleet.at("us").replica.node.pause(),
  "the relay dies": (fleet) => fleet.at("za").replica.node.pause(),
  "the relay loses it": (fleet) => fleet.simulation.partition("za", "us"),
};
for (const [name, lose] of Object.entries(losses))
  test(`a relayed peer without a serial is dropped within 3 s if ${name}`, async () => {
    const fleet = await withoutSerial();
    const changes = fleet.watch("eu", "us");
    lose(fleet);
    await fleet.advance(3_000);
    assert.deepEqual(changes, ["unreachable 192.0.2.2"]);
    await fleet.advance(35_000);
    assert.deepEqual(changes, ["unreachable 192.0.2.2"]);
  });

test("a peer that comes back without a serial returns through the relay, with its new targets", async () => {
  const fleet = await withoutSerial();
  const changes = fleet.watch("eu", "us");
  fleet.simulation.partition("za", "us");
  await fleet.advance(10_000);
  fleet.publish("us", ["192.0.2.20"]);
  fleet.simulation.heal("za", "us");
  await fleet.advance(6_000);
  assert.deepEqual(changes, ["unreachable 192.0.2.2", "fresh 192.0.2.20"]);
});

test("a lagging replica of the relay does not bring back the transferred view", async (t) => {
  const fleet = await RelayFleet.open(three);
  fleet.simulation.partition("eu", "us");
  await fleet.advance(5_000);
  const atRelay = fleet.session("za", "us");
  const outdated = atRelay.relayReport;
  const changes = fleet.watch("eu", "us");
  fleet.at("us").replica.isViewReady = false;
  publish(fleet, ["192.0.2.20"]);
  await fleet.advance(1_200);
  const lagging = t.mock.getter(atRelay, "relayReport", () => outdated);
  fleet.session("eu", "us").handleNotify();
  await fleet.advance(2_000);
  lagging.mock.restore();
  await fleet.advance(5_000);
  assert.deepEqual(changes, ["fresh 192.0.2.20"]);
});

test("a relay without hosts does not report a failing peer", async () => {
  const fleet = await RelayFleet.open(three);
  fleet.at("za").peers.removeHost(appHost);
  fleet.simulation.partition("eu", "us");
  await fleet.advance(5_000);
  fleet.at("us").replica.isReady = false;
  await fleet.advance(3_000);
  assert.equal(fleet.session("za", "us").relayReport, undefined);
  assert.equal(fleet.session("eu", "us").heartbeat?.status, "dead");
});
