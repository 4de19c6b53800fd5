/** Starts the clusters in test/fixtures/format-v2, which commit 84eb45f9 wrote, in the simulator at the time of writing. */
import assert from "node:assert/strict";
import { mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { openMemoryStorage } from "@meridian/apiserver";
import { DnsClient } from "@meridian/dns";
import { dnsEndpointType, gslbType, zoneDelegationType } from "@meridian/gslb";
import { endpointSliceType, ingressType, secretType, serviceType, type ResourceType } from "@meridian/kube";
import { fleetLayout, parentZoneText, startCluster, startParent, type Cluster } from "@meridian/meridian";
import { formatEndpoint, type Runtime } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { output } from "../support/command.ts";

const folder = await mkdtemp(join(tmpdir(), "meridian-format-v2-"));
after(() => rm(folder, { recursive: true, force: true }));
const archive = new URL("../../../test/fixtures/format-v2/playground.tar.gz", import.meta.url);
await output("tar", ["-xzf", fileURLToPath(archive), "-C", folder]);

/** When the failback delay of 10 minutes and the drain of 20 minutes began. */
const recoveredAtMs = 1000 * Number(await readFile(join(folder, "recovered-at.txt"), "utf8"));
const upgradeAfterSeconds = 120;
const layout = fleetLayout({ kind: "own-addresses", network: 10 }, { clusterCount: 2, dnsPort: 5300 });
const eu = "192.0.2.1";
const us = "198.51.100.1";
const both = `${eu} ${us}`;
/** What both clusters answered before they were stopped. */
const storedAnswers = { waiting: us, steady: eu, remembered: us, drained: us, threshold: both };

interface UpgradedFleet {
  readonly simulation: Simulation;
  readonly clusters: ReadonlyMap<string, Cluster>;
  /** Checks every cluster's answers once a second, until `seconds` after the delay began. Without `hosts`, it only waits. */
  until(seconds: number, hosts?: Readonly<Record<string, string>>): Promise<void>;
}

async function startFleet(names: readonly string[]): Promise<UpgradedFleet> {
  const simulation = new Simulation({ seed: 1, startTimeMs: recoveredAtMs + upgradeAfterSeconds * 1000 });
  const nodeAt = (name: string, address: string): Runtime =>
    simulation.node({ name, addresses: [address] }).runtime;
  const parent = { zoneText: parentZoneText(layout), dns: layout.parent.dns };
  await simulation.complete(startParent(nodeAt("parent", parent.dns.address), parent));

  const places = layout.clusters.filter(({ name }) => names.includes(name));
  const storedFiles = await Promise.all(places.map(({ name }) => readStorage(name)));
  const starting = places.map(async (place, index) => {
    const runtime = nodeAt(place.name, place.dns.address);
    for (const [path, content] of storedFiles[index]!) await runtime.disk.replace(path, content);
    const cluster = await startCluster(runtime, {
      ...place,
      storage: await openMemoryStorage(runtime, { persistent: true }),
      token: "token",
      rbac: true,
      operatorEnvironment: {
        CLUSTER_GEO_TAG: place.geoTag,
        EXT_GSLB_CLUSTERS_GEO_TAGS: "eu,us",
        DNS_ZONES: "example.com:cloud.example.com:30",
        EDGE_DNS_SERVERS: formatEndpoint(parent.dns),
        MERIDIAN_DNS_ADDRESSES: place.dns.address,
      },
    });
    await cluster.ready;
    return [place.name, cluster] as const;
  });
  const clusters = new Map(await simulation.complete(Promise.all(starting), { untilMs: 60_000 }));

  const client = new DnsClient(nodeAt("client", "127.0.10.99"), { from: "127.0.10.99" });
  async function check(hosts: Readonly<Record<string, string>>): Promise<void> {
    for (const { name, dns } of places)
      for (const [host, expected] of Object.entries(hosts)) {
        const query = { name: `${host}.cloud.example.com`, servers: [dns], deadlineMs: 5_000 };
        const verdict = await client.query({ ...query, type: "A" });
        const records = verdict.state === "answered" ? verdict.records : [];
        const addresses = records.map(({ data }) => data).toSorted();
        const when = `${Math.round(simulation.nowMs / 1000)} s after the start`;
        assert.equal(
          addresses.join(" "),
          expected,
          `${name} answers ${host} with [${addresses.join()}] ${when}`,
        );
      }
  }
  return {
    simulation,
    clusters,
    async until(seconds, hosts = {}) {
      while (simulation.nowMs < (seconds - upgradeAfterSeconds) * 1000) {
        await simulation.complete(check(hosts));
        await simulation.run({ untilMs: simulation.nowMs + 1_000 });
      }
    },
  };
}

async function readStorage(cluster: string): Promise<(readonly [path: string, content: Uint8Array])[]> {
  const storage = join(folder, "data", cluster, "storage");
  const read = async (file: string) => [`storage/${file}`, await readFile(join(storage, file))] as const;
  return Promise.all((await readdir(storage)).map(read));
}

test("format version 2: the objects are kept, and a failback delay and a drain end on time", async () => {
  const fleet = await startFleet(["eu", "us"]);
  // A cluster that starts first does not reach its peer yet.
  await fleet.until(upgradeAfterSeconds + 10);
  await fleet.until(595, storedAnswers);
  await fleet.until(605);
  await fleet.until(630, { ...storedAnswers, waiting: eu });
  await fleet.until(1_190);
  await fleet.until(1_195, { ...storedAnswers, waiting: eu });
  await fleet.until(1_215);
  await fleet.until(1_220, { ...storedAnswers, waiting: eu, drained: both });

  const types: readonly ResourceType[] = [
    ...[serviceType, endpointSliceType, ingressType, secretType],
    ...[gslbType, dnsEndpointType, zoneDelegationType],
  ];
  for (const [name, { client }] of fleet.clusters) {
    const lists = await fleet.simulation.complete(Promise.all(types.map((type) => client.list(type))));
    const found = new Set(lists.flatMap(({ items }) => items.map(({ metadata }) => metadata.uid)));
    const stored = (await readFile(join(folder, `${name}-uids.txt`), "utf8")).trim().split("\n");
    assert.deepEqual(
      stored.filter((uid) => !found.has(uid)),
      [],
    );
  }
});

test("format version 2: a cluster keeps an unreachable peer's targets for the threshold", async () => {
  const fleet = await startFleet(["eu"]);
  await fleet.until(400, { threshold: both });
  await fleet.until(440);
  await fleet.until(445, { threshold: eu });
});
