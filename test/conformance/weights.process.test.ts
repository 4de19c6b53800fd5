import assert from "node:assert/strict";
import { test } from "node:test";
import { Authority, serveDns, Zone, type RecordSet } from "@meridian/dns";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { Simulation } from "@meridian/runtime/sim";
import { datapaths, servedBy, type Datapath } from "../support/datapath.ts";
import { DnsExchange } from "../support/dns-exchange.ts";
import { startResolver, type ResolverKind } from "./recursive-resolver.ts";

// Resolvers shuffle the records of an answer, and clients use the first one. Weights must therefore select the records,
// not just order them. These tests count what reaches the client.

const questions = 1500;
/** The χ² value, with two degrees of freedom, that chance exceeds once in a million runs. */
const chiSquareMax = 27.6;

const weights = { "192.0.2.1": 80, "192.0.2.2": 15, "192.0.2.3": 5, "192.0.2.4": 0 } as const;
const groups = Object.entries(weights).map(([address, weight]) => ({ weight, data: [address] }));
const data = Object.keys(weights);

function zone(): Zone {
  const made = new Zone({
    origin: "p.test",
    soa: {
      mname: "ns.p.test",
      rname: "hostmaster.p.test",
      serial: 1,
      refresh: 7200,
      retry: 1800,
      expire: 86_400,
      minimum: 0,
      ttl: 0,
    },
    nameServers: ["ns.p.test"],
    nameServerTtl: 0,
  });
  const set = (name: string, kind: "weighted" | "weightedOrder"): [string, readonly RecordSet[]] => [
    name,
    [{ name, type: "A", ttl: 0, data, policy: { kind, groups } }],
  ];
  made.replace(
    new Map<string, readonly RecordSet[]>([
      ["ns.p.test", [{ name: "ns.p.test", type: "A", ttl: 0, data: ["127.0.0.1"] }]],
      set("*.choice.p.test", "weighted"),
      set("*.order.p.test", "weightedOrder"),
    ]),
  );
  return made;
}

/**
 * Counts how often each address comes first. Each query uses a new name to bypass caches, as if it came from a
 * different resolver.
 */
async function countFirst(exchange: DnsExchange, name: string): Promise<Record<string, number>> {
  const counts: Record<string, number> = Object.fromEntries(data.map((address) => [address, 0]));
  for (let index = 0; index < questions; index++) {
    const { answers } = await exchange.overUdp({
      recursionDesired: true,
      questions: [{ name: `n${index}.${name}`, type: "A", class: 1 }],
    });
    counts[answers[0]!.data]!++;
  }
  return counts;
}

function chiSquare(counts: Readonly<Record<string, number>>): number {
  return Object.entries(weights)
    .filter(([, weight]) => weight > 0)
    .reduce((sum, [address, weight]) => {
      const expected = (questions * weight) / 100;
      return sum + (counts[address]! - expected) ** 2 / expected;
    }, 0);
}

/**
 * Counts directly or through a resolver, and returns `undefined` if the resolver is not installed. Worker threads use
 * their own random numbers.
 */
async function count(
  by: ResolverKind | "nobody",
  name: string,
  datapath: Datapath,
): Promise<Record<string, number> | undefined> {
  const { random } = new Simulation({ seed: 7 }).node({ name: "draws", addresses: ["10.0.0.1"] }).runtime;
  const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
  const authority = new Authority({ random, clock: runtime.clock });
  authority.setZone(zone());
  await using server = await serveDns(runtime, {
    authority,
    listen: [{ address: "127.0.0.1", port: 0 }],
    ...servedBy(datapath, runtime, authority),
  });
  const { port } = server.local[0]!;
  if (by === "nobody") {
    await using exchange = new DnsExchange(runtime, { address: "127.0.0.1", port });
    return await countFirst(exchange, name);
  }
  await using resolver = await startResolver(by, { zone: "p.test", server: port });
  if (resolver === undefined) {
    assert.notEqual(process.env["CI"], "true", `${by} is not installed`);
    return undefined;
  }
  await using exchange = new DnsExchange(runtime, { address: "127.0.0.1", port: resolver.port });
  return await countFirst(exchange, name);
}

for (const datapath of datapaths) {
  for (const by of ["nobody", "unbound", "named"] as const) {
    test(`weights that select records keep their shares through ${by} (${datapath})`, async (t) => {
      const counts = await count(by, "choice.p.test", datapath);
      if (counts === undefined) {
        t.skip(`${by} is not installed`);
        return;
      }
      assert.ok(chiSquare(counts) < chiSquareMax, JSON.stringify(counts));
      assert.equal(counts["192.0.2.4"], 0, "a weight of 0 is never answered beside others");
    });
  }

  test(`weights that order records, as k8gb's do, keep their shares without a resolver (${datapath})`, async () => {
    const counts = (await count("nobody", "order.p.test", datapath))!;
    assert.ok(chiSquare(counts) < chiSquareMax, JSON.stringify(counts));
    assert.equal(counts["192.0.2.4"], 0, "a weight of 0 comes last");
  });

  for (const by of ["unbound", "named"] as const) {
    test(`weights that order records are lost through ${by}, which is why they are not the default (${datapath})`, async (t) => {
      const counts = await count(by, "order.p.test", datapath);
      if (counts === undefined) {
        t.skip(`${by} is not installed`);
        return;
      }
      // The resolver decides the order, so each address gets a quarter, even with weight 0.
      for (const [address, seen] of Object.entries(counts))
        assert.ok(seen > questions / 6 && seen < questions / 3, `${address} in ${JSON.stringify(counts)}`);
    });
  }
}
