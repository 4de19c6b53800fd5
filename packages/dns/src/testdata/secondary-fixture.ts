import { silentLogger, type Endpoint } from "@meridian/runtime";
import { Simulation, type SimLogLine, type SimNode } from "@meridian/runtime/sim";
import { DnsClient } from "../client/dns-client.ts";
import { Authority } from "../server/authority.ts";
import { createRequestPipeline } from "../server/request-pipeline.ts";
import { serveDns } from "../server/serve-dns.ts";
import { parseTsigKey, type TsigKey } from "../tsig/tsig-key.ts";
import { TsigKeyring } from "../tsig/tsig-keyring.ts";
import { parseZoneFile } from "../zone/zone-file.ts";
import type { Zone } from "../zone/zone.ts";
import { SecondaryZone, type SecondaryZoneOptions } from "../transfer/secondary-zone.ts";
import type { Primary } from "../transfer/transfer-exchange.ts";
import { TransferMemory } from "../transfer/transfer-memory.ts";
import { TransferPolicy } from "../transfer/transfer-policy.ts";
import { TransferServer } from "../transfer/transfer-server.ts";
import { ZoneTransferClient } from "../transfer/zone-transfer-client.ts";

export const key: TsigKey = parseTsigKey({
  name: "k",
  algorithm: "hmac-sha256",
  secret: "c2VjcmV0LXNlY3JldC1zZWNyZXQ=",
});
export const longKey: TsigKey = parseTsigKey({
  name: "k512",
  algorithm: "hmac-sha512",
  secret: "c2VjcmV0LXNlY3JldC1zZWNyZXQ=",
});
export const at = (octet: number): Endpoint => ({ address: `10.0.0.${octet}`, port: 53 });

export function makeZone(serial = 10): Zone {
  const { zone } = parseZoneFile(`$ORIGIN p.test.
$TTL 60
@ SOA ns host ${serial} 60 10 300 30
@ NS ns
ns A 192.0.2.53
www A 192.0.2.1
`);
  return zone!;
}

export const put = (zone: Zone, name: string, data: readonly string[]): void =>
  void zone.replace(new Map([[name, [{ name, type: "A", ttl: 60, data }]]]));

/** A node that serves a zone and its transfers. */
export async function primaryNode(sim: Simulation, octet: number, zone: Zone): Promise<SimNode> {
  const node = sim.node({ name: `primary${octet}`, addresses: [at(octet).address] });
  await serveZone(node, octet, zone);
  return node;
}

export async function serveZone(node: SimNode, octet: number, zone: Zone): Promise<void> {
  const { runtime } = node;
  const authority = new Authority(runtime);
  authority.setZone(zone);
  const policy = new TransferPolicy([{ zone: ".", allow: [{ clients: "10.0.0.0/8" }] }]);
  authority.requests = createRequestPipeline({
    clock: runtime.clock,
    log: silentLogger,
    keyring: new TsigKeyring([key, longKey]),
    authority,
    transfer: new TransferServer({ clock: runtime.clock, zones: authority, policy }).answer,
  });
  await serveDns(runtime, { authority, listen: [at(octet)] });
}

interface Fixture {
  readonly sim: Simulation;
  readonly node: SimNode;
  readonly logs: readonly SimLogLine[];
  readonly open: (
    primaries: readonly Primary[],
    more?: Partial<SecondaryZoneOptions>,
  ) => Promise<SecondaryZone>;
}

export function setup(seed = 1): Fixture {
  const logs: SimLogLine[] = [];
  const sim = new Simulation({ seed, onLog: (line) => void logs.push(line) });
  const node = sim.node({ name: "secondary", addresses: ["10.0.0.1"] });
  return {
    sim,
    node,
    logs,
    open: (primaries, more = {}) => {
      const { runtime } = node;
      const client = new DnsClient(runtime);
      const transfers = new ZoneTransferClient(runtime, { idleMs: 5_000, totalMs: 20_000, recordsMax: 500 });
      return sim.complete(
        SecondaryZone.open(runtime, { origin: "p.test", primaries, client, transfers, ...more }),
      );
    },
  };
}

export const lines = (zone: Zone): string[] =>
  [...zone.recordSets()].flatMap(({ name, ttl, type, data }) =>
    data.map((text) => `${name} ${ttl} ${type} ${text}`),
  );

export const memoryOf = (mebibytes: number): TransferMemory =>
  new TransferMemory({ limitBytes: () => mebibytes * 2 ** 20, remedy: "raise it" });
export const largeName = (index: number): string => `h${index}.p.test`;
