import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import {
  Authority,
  createRequestPipeline,
  DnsClient,
  parseTsigKey,
  serveDns,
  TransferPolicy,
  TransferServer,
  TsigKeyring,
  ZoneTransferClient,
  type DnsServer,
  type RecordSet,
  type TsigKey,
} from "@meridian/dns";
import { silentLogger, type Runtime } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { eventually } from "../support/eventually.ts";
import { servedBy, type Datapath } from "../support/datapath.ts";
import { transferKey } from "./transfer-peers.ts";

/** Meridian's DNS server with zone transfer support and its clients, on a free loopback port. */
export interface TransferFixture extends AsyncDisposable {
  readonly runtime: Runtime;
  readonly folder: string;
  readonly key: TsigKey;
  readonly authority: Authority;
  readonly server: TransferServer;
  readonly port: number;
  readonly client: DnsClient;
  readonly transfers: ZoneTransferClient;
  /** Transfers a zone from a port as sorted lines. Returns `undefined` if the transfer fails. */
  readonly content: (port: number, zone: string) => Promise<readonly string[] | undefined>;
}

/** Transfers require the key, except from loopback for zones below `open.test`. */
const policy = [
  { zone: ".", allow: [{ key: transferKey.name }] },
  { zone: "open.test", allow: [{ clients: "127.0.0.0/8" }] },
];

export async function openTransferFixture(datapath: Datapath): Promise<TransferFixture> {
  const folder = await mkdtemp(path.join(tmpdir(), "meridian-transfers-"));
  const runtime = nodeRuntime({ dataFolder: folder, log: silentLogger });
  const key = parseTsigKey(transferKey);
  const authority = new Authority(runtime);
  const server = new TransferServer({
    clock: runtime.clock,
    zones: authority,
    policy: new TransferPolicy(policy),
  });
  authority.requests = createRequestPipeline({
    clock: runtime.clock,
    log: runtime.log,
    keyring: new TsigKeyring([key]),
    authority,
    transfer: server.answer,
  });
  const dns: DnsServer = await serveDns(runtime, {
    authority,
    listen: [{ address: "127.0.0.1", port: 0 }],
    ...servedBy(datapath, runtime, authority),
  });
  const client = new DnsClient(runtime, { from: "127.0.0.1" });
  const transfers = new ZoneTransferClient(runtime, { from: "127.0.0.1", idleMs: 5_000 });
  return {
    runtime,
    folder,
    key,
    authority,
    server,
    port: dns.local[0]!.port,
    client,
    transfers,
    async content(port, zone) {
      const result = await transfers.fetchZone({ zone, primaries: [{ address: "127.0.0.1", port, key }] });
      if (result.kind !== "whole") return undefined;
      const { mname, rname, serial, refresh, retry, expire, minimum } = result.soa;
      const soa = `SOA ${mname} ${rname} ${serial} ${refresh} ${retry} ${expire} ${minimum}`;
      return [soa, ...result.sets.flatMap(toLines)].sort();
    },
    async [Symbol.asyncDispose]() {
      await client[Symbol.asyncDispose]();
      await dns[Symbol.asyncDispose]();
      await rm(folder, { recursive: true });
    },
  };
}

/** Formats records as `owner ttl type data`, with the owner in lowercase. */
export function toLines({ name, ttl, type, data }: RecordSet): string[] {
  return data.map((text) => `${name.toLowerCase()} ${ttl} ${type} ${text}`);
}

/** Polls `look` until its value satisfies `holds`. Fails after 20 s, and reports the last value. */
export function pollUntil<T>(look: () => Promise<T> | T, holds: (value: T) => boolean): Promise<T> {
  const check = async (): Promise<T> => {
    const value = await look();
    if (!holds(value)) assert.fail(`last value: ${String(JSON.stringify(value)).slice(0, 2_000)}`);
    return value;
  };
  return eventually("the condition holds", check, { everyMs: 40 });
}
