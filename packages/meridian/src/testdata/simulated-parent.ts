import type { KubeClient } from "@meridian/controller";
import {
  Authority,
  createRequestPipeline,
  parseTsigKey,
  parseZoneFile,
  serveDns,
  TsigKeyring,
  UpdateServer,
  type Zone,
} from "@meridian/dns";
import { secretType } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { zone } from "./simulated-cluster.ts";
import type { SimulatedFleet } from "./simulated-fleet.ts";

export const parentAddress = "10.0.0.53";
const secret = Buffer.alloc(32, "A").toString("base64");
export const keyFile = (name: string): string =>
  `key "${name}" { algorithm hmac-sha256; secret "${secret}"; };`;
export const serverOf = (tag: string): string => `gslb-ns-${tag}-${zone}`;

/** The geo tags of some name servers, such as `eu+us`. */
export const tagsOf = (names: readonly string[]): string =>
  names
    .map((name) => name.split("-")[2])
    .sort()
    .join("+");
export const nsSet = (of: Zone): string =>
  tagsOf(of.recordSetsOf(zone).find(({ type }) => type === "NS")?.data ?? []);

/** Serves a parent zone that accepts dynamic updates. @param addresses the glue of each delegated cluster */
export async function serveParent(
  fleet: Pick<SimulatedFleet, "simulation" | "complete">,
  addresses: readonly (readonly [string, string])[],
): Promise<Zone> {
  const { runtime } = fleet.simulation.node({ name: "parent", addresses: [parentAddress] });
  const records = addresses.map(
    ([tag, address]) => `cloud NS ${serverOf(tag)}.\n${serverOf(tag)}. A ${address}\n`,
  );
  const head = `$ORIGIN example.com.\n$TTL 45\n@ SOA ns h 1 1 1 1 1\n@ NS ns\nns A ${parentAddress}\n`;
  const parent = parseZoneFile(head + records.join("")).zone!;
  const authority = new Authority(runtime);
  authority.setZone(parent);
  const rules = [{ key: "k", match: "subdomain", types: ["ANY"] }] as const;
  const zones = [{ zone: parent, journal: "parent", rules }];
  const { handle: update } = await fleet.complete(UpdateServer.open(runtime, { authority, zones }));
  const keyring = new TsigKeyring([parseTsigKey({ name: "k", algorithm: "hmac-sha256", secret })]);
  authority.requests = createRequestPipeline({ ...runtime, log: silentLogger, authority, update, keyring });
  await fleet.complete(serveDns(runtime, { authority, listen: [{ address: parentAddress, port: 53 }] }));
  return parent;
}

/** Lets a cluster update the parent zone. */
export async function createParentKey(client: KubeClient): Promise<void> {
  const metadata = { namespace: "k8gb", name: "parent", labels: { "meridian/dns-keys": "parent" } };
  const object = { apiVersion: "v1", kind: "Secret", metadata, data: { key: btoa(keyFile("k")) } };
  await client.create(secretType, object);
}
