import assert from "node:assert/strict";
import { test } from "node:test";
import { Authority, type NotifyOptions, type RecordSet, type ZoneDelta } from "@meridian/dns";
import { configMapType } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { TaskScope } from "../tasks/task-scope.ts";
import { FakeObjects } from "../testdata/fake-objects.ts";
import { LocalView } from "./local-view.ts";
import { serialsName, SerialStore } from "./serial-store.ts";
import { ZoneCompactions } from "./zone-compactions.ts";

const peers = [[{ address: "10.0.0.2", port: 53 }], [{ address: "10.0.0.3", port: 53 }], []];
const origin = "_localtargets.cloud.example.com";
const host = `app.${origin}`;
const bootSeconds = 1_767_225_600;

interface Fixture {
  readonly simulation: Simulation;
  readonly server: FakeObjects;
  readonly authority: Authority;
  readonly view: LocalView;
  readonly store: SerialStore;
  readonly notified: number[];
  /** Publishes the host with these addresses, or removes it if there are none. */
  readonly publish: (...addresses: readonly string[]) => Promise<void>;
  readonly settle: (ms?: number) => Promise<void>;
}

/** Creates one replica. Replicas can share an API server and a simulation. */
function open(
  server = new FakeObjects(),
  simulation = new Simulation({ seed: 1 }),
  address = "10.0.0.1",
): Fixture {
  const { runtime } = simulation.node({ name: address, addresses: [address] });
  const authority = new Authority({ random: runtime.random });
  const notified: number[] = [];
  const notify = async ({ soa }: NotifyOptions): Promise<readonly []> => {
    notified.push(soa!.serial);
    return [];
  };
  const store = new SerialStore(runtime.clock, server.client, "k8gb");
  const view = new LocalView(runtime, {
    zone: "cloud.example.com",
    mname: "gslb-ns-eu-cloud.example.com",
    negativeTtlSeconds: 30,
    nameServerTtlSeconds: 30,
    authority,
    dnsClient: { notify },
    store,
    tasks: new TaskScope(silentLogger),
    compactions: new ZoneCompactions(runtime.clock, new TaskScope(silentLogger)),
    peers: () => peers.map((servers) => ({ servers, key: undefined })),
  });
  const settle = (ms = 1_000): Promise<void> => simulation.run({ untilMs: simulation.nowMs + ms });
  const publish = async (...addresses: readonly string[]): Promise<void> => {
    view.set(host, addresses.length === 0 ? [] : [{ name: host, type: "A", ttl: 5, data: addresses }]);
    view.touch();
    await settle();
  };
  return { simulation, server, authority, view, store, notified, publish, settle };
}

const contentOf = ({ authority }: Fixture): readonly string[] =>
  authority
    .zone(origin)
    ?.recordSetsOf(host)
    .flatMap(({ data }: RecordSet) => data) ?? [];

test("the first serial is the current time, is stored before it is served, and is sent once to each peer", async () => {
  const fixture = open();
  await fixture.settle();
  assert.equal(fixture.view.serial, undefined);
  fixture.view.touch();
  await fixture.settle();
  assert.equal(fixture.view.serial, bootSeconds + 1);
  assert.deepEqual(fixture.notified, [bootSeconds + 1, bootSeconds + 1]);
  assert.equal(fixture.authority.zone(origin)?.serial, bootSeconds + 1);
  assert.equal(fixture.authority.zone(origin)?.soa.mname, "gslb-ns-eu-cloud.example.com");
  assert.equal(fixture.server.writes, 1);
});

test("the serial changes only when the content does", async () => {
  const fixture = open();
  await fixture.publish("192.0.2.1");
  const first = fixture.view.serial!;
  await fixture.publish("192.0.2.1");
  assert.deepEqual([fixture.view.serial, fixture.notified.length, fixture.server.writes], [first, 2, 1]);
  await fixture.publish("192.0.2.2");
  assert.ok(fixture.view.serial! > first);
  assert.deepEqual(
    [fixture.notified.slice(2), contentOf(fixture)],
    [Array(2).fill(fixture.view.serial), ["192.0.2.2"]],
  );
});

test("a burst of changes produces one zone delta", async () => {
  const fixture = open();
  await fixture.publish("192.0.2.1");
  const steps: ZoneDelta[] = [];
  using _observed = fixture.authority.zone(origin)!.observe((delta) => steps.push(delta));
  for (const label of ["a", "b", "c"])
    fixture.view.set(`${label}.${origin}`, [
      { name: `${label}.${origin}`, type: "A", ttl: 5, data: ["192.0.2.9"] },
    ]);
  await fixture.publish();
  assert.equal(steps.length, 1);
  assert.deepEqual([steps[0]!.removed.length, steps[0]!.added.length], [2, 4], "each with its SOA");
});

test("a restart with the same content keeps the serial and notifies peers, and new content increases it", async () => {
  const before = open();
  await before.publish("192.0.2.1");
  const serial = before.view.serial!;

  const same = open(before.server);
  await same.publish("192.0.2.1");
  assert.deepEqual([same.view.serial, same.notified, same.server.writes], [serial, [serial, serial], 1]);

  const other = open(before.server);
  await other.publish("192.0.2.9");
  assert.ok(other.view.serial! > serial);
});

test("while the serial cannot be stored, the old view keeps its serial and is not served", async () => {
  const fixture = open();
  await fixture.publish("192.0.2.1");
  const serial = fixture.view.serial!;
  fixture.notified.length = 0;
  fixture.server.failure = new Error("away");
  await fixture.publish("192.0.2.2");
  assert.deepEqual([fixture.view.serial, contentOf(fixture), fixture.notified], [serial, ["192.0.2.1"], []]);
  assert.equal(fixture.authority.zone(origin)?.ready, false, "peers fall back to per-host queries");
  await fixture.settle(60_000);
  fixture.server.failure = undefined;
  await fixture.settle(30_000);
  assert.equal(fixture.authority.zone(origin)?.ready, true);
  assert.deepEqual(
    [contentOf(fixture), fixture.notified],
    [["192.0.2.2"], Array(2).fill(fixture.view.serial)],
  );
  assert.ok(fixture.view.serial! > serial);
});

test("peers are notified of changes while the first serial cannot be stored", async () => {
  const fixture = open();
  fixture.server.failure = new Error("exceeded quota");
  await fixture.publish("192.0.2.1");
  await fixture.publish("192.0.2.2");
  const placeholders = [...fixture.notified];
  assert.equal(placeholders.length, 2);
  fixture.server.failure = undefined;
  await fixture.settle(30_000);
  // Receivers take a serial of up to 20 bits for the ID of one of their own replicas.
  assert.ok(placeholders.every((serial) => serial >= 2 ** 20 && serial < fixture.view.serial! - 86_400));
});

test("one replica assigns the serial for new content, and the other adopts it without a write", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const one = open(server, simulation, "10.0.0.1");
  const two = open(server, simulation, "10.0.0.2");
  for (const addresses of [["192.0.2.1"], ["192.0.2.2"], [], ["192.0.2.1"]]) {
    const before = server.writes;
    one.view.set(host, addresses.length === 0 ? [] : [{ name: host, type: "A", ttl: 5, data: addresses }]);
    two.view.set(host, addresses.length === 0 ? [] : [{ name: host, type: "A", ttl: 5, data: addresses }]);
    one.view.touch();
    two.view.touch();
    await one.settle(5_000);
    assert.equal(one.view.serial, two.view.serial);
    assert.deepEqual([contentOf(one), contentOf(two), server.writes - before], [addresses, addresses, 1]);
  }
});

test("a lagging replica keeps its old serial and does not overwrite the newer one", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const one = open(server, simulation, "10.0.0.1");
  const two = open(server, simulation, "10.0.0.2");
  await one.publish("192.0.2.1");
  await two.publish("192.0.2.1");
  const old = two.view.serial!;
  await one.publish("192.0.2.2");
  const { writes } = server;
  await two.publish("192.0.2.1");
  assert.deepEqual([two.view.serial, contentOf(two), server.writes], [old, ["192.0.2.1"], writes]);
  await two.publish("192.0.2.2");
  assert.deepEqual(
    [two.view.serial, contentOf(two), server.writes],
    [one.view.serial, ["192.0.2.2"], writes],
  );
});

test("a slow replica that catches up during its write does not publish its outdated content", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const one = open(server, simulation, "10.0.0.1");
  const two = open(server, simulation, "10.0.0.2");
  for (const replica of [one, two]) await replica.publish("192.0.2.1");
  await one.publish("192.0.2.3");
  const { writes } = server;
  const { get } = server.client;
  let respond = (): void => {};
  const response = new Promise<void>((resolve) => (respond = resolve));
  server.client.get = (type, ref) => response.then(() => get(type, ref));
  await two.publish("192.0.2.2");
  await two.publish("192.0.2.3");
  respond();
  await two.settle();
  assert.deepEqual(
    [two.view.serial, contentOf(two), server.writes],
    [one.view.serial, ["192.0.2.3"], writes],
  );
});

for (const address of ["192.0.2.1", "192.0.2.3"])
  test(`a change to ${address} during the write of a serial gets its own stored serial`, async () => {
    const fixture = open();
    const { server, view, store } = fixture;
    await fixture.publish("192.0.2.1");
    const { update } = server.client;
    server.client.update = (type, object) => {
      server.client.update = update;
      view.set(host, [{ name: host, type: "A", ttl: 5, data: [address] }]);
      view.touch();
      return update(type, object);
    };
    await fixture.publish("192.0.2.2");
    assert.deepEqual(
      [view.serial, contentOf(fixture), server.writes],
      [store.newest("cloud.example.com"), [address], 3],
    );
  });

test("a replica adopts the later serial under which a lagging one has stored the same content", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const one = open(server, simulation, "10.0.0.1");
  const two = open(server, simulation, "10.0.0.2");
  await one.publish("192.0.2.2");
  await two.publish("192.0.2.1");
  await two.publish("192.0.2.2");
  assert.ok(one.view.serial! < two.view.serial!);
  one.store.observe([await server.client.get(configMapType, { namespace: "k8gb", name: serialsName })]);
  await one.settle();
  assert.deepEqual([one.view.serial, contentOf(one)], [two.view.serial, ["192.0.2.2"]]);
});

test("the old view is withdrawn while the API server does not respond, and peers are notified", async () => {
  const fixture = open();
  await fixture.publish("192.0.2.1");
  fixture.notified.length = 0;
  fixture.store.claim = () => new Promise(() => {});
  await fixture.publish("192.0.2.2");
  assert.equal(fixture.authority.zone(origin)?.ready, true);
  await fixture.settle();
  assert.deepEqual([fixture.authority.zone(origin)?.ready, fixture.notified.length], [false, 2]);
  fixture.view.withhold(true);
  fixture.view.withhold(false);
  assert.equal(fixture.authority.zone(origin)?.ready, false);
});

test("another order of the addresses does not use up the serial of the next change", async () => {
  const fixture = open();
  await fixture.publish("192.0.2.1", "192.0.2.2");
  const serial = fixture.view.serial!;
  await fixture.publish("192.0.2.2", "192.0.2.1");
  assert.equal(fixture.view.serial, serial);
  await fixture.publish("192.0.2.3");
  assert.deepEqual([fixture.view.serial > serial, contentOf(fixture)], [true, ["192.0.2.3"]]);
});

test("a replacement operator continues with the stored serial", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const first = open(server, simulation, "10.0.0.1");
  await first.publish("192.0.2.1");
  const serial = first.view.serial!;
  first.view.close();
  const second = open(server, simulation, "10.0.0.2");
  await second.publish("192.0.2.1");
  assert.equal(second.view.serial, serial);
  await second.publish("192.0.2.2");
  assert.ok(second.view.serial > serial);
});

test("the serial does not decrease when the store is lost or restored from a backup", async () => {
  const simulation = new Simulation({ seed: 1 });
  const server = new FakeObjects();
  const fixture = open(server, simulation, "10.0.0.1");
  await fixture.publish("192.0.2.1");
  const backup = new Map(server.objects);
  for (const address of ["192.0.2.2", "192.0.2.3"]) await fixture.publish(address);
  const serial = fixture.view.serial!;
  for (const objects of [backup, new Map()]) {
    server.objects.clear();
    for (const [key, object] of objects) server.objects.set(key, object as never);
    await fixture.publish("192.0.2.1");
    assert.ok(fixture.view.serial! > serial, "the content of the backup's serial gets another one");
    assert.deepEqual(contentOf(fixture), ["192.0.2.1"]);
    await fixture.publish("192.0.2.3");
  }
  // A new process sees only the backup, but the current time exceeds every serial assigned since.
  server.objects.clear();
  for (const [key, object] of backup) server.objects.set(key, object);
  const restarted = open(server, simulation, "10.0.0.2");
  await restarted.publish("192.0.2.9");
  assert.ok(restarted.view.serial! > serial);
});

test("a withheld view is not served until it is released, even if it changes", async () => {
  const fixture = open();
  await fixture.publish("192.0.2.1");
  fixture.view.withhold(true);
  assert.equal(fixture.authority.zone(origin)?.ready, false);
  await fixture.publish("192.0.2.2");
  assert.equal(fixture.authority.zone(origin)?.ready, false);
  fixture.view.withhold(false);
  assert.deepEqual([fixture.authority.zone(origin)?.ready, contentOf(fixture)], [true, ["192.0.2.2"]]);
});

test("a closed view is no longer served", async () => {
  const fixture = open();
  fixture.view.touch();
  await fixture.settle();
  fixture.view.close();
  assert.equal(fixture.authority.zone(origin), undefined);
});

test("an invalid record set does not keep other changes out of the view", async () => {
  const fixture = open();
  fixture.view.set(`bad.${origin}`, [{ name: `bad.${origin}`, type: "A", ttl: 5, data: ["nonsense"] }]);
  await fixture.publish("192.0.2.1");
  assert.deepEqual(contentOf(fixture), ["192.0.2.1"]);
});

test("two replicas both keep publishing while the content changes faster than serials are stored", async () => {
  const simulation = new Simulation({ seed: 1 });
  const { clock } = simulation.node({ name: "api", addresses: ["10.0.0.9"] }).runtime;
  const server = new FakeObjects();
  const { get, update } = server.client;
  const delayed = async <T>(request: () => Promise<T>) => {
    await clock.sleep(10);
    try {
      return await request();
    } finally {
      await clock.sleep(10);
    }
  };
  server.client.get = (type, ref) => delayed(() => get(type, ref));
  server.client.update = (type, object) => delayed(() => update(type, object));
  const replicas = [open(server, simulation, "10.0.0.1"), open(server, simulation, "10.0.0.2")];
  for (const replica of replicas) await replica.publish("192.0.2.0");
  for (let change = 1; change < 250; change++)
    for (const replica of replicas) {
      replica.view.set(host, [{ name: host, type: "A", ttl: 5, data: [`192.0.2.${change}`] }]);
      replica.view.touch();
      await replica.settle(3);
      assert.equal(replica.authority.zone(origin)!.ready, true);
      const lag = change - Number(contentOf(replica)[0]!.split(".")[3]);
      assert.ok(lag <= 50, `${lag} changes behind`);
    }
});

/** Three replicas that watch the serials. Requests and watch events take 10 ms each way, plus the jitter. */
async function openWatching(seed: number, jitterMs: number) {
  const simulation = new Simulation({ seed });
  const { clock, random } = simulation.node({ name: "api", addresses: ["10.0.0.9"] }).runtime;
  const server = new FakeObjects();
  const replicas = [1, 2, 3].map((index) => open(server, simulation, `10.0.0.${index}`));
  for (const replica of replicas) await replica.publish("192.0.2.0");
  const { get, update } = server.client;
  const travel = () => clock.sleep(10 + jitterMs * random.float());
  const delayed = async <T>(request: () => Promise<T>) => {
    try {
      return await travel().then(request);
    } finally {
      await travel();
    }
  };
  server.client.get = (type, ref) => delayed(() => get(type, ref));
  server.client.update = (type, object) =>
    delayed(async () => {
      const written = await update(type, object);
      for (const [index, { store }] of replicas.entries())
        clock.after(10 + index * jitterMs, () => store.observe([written]));
      return written;
    });
  const change = (octet: number) => {
    for (const [index, { view }] of replicas.entries())
      clock.after((2 - index) * jitterMs, () => {
        view.set(host, [{ name: host, type: "A", ttl: 5, data: [`192.0.2.${octet}`] }]);
        view.touch();
      });
  };
  return { replicas, random, change, settle: replicas[0]!.settle };
}

test("during a burst, all replicas serve the same serials, within two writes and a pause", async () => {
  const { replicas, change, settle } = await openWatching(1, 0);
  for (let octet = 1; octet < 250; octet++) {
    change(octet);
    await settle(5);
    for (const replica of replicas) {
      const lagMs = 5 * (octet - Number(contentOf(replica)[0]!.split(".")[3]));
      assert.ok(lagMs <= 20 + 40 + 20, `${lagMs} ms behind`);
      assert.equal(replica.authority.zone(origin)!.ready, true);
    }
  }
  await settle();
  for (const { notified } of replicas) assert.deepEqual(notified, replicas[0]!.notified);
});

test("with flapping content and lagging replicas, equal serials mean equal content, and all end at the newest serial", async () => {
  for (let seed = 1; seed <= 30; seed++) {
    const { replicas, random, change, settle } = await openWatching(seed, seed);
    const contents = new Map<number, string>();
    for (let burst = 0; burst < 5; burst++) {
      let octet = 0;
      for (let count = 0; count < 12; count++) {
        const before = replicas.map(({ view }) => view.serial!);
        change((octet = random.uint32() % 3));
        await settle(40 * random.float());
        for (const [index, replica] of replicas.entries()) {
          const [serial, content] = [replica.view.serial!, contentOf(replica).join()];
          assert.ok(serial >= before[index]!, `seed ${seed}`);
          assert.equal(content, contents.get(serial) ?? content, `seed ${seed}`);
          contents.set(serial, content);
        }
      }
      await settle(3_000);
      for (const replica of replicas)
        assert.deepEqual(
          [contentOf(replica), replica.view.serial, replica.authority.zone(origin)!.ready],
          [[`192.0.2.${octet}`], replica.store.newest("cloud.example.com"), true],
          `seed ${seed}`,
        );
    }
  }
});

test("a replica writes on top of another's watched serial, without a conflict or a read", async () => {
  const one = open();
  const { server, simulation } = one;
  const two = open(server, simulation, "10.0.0.2");
  for (const replica of [one, two]) await replica.publish("192.0.2.1");
  await one.publish("192.0.2.2");
  two.store.observe([await server.client.get(configMapType, { namespace: "k8gb", name: serialsName })]);
  server.client.get = () => Promise.reject(new Error("unexpected read"));
  await two.publish("192.0.2.3");
  assert.deepEqual([two.view.serial! > one.view.serial!, contentOf(two)], [true, ["192.0.2.3"]]);
});
