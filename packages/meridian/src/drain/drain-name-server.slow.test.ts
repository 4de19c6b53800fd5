import assert from "node:assert/strict";
import { test } from "node:test";
import type { Zone } from "@meridian/dns";
import {
  dnsEndpointType,
  drainConfigMap,
  zoneDelegationType,
  type DnsEndpoint,
  type ZoneDelegation,
} from "@meridian/gslb";
import { configMapType, seriesEventType } from "@meridian/kube";
import { zone, type Settings } from "../testdata/simulated-cluster.ts";
import { SimulatedFleet } from "../testdata/simulated-fleet.ts";
import {
  createParentKey,
  keyFile,
  nsSet,
  parentAddress,
  serveParent,
  serverOf,
  tagsOf,
} from "../testdata/simulated-parent.ts";
import { drain, undrain, type DrainSession } from "./drain-actions.ts";
import { waitForMove } from "./drain-wait.ts";
import { realFleet } from "./open-drain-fleet.ts";

const addresses: Readonly<Record<string, string>> = {
  eu: "10.0.0.1",
  us: "10.0.0.2",
  za: "10.0.0.3",
  eu2: "10.0.0.4",
};
const rfc2136 = { MERIDIAN_RFC2136_SERVERS: parentAddress };

/** Clusters that find each other in a parent zone, which accepts dynamic updates. */
class Fleet extends SimulatedFleet {
  readonly output: string[] = [];
  parent!: Zone;
  #config: { settings: Settings; peerKey: string | undefined } = { settings: {}, peerKey: undefined };

  static async open(tags: readonly string[], settings: Settings = rfc2136, hasKey = true): Promise<Fleet> {
    const fleet = new Fleet({ seed: 5 });
    fleet.parent = await serveParent(
      fleet,
      tags.map((tag) => [tag, addresses[tag]!]),
    );
    fleet.#config = {
      settings: {
        EDGE_DNS_SERVERS: parentAddress,
        EXT_GSLB_CLUSTERS_GEO_TAGS: tags.join(),
        NS_RECORD_TTL: "45",
        ...settings,
      },
      peerKey: hasKey ? keyFile("meridian-peers") : undefined,
    };
    for (const tag of tags) await fleet.join(tag);
    await fleet.pass(40_000);
    return fleet;
  }

  async join(tag: string): Promise<void> {
    this.add(tag, addresses[tag]!, this.#config);
    await this.start(tag);
    await this.complete(createParentKey(this.clusters.get(tag)!.client));
  }

  /** The parent's NS set, and the distinct ones of the running clusters. */
  get sets(): readonly string[] {
    const apex = [...this.clusters.values()].map(({ authority }) => nsSet(authority.zone(zone)!));
    return [nsSet(this.parent), ...new Set(apex)];
  }

  /** Every NS set that the parent has while `action` runs, and for 20 s afterwards. */
  async parentDuring(action: () => Promise<unknown>): Promise<readonly string[]> {
    const seen = [nsSet(this.parent)];
    const stop = this.simulation.onStep(() => {
      if (nsSet(this.parent) !== seen.at(-1)) seen.push(nsSet(this.parent));
    });
    await action();
    await this.pass(20_000);
    stop();
    return seen;
  }

  async session(...tags: readonly string[]): Promise<DrainSession> {
    const { clock } = this.nodes.get(tags[0]!)!.runtime;
    const print = (line: string): void => void this.output.push(line);
    const opened = tags.map((name) => ({ name, client: this.clusters.get(name)!.client, namespace: "k8gb" }));
    return {
      fleet: await realFleet(clock, opened),
      terminal: { print, printError: print },
      now: clock.now(),
    };
  }

  drain(cluster: string, { through = cluster, forMs = 0, nameServer = true } = {}): Promise<unknown> {
    return this.complete(
      this.session(through).then((session) =>
        drain({ cluster, nameServer, until: forMs === 0 ? undefined : session.now + forMs }, session),
      ),
    );
  }

  undrain(cluster: string, overMs?: number): Promise<unknown> {
    return this.complete(this.session(cluster).then((session) => undrain({ cluster, overMs }, session)));
  }

  /** Stores drains at the same time and unchecked, as a GitOps controller does. */
  apply(
    tags: readonly string[],
    { value = "true", hosts }: { value?: string; hosts?: string[] } = {},
  ): Promise<unknown> {
    const create = (cluster: string): Promise<unknown> => {
      const object = drainConfigMap({ cluster, hosts }, "k8gb");
      const metadata = { ...object.metadata, annotations: { "meridian/drain-name-server": value } };
      return this.clusters.get(cluster)!.client.create(configMapType, { ...object, metadata });
    };
    return this.complete(Promise.all(tags.map(create)));
  }

  /** Deletes a cluster's ZoneDelegation with `doFinalize`. */
  async withdraw(tag: string): Promise<void> {
    const { client } = this.clusters.get(tag)!;
    const [object] = (await this.complete(client.list<ZoneDelegation>(zoneDelegationType))).items;
    const spec = { ...object!.spec!, doFinalize: true };
    await this.complete(client.update<ZoneDelegation>(zoneDelegationType, { ...object!, spec }));
    await this.complete(client.delete(zoneDelegationType, { name: object!.metadata.name! }));
  }

  async condition(tag: string, type = "Programmed"): Promise<string> {
    const { items } = await this.complete(
      this.clusters.get(tag)!.client.list<ZoneDelegation>(zoneDelegationType),
    );
    const found = items[0]!.status!.conditions!.find((each) => each.type === type)!;
    return `${found.status} ${found.reason}: ${found.message}`;
  }

  async events(tag: string): Promise<string> {
    const { items } = await this.complete(this.clusters.get(tag)!.client.list(seriesEventType));
    return items.map(({ type, reason, note }) => `${type} ${reason}: ${note}`).join("\n");
  }
}

for (const hasKey of [true, false])
  test(`a drain removes the NS record and keeps the glue, ${hasKey ? "with" : "without"} the peer key`, async () => {
    const fleet = await Fleet.open(["eu", "us", "za"], rfc2136, hasKey);
    await fleet.drain("eu");
    await fleet.pass(4_000);
    assert.deepEqual(fleet.sets, ["us+za", "us+za"]);
    assert.deepEqual(fleet.parent.recordSetsOf(serverOf("eu"))[0]?.data, [addresses["eu"]]);
    assert.match(await fleet.condition("eu"), /^True NameServerDrained/);
    assert.match(await fleet.condition("us", "PeersReachable"), /^True/);

    fleet.kill("eu");
    await fleet.pass(60_000);
    assert.deepEqual(fleet.sets, ["us+za", "us+za"]);
    assert.deepEqual(
      await fleet.parentDuring(() => fleet.start("eu")),
      ["us+za"],
      "a restart restores nothing",
    );
    assert.deepEqual(fleet.sets, ["us+za", "us+za"]);

    await fleet.undrain("eu");
    await fleet.pass(4_000);
    assert.deepEqual(fleet.sets, ["eu+us+za", "eu+us+za"]);
    assert.match(await fleet.condition("eu"), /^True Programmed/);
    await fleet.drain("us");
  });

test("expiry, a gradual undrain and a drain without the option each restore the record", async () => {
  const fleet = await Fleet.open(["eu", "us"]);
  assert.deepEqual(await fleet.parentDuring(() => fleet.drain("eu", { forMs: 10_000 })), [
    "eu+us",
    "us",
    "eu+us",
  ]);
  for (const end of [() => fleet.undrain("eu", 600_000), () => fleet.drain("eu", { nameServer: false })]) {
    assert.deepEqual(await fleet.parentDuring(() => fleet.drain("eu")), ["eu+us", "us"]);
    assert.deepEqual(await fleet.parentDuring(end), ["us", "eu+us"]);
    assert.deepEqual(fleet.sets, ["eu+us", "eu+us"]);
  }
  assert.match(fleet.output.at(-1)!, /^warning: .* returns to the NS records; .*--name-server/);
});

test("the command and the operator refuse to drain the last name server", async () => {
  const fleet = await Fleet.open(["eu", "us"]);
  await fleet.drain("eu");
  await fleet.pass(30_000);
  assert.deepEqual(fleet.sets, ["us", "us"]);
  await assert.rejects(
    fleet.drain("us"),
    /us was not drained: in cloud.example.com, no other .* \(eu is drained\)/,
  );

  assert.deepEqual(await fleet.parentDuring(() => fleet.apply(["us"])), ["us"], "the two do not swap places");
  assert.deepEqual(fleet.sets, ["us", "us"]);
  assert.match(await fleet.condition("us"), /^False NameServerDrainRefused: .*\(eu is drained\)/);
  assert.match(await fleet.events("us"), /Warning NameServerDrainRefused/);
  assert.deepEqual(await fleet.parentDuring(() => fleet.undrain("eu")), ["us", "eu+us", "eu"]);

  fleet.kill("eu");
  await fleet.pass(20_000);
  assert.deepEqual(fleet.sets, ["eu+us", "eu+us"], "only a dead server was left");
  await assert.rejects(fleet.drain("us"), /\(eu does not answer\)/);
});

test("the command refuses if the parent does not delegate to the other cluster", async () => {
  const fleet = await Fleet.open(["eu", "us"], { ZONE_DELEGATION_RECONCILE_REQUEUE_SECONDS: "10" });
  fleet.parent.replace(
    new Map([[zone, [{ name: zone, type: "NS", ttl: 45, data: [`${serverOf("eu")}.`] }]]]),
  );
  await fleet.pass(15_000);
  await assert.rejects(fleet.drain("eu"), /the parent zone does not delegate to us/);
});

for (const tags of [
  ["eu", "us"],
  ["eu", "us", "za"],
])
  for (const hasKey of [true, false])
    test(`when ${tags.join(", ")} are drained at once, ${hasKey ? "with" : "without"} the key, the lowest geo tag stays`, async () => {
      const fleet = await Fleet.open(tags, rfc2136, hasKey);
      const seen = await fleet.parentDuring(() => fleet.apply(tags));
      assert.ok(!seen.includes(""), seen.join());
      assert.deepEqual(fleet.sets, ["eu", "eu"], seen.join());
      assert.deepEqual(await fleet.parentDuring(() => fleet.pass(60_000)), ["eu"]);
    });

test("if the delegation is empty or dead, the lowest geo tag that can restores its record", async () => {
  const fleet = await Fleet.open(["eu", "us", "za"]);
  await fleet.drain("eu");
  await fleet.drain("us");
  await fleet.pass(10_000);
  assert.deepEqual(await fleet.parentDuring(async () => fleet.kill("za")), ["za", "eu+za"]);
  assert.deepEqual(await fleet.parentDuring(async () => fleet.parent.replace(new Map([[zone, []]]))), [
    "eu+za",
    "",
    "eu",
  ]);
  await fleet.close("eu");
  await fleet.start("eu", { MERIDIAN_RFC2136_SERVERS: "" });
  await fleet.pass(30_000);
  fleet.parent.replace(new Map([[zone, []]]));
  await fleet.pass(45_000);
  assert.equal(fleet.sets[0], "us");
});

test("a cluster that restarts does not list only an unreachable peer", async () => {
  const fleet = await Fleet.open(["eu", "us"]);
  await fleet.drain("eu");
  await fleet.pass(10_000);
  fleet.kill("eu");
  fleet.kill("us");
  const seen = new Set<string>();
  const starting = fleet.start("eu");
  fleet.simulation.onStep(() => {
    const served = fleet.clusters.get("eu")?.authority.zone(zone);
    if (served !== undefined) seen.add(nsSet(served));
  });
  await starting;
  await fleet.pass(20_000);
  assert.ok(!seen.has("us"), [...seen].join());
  assert.deepEqual(fleet.sets, ["eu+us", "eu+us"]);
});

test("the only delegated cluster withdraws after the drained one has restored its record", async () => {
  const fleet = await Fleet.open(["eu", "us"]);
  await fleet.drain("eu");
  await fleet.pass(10_000);
  assert.deepEqual(await fleet.parentDuring(() => fleet.withdraw("us")), ["us", "eu+us", "eu"]);
});

test("a withdrawal waits at most two minutes for a drained cluster that is down", async () => {
  const fleet = await Fleet.open(["eu", "us"]);
  await fleet.drain("eu");
  await fleet.pass(10_000);
  fleet.kill("eu");
  await fleet.withdraw("us");
  await fleet.pass(110_000);
  assert.deepEqual(await fleet.parentDuring(async () => {}), ["us", ""]);
});

test("a parent that never lists a cluster is polled only for a while", async () => {
  const fleet = await Fleet.open(["eu", "us"], {});
  const delegateTo = (...tags: readonly string[]): unknown =>
    fleet.parent.replace(
      new Map([[zone, [{ name: zone, type: "NS", ttl: 45, data: tags.map((tag) => `${serverOf(tag)}.`) }]]]),
    );
  delegateTo("eu");
  await fleet.restart("us");
  await fleet.pass(400_000);
  assert.match(await fleet.condition("us"), /^Unknown NoProvider/);
  delegateTo("eu", "us");
  await fleet.pass(60_000);
  assert.match(await fleet.condition("us"), /^Unknown NoProvider/, "the usual period of 300 s applies");
  await fleet.pass(240_000);
  assert.match(await fleet.condition("us"), /^True/);
});

test("two replicas agree", async () => {
  const fleet = await Fleet.open(["eu", "us"], { ...rfc2136, MERIDIAN_LEADER_ELECTION: "true" });
  fleet.addReplica("eu2", addresses["eu2"]!, "eu");
  await fleet.start("eu2");
  assert.deepEqual(await fleet.parentDuring(() => fleet.drain("eu")), ["eu+us", "us"]);
  assert.deepEqual(await fleet.parentDuring(() => fleet.restart("eu2")), ["us"]);
  assert.deepEqual(fleet.sets, ["us", "us"]);
  assert.deepEqual(await fleet.parentDuring(() => fleet.undrain("eu")), ["us", "eu+us"]);
  assert.deepEqual(fleet.sets, ["eu+us", "eu+us"]);
});

test("with discovery, a peer that restarts or joins during the drain finds the cluster", async () => {
  const fleet = await Fleet.open(["eu", "us"], { ...rfc2136, EXT_GSLB_CLUSTERS_GEO_TAGS: "" });
  await fleet.drain("eu", { through: "us", forMs: 3_600_000 });
  await fleet.pass(5_000);
  await fleet.restart("us");
  await fleet.join("za");
  await fleet.pass(30_000);
  assert.deepEqual(fleet.sets, ["us+za", "us+za"]);
  for (const tag of ["us", "za"]) {
    const { stores } = (await fleet.complete(fleet.session(tag))).fleet;
    const link = stores[0]!.published!.zones[0]!.peers.find(({ geoTag }) => geoTag === "eu");
    assert.equal(link?.reachability, "reachable", tag);
  }
});

test("with external-dns, every cluster's DNSEndpoint leaves the name out, because any may own the NS set", async () => {
  const fleet = await Fleet.open(["eu", "us"], { EXTDNS_ENABLED: "true" });
  const records = async (tag: string): Promise<readonly string[]> => {
    const { items } = await fleet.complete(
      fleet.clusters.get(tag)!.client.list<DnsEndpoint>(dnsEndpointType),
    );
    return items[0]!.spec!.endpoints!.map(({ recordType, targets }) =>
      recordType === "NS" ? tagsOf(targets!) : targets!.join(),
    );
  };
  await fleet.drain("eu");
  await fleet.pass(4_000);
  assert.deepEqual(
    [await records("eu"), await records("us")],
    [
      ["us", "10.0.0.1"],
      ["us", "10.0.0.2"],
    ],
  );
  assert.match(await fleet.condition("eu"), /^False NameServerDraining: .*waiting for external-dns/);
  await fleet.undrain("eu");
  await fleet.pass(4_000);
  assert.deepEqual(
    [await records("eu"), await records("us")],
    [
      ["eu+us", "10.0.0.1"],
      ["eu+us", "10.0.0.2"],
    ],
  );

  await fleet.drain("eu");
  await fleet.pass(4_000);
  fleet.parent.replace(
    new Map([[zone, [{ name: zone, type: "NS", ttl: 45, data: [`${serverOf("us")}.`] }]]]),
  );
  await fleet.withdraw("us");
  await fleet.pass(4_000);
  assert.deepEqual(await records("us"), ["eu+us", "10.0.0.2"], "the last server adds the drained one first");
});

test("without a provider, only the zone's own NS set changes, and the record to remove is named", async () => {
  const fleet = await Fleet.open(["eu", "us"], {});
  await fleet.drain("eu");
  assert.match(
    fleet.output.join("\n"),
    /warning: eu has no DNS provider, .*"cloud.example.com NS gslb-ns-eu-/,
  );
  await fleet.pass(4_000);
  assert.deepEqual(fleet.sets, ["eu+us", "us"]);
  assert.match(await fleet.condition("eu"), /^False NameServerDraining: .*no DNS provider/);
});

test("an invalid annotation leaves the name server alone, with a warning", async () => {
  const fleet = await Fleet.open(["eu", "us", "za"]);
  await fleet.apply(["eu"], { value: "yes" });
  await fleet.apply(["us"], { hosts: [`app.${zone}`] });
  await fleet.pass(10_000);
  assert.deepEqual(fleet.sets, ["eu+us+za", "eu+us+za"]);
  assert.match(
    await fleet.events("eu"),
    /DrainIncomplete: .*meridian\/drain-name-server is "yes"; set it to/,
  );
  assert.match(await fleet.events("us"), /DrainIncomplete: .*meridian\/drain-name-server .*data.hosts/);
});

test("--wait counts the TTL of the NS records", async () => {
  const fleet = await Fleet.open(["eu", "us"]);
  const { clock } = fleet.nodes.get("eu")!.runtime;
  const session = await fleet.complete(fleet.session("eu", "us"));
  const written = await fleet.complete(drain({ cluster: "eu", nameServer: true }, session));
  const { print: progress, printError } = session.terminal;
  const read = async () => (await fleet.session("eu", "us")).fleet;
  const { signal } = new AbortController();
  const change = { action: "drain", cluster: "eu", nameServer: true, written } as const;
  assert.ok(await fleet.complete(waitForMove(change, { clock, read, progress, printError, signal })));
  assert.ok(
    fleet.output.includes("The move is complete. Waiting 45 s for cached answers to expire."),
    fleet.output.join("\n"),
  );
  assert.deepEqual(fleet.sets, ["us", "us"]);
});
