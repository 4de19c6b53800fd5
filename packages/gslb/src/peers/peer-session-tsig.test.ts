import assert from "node:assert/strict";
import { test } from "node:test";
import {
  deadlineMs,
  fleetKey,
  hostNames,
  openPeerHarness,
  peerServer,
  startPeer,
  zoneName,
  type PeerReplica,
  type PeerHarness,
} from "../testdata/peer-harness.ts";

const hosts = hostNames(100);
const all = (address: string): ReadonlyMap<string, readonly string[]> =>
  new Map(hosts.map((host) => [host, [address]]));

/** A polled peer that must authenticate, and an impostor that answers all unsigned queries to it. */
async function openImpostor(
  key: ReturnType<typeof fleetKey> | undefined,
): Promise<PeerHarness & { readonly impersonate: () => void; readonly seenOfAll: () => readonly string[] }> {
  const harness = openPeerHarness(hosts, { key, requiresAuthentication: true });
  const peer: PeerReplica = await startPeer(harness, { key });
  peer.publish(all("192.0.2.1"));
  peer.transfers.setPolicy({ allows: () => false });
  harness.session.setServers([peerServer]);
  await harness.advance(deadlineMs + 1_500);
  const seenOfAll = (): readonly string[] => [...new Set(hosts.map(harness.seen))];
  assert.deepEqual([harness.session.contact.mode, seenOfAll()], ["questions", ["fresh 192.0.2.1"]]);
  const impersonate = (): void => {
    // Responses to signed queries are lost.
    peer.authority.requests = { async *handle() {} };
    peer.publish(all("203.0.113.66"));
  };
  return { ...harness, impersonate, seenOfAll };
}

for (const [what, act] of [
  ["a NOTIFY", ({ session }: PeerHarness) => session.handleNotify()],
  ["a new host", ({ session }: PeerHarness) => session.fetchHost(hosts[0]!)],
] as const)
  test(`${what} during the retry to an authenticated peer causes no unsigned query`, async () => {
    const harness = await openImpostor(fleetKey());
    harness.impersonate();
    harness.session.handleNotify();
    await harness.advance(deadlineMs + 500);
    assert.equal(harness.session.sharedKey, undefined, "the retry is in flight");
    act(harness);
    await harness.advance(deadlineMs);
    assert.deepEqual(harness.seenOfAll(), ["unreachable 192.0.2.1"]);
  });

for (const [what, key] of [
  ["another key", fleetKey()],
  ["the first key", undefined],
] as const)
  for (const act of ["handleNotify", "fetchHost"] as const)
    test(`when ${what} is set, a concurrent query caused by ${act} counts only if signed with it`, async () => {
      const harness = await openImpostor(key);
      harness.impersonate();
      const start = (): void =>
        act === "handleNotify" ? harness.session.handleNotify() : harness.session.fetchHost(hosts[0]!);
      start();
      await harness.advance(0);
      harness.session.setKey(fleetKey("B"));
      start();
      await harness.advance(2 * deadlineMs + 1_500);
      assert.deepEqual(harness.seenOfAll(), ["unreachable 192.0.2.1"]);
    });

test("a host added during the retry to an authenticated peer is queried once the peer authenticates again", async () => {
  const harness = await openImpostor(fleetKey());
  const added = `new.${zoneName}`;
  harness.simulation.partition("us", "eu", "one");
  harness.session.handleNotify();
  await harness.advance(deadlineMs + 100);
  harness.views.add(added, { zone: zoneName, thresholdSeconds: 0 });
  harness.session.fetchHost(added);
  harness.simulation.heal();
  await harness.advance(2 * deadlineMs);
  assert.equal(harness.seen(added), "empty");
});
