import assert from "node:assert/strict";
import { test } from "node:test";
import { gslbType, fleetStateName } from "@meridian/gslb";
import type { DrainChange, FleetChange } from "@meridian/gslb/diagnosis";
import { configMapType, formatMicroTime, seriesEventType } from "@meridian/kube";
import { zone } from "../testdata/drain-fleet.ts";
import { app, main, openReaderFleet, reasons, rowOf, states } from "../testdata/reader-fleet.ts";

test("the live reader follows a failover, a drain and a cluster's outage, and agrees with a fresh read", async () => {
  const { fleet, all, read, watch } = await openReaderFleet({ eu: "keyed", us: "keyed", za: "keyed" });
  await fleet.addHost("us", "solo");
  for (const tag of fleet.clusters.keys())
    await fleet.addHost(tag, "weighted", {
      strategy: { type: "roundRobin", weight: { eu: 6, us: 4, za: 0 } },
    });
  await fleet.pass(15_000);
  const reader = await watch();
  const rows = new Map(reader.rows().map((row) => [row.host, row]));
  const changes: FleetChange[] = [];
  reader.subscribe((change) => {
    changes.push(change);
    for (const row of change.rows) rows.set(row.host, row);
    for (const host of change.removed) rows.delete(host);
  });
  const settle = async (ms: number): Promise<void> => {
    await fleet.pass(ms);
    assert.deepEqual(rows, new Map((await read()).rows().map((row) => [row.host, row])));
  };

  assert.deepEqual(rowOf(reader, main), {
    host: main,
    state: "ok",
    strategy: "failover",
    roles: { eu: "serving", us: "standby", za: "standby" },
    shares: { eu: 1 },
  });
  assert.deepEqual(rowOf(reader, `weighted.${zone}`).shares, { eu: 0.6, us: 0.4 });
  const weighted = `weighted.${zone}`;
  assert.equal(
    (await fleet.complete(reader.host(weighted))).answer,
    `${weighted} is answered from eu and us: 192.0.2.1, 192.0.2.2`,
  );
  const movesOf = (cluster: string) => reader.preview({ action: "drain", cluster, hosts: [weighted] }).moves;
  assert.deepEqual(movesOf("eu"), [{ from: ["eu", "us"], to: ["us"], hosts: [weighted] }]);
  assert.deepEqual(movesOf("za"), []);
  assert.deepEqual(rowOf(reader, `solo.${zone}`).roles, { eu: "absent", us: "serving", za: "absent" });
  assert.deepEqual(
    reader.fleet().clusters.map(({ share }) => share),
    [0.4833, 0.4333, 0.0833],
  );
  assert.deepEqual(reader.fleet().clusters[0]?.zones, [{ zone, servers: ["10.0.0.1:53"] }]);
  assert.deepEqual(
    reader.fleet().links.map(({ state }) => state),
    Array(6).fill("up"),
  );
  await fleet.pass(60_000);
  assert.deepEqual(
    changes.flatMap((change) => [...change.rows, ...(change.fleet ? [change.fleet] : [])]),
    [],
  );

  await fleet.setReady("eu", "main", false);
  await settle(5000);
  assert.deepEqual(
    new Set(changes.flatMap((change) => change.rows.map(({ host }) => host))),
    new Set([main]),
  );
  assert.deepEqual([reader.rows()[0]?.host, reader.rows()[0]?.note], [main, "eu is unhealthy"]);
  const detail = await fleet.complete(reader.host("MAIN.cloud.example.com."));
  assert.equal(detail.answer, `${main} is answered from us and za: 192.0.2.2, 192.0.2.3`);
  assert.equal(detail.reason, "the primary eu has no healthy backend");
  assert.deepEqual(
    detail.groups.map(({ clusters }) => clusters),
    [["eu", "us", "za"]],
  );
  assert.deepEqual(
    detail.clusters[0]?.chain.map(({ state, text }) => `${state}: ${text}`),
    [
      "error: 0 ready endpoints in 1 Service",
      "error: unhealthy",
      "warning: 192.0.2.1 (withdrawn)",
      "ok: 2 of 2 peers with healthy targets",
      "ok: failover picks us and za",
      "ok: 192.0.2.2, 192.0.2.3",
    ],
  );
  const { entries } = await fleet.complete(reader.timeline(main));
  assert.match(
    entries.find(({ reason }) => reason === "ClustersChanged")!.message,
    /from us, za instead of eu/,
  );
  assert.deepEqual((await fleet.complete(reader.host("typo.example.com"))).knownHosts?.length, 4);
  assert.match((await fleet.complete(reader.host("typo.example.com"))).reason, /not in a zone/);

  await fleet.setReady("us", "solo", false);
  await fleet.setReady("eu", "main", true);
  await fleet.drain("us", { cluster: "eu", reason: "x".repeat(300) });
  await settle(5000);
  assert.match(
    reader.fleet().summary,
    /^2 of 3 clusters serve 3 hosts; 1 host is down; eu is drained; \d problems\.$/,
  );
  assert.deepEqual(reader.fleet().drains, [
    {
      cluster: "eu",
      reason: "x".repeat(200),
      source: "ConfigMap k8gb/meridian-drain-eu in cluster us",
      by: "admin",
      since: "2026-01-01T00:02:04Z",
    },
  ]);
  assert.equal(reasons(reader)[0], "NoHealthyCluster");
  assert.equal(rowOf(reader, app).state, "diverted");
  await fleet.undrain("us", { cluster: "eu" });
  await fleet.complete(
    fleet.clusters.get("us")!.client.delete(gslbType, { namespace: "demo", name: "solo" }),
  );
  await settle(60_000);
  assert.equal(reader.fleet().summary, "3 clusters serve 3 hosts; 1 host was recently removed; 1 problem.");

  const onlyEu = await watch([all[0]!]);
  fleet.kill("eu");
  await fleet.pass(20_000);
  assert.deepEqual(states(reader), ["eu stale", "us reachable", "za reachable"]);
  assert.deepEqual(reasons(reader), ["ClusterStale eu", "PeerUnreachable eu", "HostRemoved"]);
  assert.deepEqual(rowOf(reader, main).roles, { eu: "unreachable", us: "serving", za: "serving" });
  const stale = await fleet.complete(onlyEu.host(main));
  assert.equal(
    stale.answer,
    `the current answer for ${main} is unknown, because eu is stale; add a --context for another cluster`,
  );
  assert.match(stale.reason, /^last known: \S+ is answered from eu: 192\.0\.2\.1 /);
  const { summary, moves, stays, shares } = onlyEu.preview({ action: "drain", cluster: "us" });
  assert.deepEqual(
    [summary, moves, stays.map(({ reason }) => reason), shares],
    ["The effect of draining us is unknown.", [], ["Unknown"], []],
  );
  await fleet.start("eu");
  await settle(60_000);
  assert.equal(reader.fleet().summary, "3 clusters serve 3 hosts; 1 host was recently removed; 1 problem.");
});

test("a preview equals what the operators answer after the drain or undrain", async () => {
  const kinds = { eu: "keyed", us: "keyed", za: "keyed" } as const;
  const { fleet, watch } = await openReaderFleet(kinds, {
    "meridian/failover-order": "eu,za,us",
    "meridian/failback-delay": "1h",
  });
  await fleet.addHost("eu", "solo");
  const exposed = (addresses: string) => ({ annotations: { "k8gb.io/exposed-ip-addresses": addresses } });
  await fleet.addHost("eu", "dual", exposed("192.0.2.1,2001:db8::1"));
  await fleet.addHost("eu", "ipv4");
  for (const name of ["dual", "ipv4"]) await fleet.addHost("us", name, exposed("2001:db8::2"));
  await fleet.pass(15_000);
  const reader = await watch();
  const answered = (tag: string, host: string): string[] => {
    const sets = fleet.clusters.get(tag)!.authority.zone(zone)!.recordSetsOf(host);
    return sets.flatMap(({ data }) => data).sort();
  };
  const clustersOf = (addresses: readonly string[]): string[] =>
    [...new Set(addresses.map((address) => Object.keys(kinds)[Number(address.at(-1)) - 1]!))].sort();
  const seen = new Set<string>();
  const check = async (change: DrainChange): Promise<void> => {
    const { moves, stays, shares } = reader.preview(change);
    const hosts = reader.rows().map(({ host }) => host);
    const before = new Map(hosts.map((host) => [host, answered("eu", host)]));
    await (change.action === "drain"
      ? fleet.drain(change.cluster, change)
      : fleet.undrain(change.cluster, change));
    await fleet.pass(5000);
    for (const host of hosts)
      for (const tag of fleet.clusters.keys()) {
        const [from, to] = [before.get(host)!, answered(tag, host)];
        const move = moves.find((each) => each.hosts.includes(host));
        const actual = from.join() === to.join() ? undefined : [clustersOf(from), clustersOf(to)];
        assert.deepEqual(
          move && [move.from, move.to],
          actual,
          `${JSON.stringify(change)}: ${host} in ${tag}`,
        );
      }
    assert.deepEqual(
      shares.map(({ after }) => after),
      reader.fleet().clusters.map(({ share }) => share),
    );
    for (const { reason } of stays) seen.add(reason);
  };

  assert.deepEqual(reader.preview({ action: "drain", cluster: "EU" }).stays, [
    {
      reason: "LastResort",
      text: "eu keeps its A records, because the others have none",
      hosts: [`ipv4.${zone}`],
    },
    {
      reason: "LastResort",
      text: "eu keeps the traffic, because no other cluster is healthy and undrained",
      hosts: [`solo.${zone}`],
    },
  ]);
  const stored = [{ cluster: "EU" }, { cluster: "za", hosts: [main] }];
  assert.deepEqual(reader.preview({ action: "drain", cluster: "us", hosts: [main], stored }).stranded, [
    main,
  ]);
  await check({ action: "drain", cluster: "eu" });
  await check({ action: "drain", cluster: "za", hosts: [main] });
  assert.deepEqual(reader.preview({ action: "drain", cluster: "us", hosts: [main] }).warnings, [
    `a drained cluster would keep getting the traffic of ${main}, because the others are drained, are unhealthy or lack the records`,
    "eu is drained but would get traffic again for 1 host, because no healthy, undrained cluster would be left",
  ]);
  await check({ action: "drain", cluster: "us" });
  await check({ action: "undrain", cluster: "us", hosts: [app] });
  await check({ action: "undrain", cluster: "za" });
  await check({ action: "undrain", cluster: "us" });
  // The failback delay is hidden behind the drain, and keeps the host where it is after the undrain.
  for (const ready of [false, true]) {
    await fleet.setReady("eu", "main", ready);
    await fleet.pass(5000);
  }
  await check({ action: "undrain", cluster: "eu" });
  assert.deepEqual([...seen].sort(), [
    "LastResort",
    "NotDrained",
    "NotInAnswer",
    "NotPreferred",
    "StillDrained",
  ]);
});

test("reports a wrong key, an invalid Gslb and missing permissions, and knows who would miss a drain", async () => {
  const { fleet, source, all, read } = await openReaderFleet({ eu: "keyed", us: "miskeyed", za: "keyless" });
  await fleet.addHost("eu", "invalid", { strategy: { type: "failover", weight: { eu: 1 } } });
  const metadata = { namespace: "k8gb", name: "permissions" };
  await fleet.complete(
    all[2]!.client.create(seriesEventType, {
      apiVersion: "events.k8s.io/v1",
      kind: "Event",
      metadata,
      regarding: { kind: "ConfigMap", namespace: "k8gb", name: fleetStateName },
      eventTime: formatMicroTime(fleet.now),
      type: "Warning",
      action: "Start",
      reason: "MissingPermissions",
      note: "missing RBAC permissions: list services, update configmaps",
      reportingController: "meridian",
      reportingInstance: "za",
    }),
  );
  await fleet.pass(5000);
  const before = await read();
  for (const expected of ["NoRecords", "InvalidSpec eu", "PeerKeyMismatch us", "PeerKeyMismatch eu"])
    assert.ok(reasons(before).includes(expected), `${expected} in ${reasons(before).join()}`);
  assert.ok(!reasons(before).some((reason) => /NoHealthyCluster|MissingPermissions/.test(reason)));

  const withoutUs = await read([all[0]!, { ...source("us", 9), geoTag: "us" }, all[2]!]);
  const { warnings } = withoutUs.preview({ action: "drain", cluster: "us" });
  assert.equal(warnings[0], "za would not follow without the peer key, because us cannot pass the drain on");

  await fleet.complete(all[2]!.client.delete(configMapType, { ...metadata, name: fleetStateName }));
  const [za] = (await read([all[2]!])).clusters();
  assert.deepEqual(za?.missingPermissions, ["list services", "update configmaps"]);
});

test("a partition and too high a min-ready are named as such", async () => {
  const { fleet, read } = await openReaderFleet({ eu: "keyed", us: "keyed" }, { "meridian/min-ready": "30" });
  const [problem] = (await read()).fleet().problems;
  assert.deepEqual([problem?.reason, problem?.hosts], ["NoHealthyCluster", [main]]);
  assert.match(problem!.remedy, /^Lower the Gslb's annotation meridian\/min-ready/);
  fleet.simulation.partition("eu", "us");
  await fleet.pass(30_000);
  const { summary } = (await read()).fleet();
  assert.match(summary, /; eu and us cannot reach each other; /);
  assert.doesNotMatch(summary, /unreachable/);
});
