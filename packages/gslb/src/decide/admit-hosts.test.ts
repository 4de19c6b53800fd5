import assert from "node:assert/strict";
import { test } from "node:test";
import { finish } from "../tasks/steps.ts";
import { admitHosts, type HostAddresses } from "./admit-hosts.ts";
import type { GslbSnapshot } from "./gslb-snapshot.ts";

const zone = "cloud.example.com";
const serversOf = (prefix: string, length: number) =>
  Array.from({ length }, (_, index) => ({ host: `${prefix}${index}.${zone}`, services: [] }));
const many = Array.from({ length: 170 }, (_, index) => `192.0.2.${index}`);

function admit(servers: ReturnType<typeof serversOf>, served: readonly object[], addresses: HostAddresses) {
  const snapshot = { gslb: { status: { servers: served } }, zones: [zone], otherHolder() {} };
  return finish(admitHosts(servers, snapshot as unknown as GslbSnapshot, addresses));
}

test("past the record limit, the result is the same once its hosts are in the status", () => {
  const [old, added] = [serversOf("old", 290), serversOf("new", 800)];
  const [large, small] = [
    { A: many, AAAA: [] },
    { A: many.slice(0, 1), AAAA: [] },
  ];
  const options = {
    addresses: (host: string) => (host.startsWith("old") ? large : small),
    passesFilter: undefined,
  };
  const first = admit([...added, ...old], old, options);
  assert.deepEqual(
    [first.accepted.length, first.refused.length, first.accepted.at(-1)!.exposed],
    [990, 100, large],
  );
  const served = first.accepted.map(({ server }) => server);
  assert.deepEqual(admit([...added, ...old], served, options), first);
});

test("served hosts keep the addresses that pass the filter, and the same others in any order", () => {
  const servers = serversOf("h", 301);
  const [kept, keptInReverse] = [many, many.toReversed()].map((A) => {
    const options = {
      addresses: () => ({ A, AAAA: [] }),
      passesFilter: (each: string) => each === "192.0.2.99",
    };
    return admit(servers, servers, options).accepted[0]!.exposed.A;
  });
  assert.deepEqual([kept!.length, kept!.includes("192.0.2.99"), keptInReverse], [166, true, kept]);
});
