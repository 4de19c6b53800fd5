import { readFile } from "node:fs/promises";
import { Authority, GeoSource, parseZoneFile, serveDns } from "@meridian/dns";
import type { AnswerPolicy, RecordSet, WeightedGroup } from "@meridian/dns";
import { UdpWorkers } from "@meridian/dns/workers";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { origin } from "./bench-zone.ts";

// The server of the `dns-policies` section. It adds the hosts `weightedN` and `complexN` to the benchmark's zone, each
// with four clusters of two addresses. Arguments: the zone file, the port and the number of hosts.

const [zoneFile, port, hosts] = process.argv.slice(2);
const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });

const map = `networks:
  127.0.0.0/24: eu
  10.1.2.0/24: eu
  192.0.2.0/25: eu
  192.0.2.128/25: us
  172.16.0.0/25: eu
  172.16.0.128/25: us
`;

type Content = Required<Pick<RecordSet, "data" | "policy">>;

const clustersIn = (network: string): WeightedGroup[] =>
  [0, 1, 2, 3].map((index) => ({
    weight: index + 1,
    tag: `cluster${index}`,
    data: [1, 2].map((host) => `${network}.${64 * index + host}`),
  }));
const contentOf = (groups: readonly WeightedGroup[], policy: AnswerPolicy): Content => ({
  data: groups.flatMap(({ data }) => data),
  policy,
});

/** A gradual move away from a distant cluster, so that both steps draw between the client's two nearest. */
function moving(network: string): Content {
  const all = clustersIn(network);
  const steps = [all, all.slice(0, 3)].map((weights) => ({
    weight: 50,
    ...contentOf(weights, { kind: "geo", weights }),
  }));
  return contentOf(all, { kind: "weighted", groups: steps });
}

const groups = clustersIn("192.0.2");
const external = moving("192.0.2");
const contents: Record<string, Content> = {
  weighted: contentOf(groups, { kind: "weighted", groups }),
  complex: { ...external, policy: { kind: "split", internal: moving("172.16.0"), policy: external.policy } },
};

const zone = parseZoneFile(await readFile(zoneFile!, "utf8")).zone!;
for (let host = 0; host < Number(hosts); host++)
  for (const [kind, content] of Object.entries(contents)) {
    const name = `${kind}${host}.${origin}`;
    zone.replace(new Map([[name, [{ name, type: "A", ttl: 30, ...content }]]]));
  }
const internalClients = { networks: ["10.1.0.0/16"], resolvers: ["127.0.0.1/32"] };
const authority = new Authority({ ...runtime, rateLimit: false, internalClients });
authority.setZone(zone);
await new GeoSource(runtime, {
  fields: ["datacenter"],
  map: { path: "map", stamp: async () => "1", read: async () => new TextEncoder().encode(map) },
  onState: (state) => authority.setGeo(state),
  onProblems: (problems) => console.error(problems),
}).refresh();
const { serveUdp } = new UdpWorkers(runtime, { authority, threads: 1 });
await serveDns(runtime, { authority, listen: [{ address: "127.0.0.1", port: Number(port) }], serveUdp });
