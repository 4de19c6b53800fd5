import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import {
  AnswerSigner,
  Authority,
  dsToText,
  generateKey,
  GeoSource,
  serveDns,
  Zone,
  ZoneKeys,
  type AnswerPolicy,
  type DnsServer,
  type GeoState,
  type Message,
  type RecordSet,
  type ZoneSigning,
} from "@meridian/dns";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { installed, output } from "../support/command.ts";
import { datapaths, threadsFor, type Datapath } from "../support/datapath.ts";
import { DnsExchange } from "../support/dns-exchange.ts";
import { startResolver, type RecursiveResolver } from "./recursive-resolver.ts";

// A shared resolver cache separates tailored answers by their ECS scope. Clients in several networks query the resolver
// in turn, and each must get the answer that it would get from an empty cache.

const map = `
networks:
  192.0.2.0/25: eu
  192.0.2.128/25: us
  10.0.0.0/8: us
  10.1.0.0/16: eu
  10.1.128.0/17: us
  10.2.3.0/24: eu
`;
const eu = "192.0.2.1";
const us = "192.0.2.129";
const eu2 = "192.0.2.2";
const secret = "172.16.0.1";
const runtime = nodeRuntime({ dataFolder: ".", log: silentLogger });
const key = generateKey(runtime.random, { secureEntryPoint: true, times: { publish: 0, activate: 0 } });

const nearest: AnswerPolicy = {
  kind: "geo",
  weights: [eu, eu2, us].map((address) => ({ weight: 1, data: [address] })),
};
const steps: AnswerPolicy = {
  kind: "weighted",
  groups: [
    [eu, eu2, us],
    [eu2, us],
  ].map((data) => ({ weight: 1, data, policy: nearest })),
};

/** A server and a resolver that queries it. The resolver is absent if it is not installed. */
interface Served {
  readonly authority: Authority;
  readonly server: DnsServer;
  readonly resolver: RecursiveResolver | undefined;
}

const served = new Map<Datapath, Served>();

async function geoState(): Promise<GeoState> {
  let found: GeoState | undefined;
  const file = { path: "map", stamp: async () => "1", read: async () => new TextEncoder().encode(map) };
  const source = new GeoSource(runtime, {
    fields: ["datacenter"],
    map: file,
    onState: (state) => (found = state),
    onProblems: (problems) => assert.fail(JSON.stringify(problems)),
  });
  await source.refresh();
  return found!;
}

before(async () => {
  for (const datapath of datapaths) served.set(datapath, await serve(datapath));
});

async function serve(datapath: Datapath): Promise<Served> {
  const authority = new Authority({
    ...runtime,
    internalClients: { networks: ["10.1.4.0/22"], resolvers: ["127.0.0.1"] },
  });
  const zone = new Zone({
    origin: "p.test",
    soa: {
      mname: "ns.p.test",
      rname: "hostmaster.p.test",
      serial: 1,
      refresh: 7200,
      retry: 1800,
      expire: 86_400,
      minimum: 300,
      ttl: 300,
    },
    nameServers: ["ns.p.test"],
    nameServerTtl: 300,
  });
  const set = (
    name: string,
    policy: RecordSet["policy"],
    data: readonly string[],
  ): [string, readonly RecordSet[]] => [
    name,
    [{ name, type: "A", ttl: 300, data, ...(policy === undefined ? {} : { policy }) }],
  ];
  zone.replace(
    new Map([
      set("ns.p.test", undefined, ["127.0.0.1"]),
      set("app.p.test", { kind: "geo" }, [eu, us]),
      set("near.p.test", nearest, [eu, eu2, us]),
      set("split.p.test", { kind: "split", internal: { data: [secret] }, policy: steps }, [eu, eu2, us]),
      set("inner.p.test", { kind: "split", internal: { data: [secret] } }, []),
      set("outer.p.test", { kind: "split", internal: { data: [] } }, [us]),
      ["alias.p.test", [{ name: "alias.p.test", type: "CNAME", ttl: 300, data: ["split.p.test."] }]],
      set("plain.p.test", undefined, ["192.0.2.7"]),
    ]),
  );
  authority.setZone(zone);
  authority.setGeo(await geoState());
  const threads = threadsFor(datapath, runtime, authority);
  const answers = new AnswerSigner({ clock: runtime.clock });
  const onSigning = (signing: ZoneSigning): void => threads?.sign(signing);
  // The zone stays signed as long as the test runs.
  new ZoneKeys(zone, { keys: { own: [key], foreign: [] } }, { ...runtime, answers, onSigning });
  const server = await serveDns(runtime, {
    authority,
    listen: [{ address: "127.0.0.1", port: 0 }],
    ...(threads && { serveUdp: threads.serveUdp }),
  });
  const resolver = await startResolver("unbound", {
    zone: "p.test",
    server: server.local[0]!.port,
  });
  return { authority, server, resolver };
}

after(async () => {
  for (const { resolver, server } of served.values()) {
    await resolver?.[Symbol.asyncDispose]();
    await server[Symbol.asyncDispose]();
  }
});

/** The addresses differ in the third byte too, so that the resolver sends different /24 subnets. */
const clients: readonly (readonly [string, string])[] = [
  ["10.1.0.0", eu],
  ["10.1.128.0", us],
  ["10.1.1.0", eu],
  ["10.2.3.0", eu],
  ["10.2.2.0", us],
  ["10.2.4.0", us],
  ["10.9.9.0", us],
  ["10.1.129.0", us],
  ["10.1.127.0", eu],
];

function question(name: string, subnet: string, dnssecOk = false): Partial<Message> {
  const octets = Uint8Array.of(0, 1, 24, 0, ...subnet.split(".").slice(0, 3).map(Number));
  return {
    recursionDesired: true,
    questions: [{ name, type: "A", class: 1 }],
    edns: { payloadSize: 1232, version: 0, dnssecOk, options: [{ code: 8, octets }] },
  };
}

for (const datapath of datapaths) {
  test(`a shared resolver cache gives each client the answer for its own subnet (${datapath})`, async (t) => {
    const { resolver, authority } = served.get(datapath)!;
    if (resolver === undefined) {
      assert.notEqual(process.env["CI"], "true", "unbound is not installed");
      t.skip("unbound is not installed");
      return;
    }
    await using exchange = new DnsExchange(runtime, { address: "127.0.0.1", port: resolver.port });
    for (let round = 0; round < 3; round++) {
      for (const [subnet, address] of round % 2 === 0 ? clients : clients.toReversed()) {
        const { answers } = await exchange.overUdp(question("app.p.test", subnet));
        assert.deepEqual(
          answers.map(({ data }) => data),
          [address],
          `${subnet} in round ${round}`,
        );
      }
    }
    // Two of the networks have three clients each, and their repeated queries are cache hits.
    assert.ok(
      authority.counters.queries <= clients.length,
      `${authority.counters.queries} queries reached the server`,
    );
  });

  test(`a validating resolver's cache keeps internal and external answers apart (${datapath})`, async (t) => {
    const { authority, server, resolver } = served.get(datapath)!;
    if (resolver === undefined) return t.skip("unbound is not installed");
    const upstream = { zone: "p.test", server: server.local[0]!.port, ds: dsToText("p.test", key) };
    // The allowed answers for near, split and its alias, inner and outer. Neighbours of 10.1.4.0/22 share its location.
    const internal = [[eu, eu2], [secret], [secret], [secret], [""]];
    const external = (near: readonly string[]): (readonly string[])[] => [near, near, near, [""], [us]];
    const subnets = [
      ["10.1.4.0", internal],
      ["10.1.3.0", external([eu, eu2])],
      ["10.1.8.0", external([eu, eu2])],
      ["10.9.9.0", external([us])],
      ["10.1.7.0", internal],
    ] as const;
    // Each audience is the first to fill a cache once.
    for (const order of [subnets, subnets.slice(1)]) {
      await using validator = (await startResolver("unbound", upstream))!;
      await using exchange = new DnsExchange(runtime, { address: "127.0.0.1", port: validator.port });
      for (const [subnet, allowed] of [...order, ...subnets])
        for (const [index, name] of ["near", "split", "alias", "inner", "outer"].entries()) {
          const response = await exchange.overUdp(question(`${name}.p.test`, subnet, true));
          const found = response.answers.flatMap(({ type, data }) => (type === "A" ? data : [])).join();
          assert.ok(allowed[index]!.includes(found), `${name} for ${subnet}: ${found}`);
          assert.deepEqual([response.rcode, response.authenticData], [0, true], `${name} for ${subnet}`);
        }
      const { queries } = authority.counters;
      const cached = await exchange.overUdp(question("split.p.test", "10.1.5.0"));
      assert.deepEqual(
        [cached.answers[0]?.data, authority.counters.queries],
        [secret, queries],
        "a cache hit",
      );
    }
  });

  test(`dig parses the ECS scopes (${datapath})`, async (t) => {
    const { server } = served.get(datapath)!;
    if (!(await installed("dig"))) {
      assert.notEqual(process.env["CI"], "true", "dig is not installed");
      t.skip("dig is not installed");
      return;
    }
    const dig = (...words: readonly string[]): Promise<string> =>
      output("dig", ["@127.0.0.1", "-p", String(server.local[0]!.port), "+tries=3", ...words]);
    assert.match(await dig("app.p.test", "+subnet=10.1.0.0/24"), /CLIENT-SUBNET: 10\.1\.0\.0\/24\/17\n/);
    assert.match(await dig("app.p.test", "+subnet=10.2.3.9/32"), /CLIENT-SUBNET: 10\.2\.3\.9\/32\/24\n/);
    assert.match(await dig("app.p.test", "+subnet=10.9.0.0/16"), /CLIENT-SUBNET: 10\.9\.0\.0\/16\/13\n/);
    assert.match(await dig("plain.p.test", "+subnet=10.9.0.0/16"), /CLIENT-SUBNET: 10\.9\.0\.0\/16\/0\n/);
    assert.match(await dig("none.p.test", "+subnet=10.9.0.0/16"), /CLIENT-SUBNET: 10\.9\.0\.0\/16\/0\n/);
    assert.match(await dig("app.p.test", "+subnet=0/0"), /CLIENT-SUBNET: 0\.0\.0\.0\/0\/0\n/);
    assert.doesNotMatch(await dig("app.p.test"), /CLIENT-SUBNET/);
  });
}
