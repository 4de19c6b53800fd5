import assert from "node:assert/strict";
import { test } from "node:test";
import { Zone } from "@meridian/dns";
import { addressFamilies, noTargets, type AddressFamily } from "../names/address-family.ts";
import { RecordIndex } from "../publish/record-index.ts";
import type { DnsEndpointRecord } from "../resources/dns-endpoint.ts";
import { conditionSummary, host, now, plan, view } from "../testdata/gslb-plans.ts";
import { internalTargets } from "./answer-labels.ts";
import { recordsMax } from "./answer-limit.ts";
import type { Deferral } from "./decision.ts";
import { decidedRecords } from "./host-records.ts";
import { defaultPolicy, planPeerOnlyHost } from "./peer-only-host.ts";
import { publishable } from "./safeguards.ts";
import { answeredTargets, decide } from "./strategy.ts";
import { fallbackOf } from "./traffic/all-down.ts";

const addresses = (family: AddressFamily, network: number, length: number): string[] =>
  Array.from({ length }, (_, at) =>
    family === "A" ? `${network}.0.${at >> 8}.${at & 255}` : `2001:db8:${network}::${at + 1}`,
  );

/** Asserts that a zone accepts all the records, and returns the host's addresses. */
function served(records: readonly DnsEndpointRecord[] = []): readonly string[] {
  const origin = "cloud.example.com";
  const soa = { mname: ".", rname: ".", serial: 0, refresh: 0, retry: 0, expire: 0, minimum: 0, ttl: 0 };
  const zone = new Zone({ origin, soa, nameServers: [origin], nameServerTtl: 0 });
  const index = new RecordIndex();
  index.set({ key: "demo/app", since: "", isOwn: true, records });
  for (const { dnsName = "" } of records) {
    const { sets, problems } = index.resolve(dnsName, origin);
    assert.deepEqual([...problems, ...zone.check(new Map([[dnsName, sets]]))], []);
  }
  return records.flatMap(({ dnsName, targets }) => (dnsName === host ? (targets ?? []) : []));
}

for (const family of addressFamilies) {
  const max = recordsMax[family];
  const peer = (geoTag: string, targets: readonly string[]) => ({
    ...view(geoTag, "fresh", ...targets.toSorted()),
    family,
  });
  const exposing = (own: readonly string[]) => ({
    strategy: { type: "roundRobin" },
    exposed: { targets: { ...noTargets, [family]: own }, source: "test" },
  });

  test(`a full ${family} record set is unchanged, even if two clusters have its addresses`, () => {
    const own = addresses(family, 1, max);
    const result = plan({ ...exposing(own), views: [peer("us", own)] });
    assert.deepEqual(served(result.records), own);
    assert.equal(conditionSummary(result, "Programmed"), "True Programmed");
  });

  test(`all clusters keep the same ${family} records, including all of a small cluster`, () => {
    for (const sizes of [
      [1, max, 0],
      [5_000, 0, 0],
      [5_000, max, 3],
    ]) {
      const lists = sizes.map((size, at) => addresses(family, at + 1, size));
      const views = [peer("us", lists[1]!), peer("za", lists[2]!)];
      const result = plan({ ...exposing(lists[0]!), views });
      const answer = served(result.records);
      assert.ok(answer.length >= max - 1);
      for (const list of lists) assert.ok(list.length > 3 || list.every((each) => answer.includes(each)));
      assert.equal(conditionSummary(result, "Programmed"), "False RecordRefused");
      views.push(peer("eu", result.hosts[0]!.published[family]));
      const other = planPeerOnlyHost({ host, policy: undefined, geoTag: "cz", views, stored: [], now });
      assert.deepEqual(served(other.records), answer);
    }
  });

  test(`a draining cluster with unpublished ${family} records gives the same answer as its peer`, () => {
    for (const hasInternalAnswers of [false, true]) {
      const strategy = { type: "roundRobin", hasInternalAnswers } as const;
      // The private addresses sort first, and must not displace the public ones.
      const eu = { ...noTargets, [family]: [...addresses(family, 2, 5_000), ...addresses(family, 10, 2)] };
      const published = publishable(eu, strategy, "eu")[family];
      const us = { ...noTargets, [family]: published.slice(0, 2) };
      const answers = (["eu", "us"] as const).map((self) => {
        const decision = decide({
          strategy,
          self,
          local: { healthy: true, targets: { eu, us }[self] },
          peers: [peer("eu", published), peer("us", us[family])],
          splitBrainThresholdSeconds: 0,
          deferrals: [{ geoTag: "eu", rule: "Drained", text: "", share: 50 }],
          now,
        });
        return answeredTargets(decision)[family].toSorted();
      });
      assert.deepEqual(answers, [published, published]);
    }
  });

  test(`a standby reports that it publishes only some of its ${family} records`, () => {
    const result = plan({
      ...exposing(addresses(family, 1, max + 1)),
      strategy: { type: "failover", primaryGeoTag: "us" },
    });
    assert.deepEqual(served(result.records), ["198.51.100.1"]);
    assert.equal(conditionSummary(result, "Programmed"), "False RecordRefused");
  });

  test(`truncated ${family} records keep their weights, with shares and internal answers`, () => {
    const strategy = {
      type: "roundRobin",
      weight: { eu: 1, us: 2, za: 3 },
      hasInternalAnswers: true,
    } as const;
    const drains = ["us", "za"].map((geoTag): Deferral => ({ geoTag, rule: "Drained", text: "", share: 50 }));
    for (const deferrals of [[], drains]) {
      const decision = decide({
        strategy,
        self: "eu",
        local: {
          healthy: true,
          targets: { ...noTargets, [family]: [...addresses(family, 10, 4_500), ...addresses(family, 1, 2)] },
        },
        peers: [peer("us", addresses(family, 2, max)), peer("za", addresses(family, 3, max))],
        splitBrainThresholdSeconds: 0,
        deferrals,
        now,
      });
      const records = decidedRecords(
        host,
        { ...defaultPolicy, strategy, healthPolicy: "Any" },
        { published: noTargets, decision },
      );
      const weighted = Object.entries(records[0]!.labels!).flatMap(([key, value]) =>
        key.startsWith("weight-") ? value : [],
      );
      assert.deepEqual(
        new Set(weighted),
        new Set([...served(records), ...internalTargets(decision.audiences!.internal)[family]]),
      );
    }
  });
}

test("the last healthy addresses of many clusters fit a record set", () => {
  const members = Array.from({ length: 30 }, (_, at) => ({
    geoTag: `c${at}`,
    standing: { served: 2, addresses: { A: [], AAAA: addresses("AAAA", at, 100) } },
  }));
  const fallback = fallbackOf(
    { ...defaultPolicy, whenAllDown: { mode: "last-healthy" } },
    { views: [], members: members as never, deferrals: [] },
  );
  assert.equal(fallback?.targets.AAAA.length, 30 * 77);
});
