import assert from "node:assert/strict";
import { test } from "node:test";
import { dnsEndpointType, gslbType } from "@meridian/gslb";
import type { PublishedExplanation } from "@meridian/gslb/diagnosis";
import { ingressType } from "@meridian/kube";
import { zone } from "../testdata/drain-fleet.ts";
import { openReaderFleet } from "../testdata/reader-fleet.ts";

/** Drops what only the operator knows: times, heartbeats, and the serial in the text about a peer. */
function comparable({ host, wildcard, peers, decision, ...rest }: PublishedExplanation) {
  return {
    ...rest,
    host: wildcard ?? host,
    peers: peers.map(({ geoTag, views }) => [geoTag, views.map(({ state, targets }) => [state, targets])]),
    decision: decision && {
      ...decision,
      at: "",
      reasons: decision.reasons.map((reason) => ({ ...reason, text: "" })),
    },
  };
}

test("the operator and the published state explain each kind of host alike", async (t) => {
  const { fleet, read } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  const { client } = fleet.clusters.get("eu")!;
  for (const name of ["wild", "lone", "down"]) await fleet.addHost("eu", name);
  const wildcard = [{ op: "replace", path: "/spec/rules/0/host", value: `*.wild.${zone}` }] as const;
  await fleet.complete(
    client.patch(ingressType, { namespace: "demo", name: "wild" }, { type: "json", body: wildcard }),
  );
  const invalid = { spec: { strategy: { type: "failover", weight: { eu: 1 } } } };
  await fleet.complete(
    client.patch(gslbType, { namespace: "demo", name: "app" }, { type: "merge", body: invalid }),
  );
  const plain = `plain.wild.${zone}`;
  const endpoint = {
    apiVersion: "externaldns.k8s.io/v1alpha1",
    kind: "DNSEndpoint",
    metadata: { namespace: "demo", name: "plain", labels: { "k8gb.io/dnstype": "local" } },
    spec: { endpoints: [{ dnsName: plain, recordType: "A", targets: ["192.0.2.99"] }] },
  };
  await fleet.complete(client.create(dnsEndpointType, endpoint));
  await fleet.setReady("eu", "down", false);
  await fleet.drain("eu", { cluster: "eu" });
  await fleet.pass(60_000);
  const view = await read();

  for (const [kind, name] of Object.entries({
    wildcard: "a.wild",
    "peer-only": "lone",
    unhealthy: "down",
    drained: "main",
    invalid: "app",
  }))
    await t.test(kind, async () => {
      const { clusters } = await fleet.complete(view.host(`${name}.${zone}`));
      assert.equal(clusters.length, 2);
      for (const { cluster, explanation } of clusters) {
        const live = fleet.clusters.get(cluster)!.operator.explain(`${name}.${zone}`);
        assert.equal(live.knownHosts, undefined);
        assert.deepEqual(comparable(live), comparable(explanation!));
      }
    });

  await t.test("a plain DNSEndpoint hides the wildcard", async () => {
    assert.equal(fleet.clusters.get("eu")!.operator.explain(plain).wildcard, undefined);
    assert.equal((await fleet.complete(view.host(plain))).host, plain);
  });
});
