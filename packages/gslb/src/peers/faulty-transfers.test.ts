import assert from "node:assert/strict";
import { test } from "node:test";
import { ZoneTransferClient, type ZoneTransfer } from "@meridian/dns";
import { zoneConditions } from "../decide/conditions/zone-conditions.ts";
import { publishedName } from "../protocol/published-host.ts";
import {
  fleetKey,
  openPeerHarness,
  peerServer,
  periodMs,
  startPeer,
  zoneName,
} from "../testdata/peer-harness.ts";

const app = `app.${zoneName}`;
const sets = (address: string) => [
  { name: publishedName(app, zoneName), type: "A", ttl: 5, data: [address] },
];
const at = (serial: number) => ({
  server: peerServer,
  soa: { mname: ".", rname: ".", serial, refresh: 0, retry: 0, expire: 0, minimum: 0, ttl: 0 },
});

/** A session that has transferred serial 2. */
async function open() {
  const harness = openPeerHarness([app], { key: fleetKey() });
  const peer = await startPeer(harness, { key: fleetKey() });
  const publish = (address: string, serial?: number) => peer.publish(new Map([[app, [address]]]), serial);
  publish("192.0.2.2");
  harness.session.setServers([peerServer]);
  await harness.advance(1_000);
  return { ...harness, publish };
}

const faults: Record<string, (haveSerial: number | undefined) => ZoneTransfer> = {
  "never find a change": () => ({ kind: "current", ...at(2) }),
  "repeat the same zone": () => ({ kind: "whole", ...at(2), sets: sets("192.0.2.2") }),
  "return an older zone": () => ({ kind: "whole", ...at(1), sets: sets("192.0.2.1") }),
  "are inconsistent or refused": (haveSerial) =>
    haveSerial === undefined
      ? { kind: "refused", rcode: "REFUSED" }
      : { kind: "changes", ...at(3), removed: sets("192.0.2.9"), added: [] },
};
for (const [name, fault] of Object.entries(faults))
  test(`a peer is polled per host for as long as its transfers ${name}`, async (t) => {
    const { session, advance, seen, publish } = await open();
    const { mock } = t.mock.method(
      ZoneTransferClient.prototype,
      "fetchZone",
      async ({ haveSerial }: { haveSerial?: number }) => fault(haveSerial),
    );
    publish("192.0.2.3");
    session.handleNotify();
    await advance(periodMs + 3_000);
    assert.deepEqual([seen(app), session.transferredView.serial], ["fresh 192.0.2.3", 2]);
    session.handleNotify();
    for (let step = 0; step < 20; step++) {
      await advance(100);
      assert.notEqual(session.transferFailure, undefined);
    }
    const { message } = zoneConditions({
      delegation: { kind: "withdrawing", message: "" },
      unknown: [],
      unreachable: [],
      peerCount: 1,
      failedTransfers: [session.transferFailure!],
    }).find(({ reason }) => reason === "TransferFailed")!;
    assert.match(message, name.endsWith("refused") ? /over TCP$/ : /outdated replica$/);
    mock.restore();
    await advance(2 * periodMs);
    assert.deepEqual([session.transferFailure, session.transferredView.serial], [undefined, 3]);
  });

test("a serial that is neither older nor newer counts as a reset", async () => {
  const { session, advance, publish } = await open();
  publish("192.0.2.3");
  publish("192.0.2.4", 2 + 2 ** 31);
  await advance(5 * periodMs);
  assert.equal(session.transferredView.serial, 2 + 2 ** 31);
});

test("converting a transfer yields after a single slow record", async (t) => {
  const { session, advance, publish, node, simulation } = await open();
  const { mock } = t.mock.method(ZoneTransferClient.prototype, "fetchZone");
  publish("192.0.2.3");
  session.handleNotify();
  await advance(1_000);
  const slices = await mock.calls[0]!.arguments[0].onReceived!();
  await simulation.complete(node.runtime.clock.sleep(10));
  assert.notEqual(slices.step(), undefined);
});
