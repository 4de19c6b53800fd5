import assert from "node:assert/strict";
import { test } from "node:test";
import { hostHeadline } from "@meridian/gslb/diagnosis";
import { main, openReaderFleet, rowOf } from "../testdata/reader-fleet.ts";

for (const [mode, cluster, address] of [
  ["all", "eu", "192.0.2.1"],
  ["last-healthy", "us", "192.0.2.2"],
] as const)
  test(`reports name the cluster that when-all-down: ${mode} answers with`, async () => {
    const { fleet, read } = await openReaderFleet(
      { eu: "keyed", us: "keyed" },
      { "meridian/when-all-down": mode },
    );
    for (const tag of ["eu", "us"]) {
      await fleet.setReady(tag, "main", false);
      await fleet.pass(5000);
    }
    assert.deepEqual(fleet.answers("main"), [cluster]);
    const view = await read();
    const { state, roles, shares } = rowOf(view, main);
    assert.deepEqual(
      [state, roles, shares],
      ["down", { eu: "unhealthy", us: "unhealthy" }, { [cluster]: 1 }],
    );
    assert.equal(view.fleet().clusters.find(({ name }) => name === cluster)!.share, 0.75);

    const detail = await fleet.complete(view.host(main));
    const headline = `${main} is answered from ${cluster}: ${address}`;
    assert.equal(detail.answer, headline);
    const explained = detail.clusters.map((each) => ({
      cluster: each.cluster,
      explanation: each.explanation!,
    }));
    assert.equal(hostHeadline(main, explained).answer, headline);
    const other = explained.filter((each) => each.cluster !== cluster);
    assert.equal(hostHeadline(main, other).answer, `${main} is answered with ${address}`);

    const { moves, stays } = view.preview({ action: "drain", cluster, hosts: [main] });
    assert.deepEqual([moves, stays.map(({ reason }) => reason)], [[], ["Unknown"]]);
  });
