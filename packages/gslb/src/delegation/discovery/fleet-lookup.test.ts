import assert from "node:assert/strict";
import { getEventListeners } from "node:events";
import { test } from "node:test";
import { answersFrom } from "../../testdata/zone-answers.ts";
import { FleetLookup } from "./fleet-lookup.ts";
import { ZoneMembers } from "./zone-members.ts";

test("parallel queries to a large fleet add one abort listener, staying below Node's warning limit", async () => {
  const peers = Array.from({ length: 20 }, (_, index) => `c${index}`);
  const zone = { loadBalancedZone: "cloud.example.com", parentZone: "example.com" };
  const abort = new AbortController();
  let asked = 0;
  let listenersMax = 0;
  const lookup = new FleetLookup({
    dnsClient: {
      query: ({ signal }) => {
        asked += 1;
        signal?.addEventListener("abort", () => {});
        listenersMax = Math.max(listenersMax, getEventListeners(abort.signal, "abort").length);
        return Promise.resolve({ state: "unreachable", reason: "silent" });
      },
    },
    config: {
      geoTag: "eu",
      nameServerPrefix: "gslb-ns-",
      peerDeadlineMs: 2_000,
      edgeDnsServers: [],
      peers: new Map(peers.map((tag, index) => [tag, [{ address: `192.0.2.${index}`, port: 53 }]])),
    },
    edgeServers: () => [],
    members: new ZoneMembers({
      geoTag: "eu",
      peerGeoTags: peers,
      nameServerPrefix: "gslb-ns-",
      areDynamic: false,
    }),
    provider: undefined,
  });
  await lookup.queryNameServers(zone, [], abort.signal);
  assert.equal(asked, peers.length);
  assert.equal(listenersMax, 1);
  assert.equal(getEventListeners(abort.signal, "abort").length, 0);
});

test("the peers of a zone share 512 addresses, which include both families, and the excess is logged once", async () => {
  const peerGeoTags = Array.from({ length: 128 }, (_, index) => `c${index}`);
  const config = { geoTag: "eu", nameServerPrefix: "gslb-ns-" };
  const addresses = {
    A: ["3", "2", "1"].map((end) => `192.0.2.${end}`),
    AAAA: ["1", "2", "3"].map((end) => `2001:db8::${end}`),
  };
  const warnings: unknown[] = [];
  const lookup = new FleetLookup({
    dnsClient: {
      query: async (question) =>
        answersFrom(new Map([[`${question.name} ${question.type}`, addresses[question.type as "A"]]]))(
          question,
        ),
    },
    config: { ...config, peerDeadlineMs: 2_000, edgeDnsServers: [], peers: new Map() },
    edgeServers: () => [{ address: "192.0.2.53", port: 53 }],
    members: new ZoneMembers({ ...config, peerGeoTags, areDynamic: false }),
    provider: undefined,
    log: { warn: (_message, fields) => void warnings.push(fields) },
  });
  const peers = () =>
    lookup.peers({ loadBalancedZone: "a.x", parentZone: "x" }, new AbortController().signal);
  await peers();
  assert.deepEqual((await peers()).get("c0"), {
    name: "gslb-ns-c0-a.x",
    addresses: ["192.0.2.1", "192.0.2.2", "2001:db8::1", "2001:db8::2"],
  });
  assert.deepEqual(warnings, [{ zone: "a.x", nameServer: "gslb-ns-c0-a.x", peers: 128, limit: 4 }]);
});
