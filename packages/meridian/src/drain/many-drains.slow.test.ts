import assert from "node:assert/strict";
import { test } from "node:test";
import { drainLabel } from "@meridian/gslb";
import { configMapType, type ConfigMap } from "@meridian/kube";
import { statusText } from "../diagnosis/status-text.ts";
import { checkFleet } from "../doctor/check-fleet.ts";
import { zone, type DrainTestFleet } from "../testdata/drain-fleet.ts";
import { openReaderFleet, reasons } from "../testdata/reader-fleet.ts";
import { drain } from "./drain-actions.ts";

const hostOf = (index: number): string => `h${1000 + index}.${zone}`;

function store(fleet: DrainTestFleet, name: string, data: Record<string, string>): Promise<ConfigMap> {
  return fleet.clusters.get("eu")!.client.create<ConfigMap>(configMapType, {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { namespace: "k8gb", name, labels: { [drainLabel]: "true" } },
    data,
  });
}

/** Fills the size limit of `eu` with seven lists of 100 hosts and 40 single hosts. 13 more lists are refused. */
async function overfill(fleet: DrainTestFleet, cluster: string): Promise<void> {
  for (let index = 0; index < 20; index++) {
    const hosts = Array.from({ length: 100 }, (_, host) => hostOf(index * 100 + host)).join();
    await fleet.complete(store(fleet, `wave${10 + index}`, { cluster, hosts }));
  }
  await fleet.pass(1000);
  await fleet.drain("eu", { cluster, hosts: Array.from({ length: 40 }, (_, index) => hostOf(2000 + index)) });
  await fleet.pass(2000);
  fleet.output.length = 0;
}

test("status and doctor report refused drains until they are removed", async () => {
  const { fleet, read } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  await overfill(fleet, "eu");
  await fleet.complete(store(fleet, "typo", { cluster: "eu", host: "a" }));
  await fleet.pass(30_000);
  const overview = (await read()).fleet();
  const messages = [
    "eu refuses 13 drains (ConfigMap k8gb/wave17, k8gb/wave18, k8gb/wave19 and 10 more): the active drains would exceed 24000 bytes; remove some, or drain the whole cluster instead of listing hosts",
    "eu refuses 1 drain (ConfigMap k8gb/typo): data.host is unknown; use only cluster, until, hosts, reason",
  ];
  assert.deepEqual(
    checkFleet(overview, []).flatMap((each) => (each.status === "error" ? each.message : [])),
    messages,
  );
  const lines = statusText(overview, undefined);
  assert.deepEqual(
    lines.filter((line) => line.startsWith("error")),
    messages.map((message) => `error: ${message} (DrainRefused)`),
  );
  assert.ok(lines.every(({ length }) => length < 250));

  await fleet.undrain("eu", { cluster: "eu" });
  await fleet.complete(
    fleet.clusters.get("eu")!.client.delete(configMapType, { namespace: "k8gb", name: "typo" }),
  );
  await fleet.pass(30_000);
  assert.deepEqual(reasons(await read()), []);
});

test("with the limit used up, a drain of all hosts reaches every cluster, and warnings count only drains in force", async () => {
  const { fleet } = await openReaderFleet({ eu: "keyed", us: "keyed", za: "keyless" });
  await overfill(fleet, "us");
  await fleet.drain("eu", { cluster: "us", forMs: 7_200_000 });
  const warnings = fleet.output.filter((line) => line.startsWith("warning"));
  assert.equal(warnings.length, 3);
  assert.match(warnings[2]!, /^warning: us stays drained for .* \("meridian status" lists 44 more\)$/);
  await fleet.pass(2000);
  assert.deepEqual(fleet.answers("app"), ["eu+za"]);

  // Replacing a drain needs no more room.
  await fleet.drain("eu", { cluster: "us", hosts: [hostOf(2000)], reason: "again" });
  await assert.rejects(
    fleet.drain("eu", { cluster: "us", hosts: [hostOf(2999)] }),
    /would exceed 24000 bytes/,
  );
});

test("the drain command reads each stored drain a fixed number of times", async () => {
  const { fleet } = await openReaderFleet({ eu: "keyed", us: "keyed" });
  const session = await fleet.complete(fleet.session("eu"));
  const readsWith = async (count: number): Promise<number> => {
    let reads = 0;
    const objects = Array.from({ length: count }, (_, index) => ({
      apiVersion: "v1",
      kind: "ConfigMap",
      metadata: { name: `d${index}`, labels: { [drainLabel]: "true" } },
      get data() {
        reads += 1;
        return { cluster: "eu", hosts: hostOf(index) };
      },
    }));
    const stores = [{ ...session.fleet.stores[0]!, objects }];
    await fleet.complete(
      drain({ cluster: "eu", overMs: 60_000 }, { ...session, fleet: { ...session.fleet, stores } }),
    );
    return reads;
  };
  assert.equal(await readsWith(200), 200 * (await readsWith(1)));
});
