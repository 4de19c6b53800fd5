import assert from "node:assert/strict";
import { test } from "node:test";
import { Zone } from "@meridian/dns";
import { planGslb } from "../decide/plan-gslb.ts";
import { host as appHost, plan as planOf } from "../testdata/gslb-plans.ts";
import { explain } from "./explain.ts";

test("peer views show when the peer last answered and whether they have expired", () => {
  const view = {
    geoTag: "us",
    family: "A",
    targets: ["192.0.2.1"],
    asOf: 5000,
    verdict: "1 A record",
  } as const;
  const about = {
    host: "app.x",
    geoTag: "eu",
    holder: undefined,
    wildcard: undefined,
    isPeerOnly: false,
    hosts: [],
    latest: undefined,
  };
  const shownFor = (state: "fresh" | "unreachable"): unknown =>
    explain({
      ...about,
      views: [{ ...view, state, ...(state === "fresh" ? {} : { unreachableSince: 6000 }) }],
      sessions: [{ geoTag: "us", servers: [{ address: "10.0.0.2", port: 53 }] }],
      zone: undefined,
      now: 7000,
    }).peers[0]?.views.map(({ state: shown, asOf }) => [shown, asOf]);
  assert.deepEqual(shownFor("fresh"), [["fresh", "1970-01-01T00:00:05.000Z"]]);
  assert.deepEqual(shownFor("unreachable"), [["expired", "1970-01-01T00:00:05.000Z"]]);
});

test("local targets are not shown as published if the spec is invalid", () => {
  const host = "app.x";
  const exposed = { targets: { A: ["192.0.2.1"], AAAA: [] }, source: "test" };
  const isPublished = (type: string): boolean | undefined => {
    const metadata = { name: "a", namespace: "b" };
    const gslb = { apiVersion: "k8gb.io/v1beta1", kind: "Gslb", metadata, spec: { strategy: { type } } };
    const plan = planGslb({
      gslb,
      exposed,
      geoTag: "eu",
      geoTags: ["eu"],
      zones: ["x"],
      views: () => [],
      now: 0,
      stored: undefined,
      reference: { kind: "resolved", servers: [{ host, services: [{ namespace: "b", name: "s" }] }] },
      otherHolder: () => undefined,
      backend: () => ({ state: "healthy", readyEndpoints: 1 }),
    });
    return explain({
      host,
      geoTag: "eu",
      holder: "b/a",
      isPeerOnly: false,
      hosts: [host],
      latest: { plan, exposed, at: 0 },
      views: [],
      sessions: [],
      zone: undefined,
      now: 0,
    }).local?.published;
  };
  assert.equal(isPublished("roundRobin"), true);
  assert.equal(isPublished("roundrobbin"), false);
});

test("known hosts are listed only for an unknown host", () => {
  const about = {
    host: "app.x",
    geoTag: "eu",
    latest: undefined,
    views: [],
    sessions: [],
    zone: undefined,
    now: 0,
  };
  const hosts = Array.from({ length: 60 }, (_, index) => `h${index}.x`);
  const shownFor = (more: { holder?: string }): number | undefined =>
    explain({ ...about, hosts, holder: undefined, isPeerOnly: false, ...more }).knownHosts?.length;
  assert.equal(shownFor({}), 50);
  assert.equal(shownFor({ holder: "a/b" }), undefined);
});

test("records that an older DNSEndpoint hides are reported as not served", () => {
  const origin = "cloud.example.com";
  const times = { serial: 1, refresh: 1, retry: 1, expire: 1, minimum: 1, ttl: 1 };
  const zone = new Zone({
    origin,
    soa: { mname: "ns.example.com", rname: "hostmaster.example.com", ...times },
    nameServers: ["ns.example.com"],
    nameServerTtl: 30,
  });
  const explained = (...names: readonly string[]): readonly unknown[] => {
    const plan = planOf({ recordRefusals: names.map((name) => ({ name, message: `${name} is hidden` })) });
    const { problem, local } = explain({
      host: appHost,
      geoTag: "eu",
      holder: "demo/app",
      isPeerOnly: false,
      latest: { plan, exposed: { source: "test" }, at: 0 },
      hosts: [appHost],
      views: [],
      sessions: [],
      zone,
      now: 0,
    });
    return [problem, local?.published];
  };
  const problem = `the records of Gslb demo/app are not served for this host: ${appHost} is hidden`;
  assert.deepEqual(explained(), [undefined, true]);
  // Peers still get this cluster's addresses unless the localtargets name is hidden too, as by an NS record above both.
  assert.deepEqual(explained(appHost), [problem, true]);
  assert.deepEqual(explained(appHost, `localtargets-${appHost}`), [problem, false]);
});
