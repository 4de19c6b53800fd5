import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import type { Fault } from "@meridian/console";
import { DnsClient } from "@meridian/dns";
import { ClosingStack, silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { createBackend, createGslb, createIngress } from "../testdata/demo-objects.ts";
import { eventually } from "../testdata/eventually.ts";
import { chooseLayout } from "./choose-layout.ts";
import { PlaygroundFaults } from "./faults.ts";
import { Fleet } from "./fleet.ts";
import { clusterClient } from "./open-fleet.ts";
import { queryAddresses } from "./probe.ts";

const host = "app.cloud.example.com";
const addresses = { eu: "192.0.2.1", us: "192.0.2.2" };

test("each fault moves the DNS answers, and removing it brings them back", async (t) => {
  const closing = new ClosingStack();
  t.after(() => closing.close());
  const folder = await mkdtemp(join(tmpdir(), "meridian-faults-"));
  closing.defer(() => rm(folder, { recursive: true, force: true }));
  const runtime = nodeRuntime({ dataFolder: folder, log: silentLogger });
  const { layout, claim } = await chooseLayout(runtime.network, {
    clusterCount: 2,
    singleAddress: false,
    dnsPort: undefined,
    previous: undefined,
  });
  closing.use(claim);
  const fleet = await Fleet.prepare(runtime, {
    folder,
    layout,
    storage: "lmdb",
    datapaths: ["dgram"],
    restart: true,
    environment: {},
    progress: () => {},
    printError: () => {},
  });
  closing.defer(() => fleet.stop(AbortSignal.abort()));
  await fleet.start();
  for (const cluster of fleet.describe().clusters) {
    await using client = await clusterClient(runtime, cluster);
    await createBackend(client, "app");
    await createIngress(client, "app", { targets: [addresses[cluster.name as "eu" | "us"]] });
    await createGslb(client, "app", { strategy: { type: "failover", primaryGeoTag: "eu" } });
  }
  const dnsClient = closing.use(new DnsClient(runtime));
  const answers = (expected: Readonly<Record<string, string>>): Promise<void> =>
    eventually(JSON.stringify(expected), async () => {
      for (const { name, dns: server } of fleet.clusters.filter((cluster) => cluster.name in expected)) {
        const answer = await queryAddresses(dnsClient, { server, name: host, type: "A" });
        assert.deepEqual(answer.addresses, [expected[name]]);
      }
    });
  const { eu, us } = addresses;
  const faults = new PlaygroundFaults(runtime, fleet);
  const application: Fault = { kind: "application", cluster: "eu", host };
  const cluster: Fault = { kind: "cluster", cluster: "eu" };
  const link: Fault = { kind: "link", cluster: "eu", peer: "us" };
  await answers({ eu, us: eu });

  await eventually("the Gslb's status", () => faults.set(application, true));
  assert.deepEqual(await faults.list(), [application]);
  await answers({ eu: us, us });
  await faults.set(application, false);
  await answers({ eu, us: eu });

  await faults.set(cluster, true);
  await answers({ us });
  await assert.rejects(faults.set(application, true), /eu is stopped/);
  // A link that is cut while a cluster is stopped stays cut after its start.
  await faults.set({ kind: "link", cluster: "us", peer: "eu" }, true);
  assert.deepEqual(await faults.list(), [cluster, link]);
  await faults.set(cluster, false);
  await faults.set(application, true);
  await eventually("eu without its peer", async () => {
    const { dns: server } = fleet.clusters[0]!;
    assert.deepEqual((await queryAddresses(dnsClient, { server, name: host, type: "A" })).addresses, []);
  });
  await faults.set(application, false);
  await answers({ eu, us });
  await faults.set(link, false);
  await answers({ eu, us: eu });

  await faults.set(link, true);
  await answers({ eu, us });
  await faults.set(link, false);
  assert.deepEqual(await faults.list(), []);

  const invalid: readonly Fault[] = [
    { ...cluster, cluster: "parent" },
    { ...link, peer: "eu" },
    { ...application, host: "other.cloud.example.com" },
  ];
  for (const fault of invalid) await assert.rejects(faults.set(fault, true), { code: "Usage" });
});
