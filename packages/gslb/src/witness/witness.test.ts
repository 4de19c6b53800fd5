import assert from "node:assert/strict";
import { test } from "node:test";
import { ZoneTransferClient } from "@meridian/dns";
import { relayOrigin } from "../peers/relay/relay-protocol.ts";
import { fleetKey, hostNames, zoneName } from "../testdata/peer-harness.ts";
import { RelayFleet } from "../testdata/relay-fleet.ts";
import { startWitness } from "./witness.ts";

test("a witness does not recommend the operator's settings for a zone that is too large", async (t) => {
  const fleet = await RelayFleet.open(["eu"]);
  t.mock.method(ZoneTransferClient.prototype, "fetchZone", async () => ({
    kind: "unreachable",
    reason: "too large",
    isTooLarge: true,
  }));
  const address = "10.0.0.9";
  const { runtime } = fleet.simulation.node({ name: "witness", addresses: [address] });
  const clusters = new Map([["eu", [{ address: fleet.at("eu").address, port: 53 }]]]);
  const config = { zones: [zoneName], clusters, healthChecks: {} as never };
  await fleet.simulation.complete(
    startWitness(runtime, { config, keys: [fleetKey()], listen: [{ address, port: 53 }] }),
  );
  await fleet.advance(2_000);
  assert.match(
    fleet.logs.join(),
    /raise the witness's memory limit, or remove hosts or records from the cluster/,
  );
  assert.doesNotMatch(fleet.logs.join(), /MERIDIAN_BUDGET/);
});

test("a witness with 384 MiB relays four clusters of 7,000 hosts at once", async () => {
  const tags = ["eu", "us", "za", "cz"];
  const fleet = await RelayFleet.open(tags);
  const server = { address: "10.0.0.9", port: 53 };
  const { runtime } = fleet.simulation.node({ name: "witness", addresses: [server.address] });
  const clusters = new Map(tags.map((tag) => [tag, [{ address: fleet.at(tag).address, port: 53 }]]));
  const config = { zones: [zoneName], clusters, healthChecks: {} as never };
  const hosts = new Map(hostNames(7_000).map((host) => [host, ["192.0.2.1", "192.0.2.2", "192.0.2.3"]]));
  for (const tag of tags) {
    for (const other of tags) if (other < tag) fleet.simulation.partition(tag, other);
    fleet.at(tag).replica.publish(hosts);
  }
  await fleet.simulation.complete(
    startWitness(runtime, { config, keys: [fleetKey()], listen: [server], memoryBytes: 384 * 2 ** 20 }),
  );
  await fleet.advance(5_000);
  for (const tag of tags) {
    const request = { zone: relayOrigin(tag, zoneName), primaries: [{ ...server, key: fleetKey() }] };
    const { kind } = await fleet.simulation.complete(fleet.at("eu").transfers.fetchZone(request));
    assert.equal(kind, "whole", tag);
  }
});
