import assert from "node:assert/strict";
import { configMapType, type ConfigMap } from "@meridian/kube";
import type { ConformanceGroup } from "./conformance-group.ts";
import { configMap } from "./objects.ts";
import { followThroughProxy } from "./proxied-informer.ts";
import { writeSome } from "./write-some.ts";

/** Informers, checked against the server during network and server faults. */
export const informers: ConformanceGroup = {
  subject: "informers",
  cases: {
    "the cache is complete when the informer has synced, and follows later changes": async (world) => {
      const { client, namespace } = world;
      for (const name of ["a", "b", "c"]) await client.create(configMapType, configMap({ namespace, name }));
      const copy = world.follow();
      await copy.informer.synced;
      // A server may answer the first list with slightly stale data.
      await copy.checkAtItsVersion();
      await writeSome(client, namespace, 0);
      await copy.catchUp();
    },

    "a large collection is cached completely, whether paged or streamed": async (world) => {
      const { client, namespace } = world;
      const count = 600;
      const value = "x".repeat(1_000);
      for (let index = 0; index < count; index += 20) {
        const names = Array.from({ length: 20 }, (_, offset) => `item-${index + offset}`);
        await Promise.all(
          names.map((name) => client.create(configMapType, configMap({ namespace, name }, { value }))),
        );
      }
      const copies = [world.follow({ pageSize: 50 }), world.follow({ watchList: true }), world.follow()];
      for (const copy of copies) {
        await copy.informer.synced;
        await copy.checkAtItsVersion();
        await copy.catchUp();
        assert.equal(copy.informer.lister.list().length, count);
      }
    },

    "a lagging cache always matches the server's state at its resource version": async (world) => {
      const { client, namespace } = world;
      const copy = world.follow();
      await copy.informer.synced;
      for (let round = 0; round < 5; round++) {
        const writing = writeSome(client, namespace, round);
        for (let look = 0; look < 4; look++) await copy.checkAtItsVersion();
        await writing;
      }
      await copy.catchUp();
    },

    "an informer on an empty collection syncs": async (world) => {
      const copy = world.follow();
      await copy.informer.synced;
      assert.deepEqual(copy.informer.lister.list(), []);
      assert.match(copy.informer.version, /^[1-9]\d*$/);
    },

    "a streaming list fills the cache like a regular list": async (world) => {
      const { client, namespace } = world;
      for (const name of ["a", "b", "c"]) await client.create(configMapType, configMap({ namespace, name }));
      const copy = world.follow({ watchList: true });
      await copy.informer.synced;
      await copy.checkAtItsVersion();
      await writeSome(client, namespace, 0);
      await copy.catchUp();
    },

    "cut and reset connections lose no event and cause no relist": async (world) => {
      const { proxy, copy } = await followThroughProxy(world);
      for (let round = 0; round < 8; round++) {
        const writing = writeSome(world.client, world.namespace, round);
        if (round % 2 === 0) proxy.cut();
        else proxy.reset();
        await writing;
        if (round % 4 === 3) await copy.catchUp();
      }
      await copy.catchUp();
      assert.ok(proxy.accepted > 1);
    },

    "an informer catches up after the server was unreachable": async (world) => {
      const { proxy, copy } = await followThroughProxy(world);
      proxy.refuse();
      await writeSome(world.client, world.namespace, 0);
      await world.eventually("the informer is disconnected", () => assert.ok(!copy.informer.connected));
      proxy.restore();
      await copy.catchUp();
    },

    "a disconnected informer whose version has expired relists and reports the differences": async (
      world,
    ) => {
      const { client, namespace, server } = world;
      await client.create(configMapType, configMap({ namespace, name: "stays" }));
      await client.create(configMapType, configMap({ namespace, name: "goes" }));
      await client.create(configMapType, configMap({ namespace, name: "changes" }));
      const { proxy, copy } = await followThroughProxy(world);
      const told: string[] = [];
      copy.informer.addHandler({
        onAdd: ({ metadata }) => void told.push(`add ${metadata.name}`),
        onUpdate: (_, { metadata }) => void told.push(`update ${metadata.name}`),
        onDelete: ({ metadata }) => void told.push(`delete ${metadata.name}`),
      });
      await world.eventually("the present state is told", () => assert.equal(told.length, 3));
      told.length = 0;
      proxy.refuse();
      await client.delete(configMapType, { namespace, name: "goes" });
      await client.patch(
        configMapType,
        { namespace, name: "changes" },
        { type: "merge", body: { data: { a: "1" } } },
      );
      await client.create(configMapType, configMap({ namespace, name: "comes" }));
      await server.forgetHistory();
      proxy.restore();
      await copy.catchUp();
      await world.eventually("the difference is told", () => assert.equal(told.length, 3));
      assert.deepEqual(told.toSorted(), ["add comes", "delete goes", "update changes"]);
    },

    "an object replaced while the watch was down is reported as a deletion and an addition": async (
      world,
    ) => {
      const { client, namespace } = world;
      const ref = { namespace, name: "one" };
      const first = await client.create(configMapType, configMap(ref));
      const { proxy, copy } = await followThroughProxy(world);
      const told: string[] = [];
      copy.informer.addHandler({
        onAdd: ({ metadata }) => void told.push(`add ${metadata.uid}`),
        onDelete: ({ metadata }) => void told.push(`delete ${metadata.uid}`),
      });
      proxy.refuse();
      await client.delete(configMapType, ref);
      const second = await client.create(configMapType, configMap(ref));
      proxy.restore();
      await copy.catchUp();
      const uids = [first.metadata.uid, second.metadata.uid];
      await world.eventually("all is told", () =>
        assert.deepEqual(told, [`add ${uids[0]}`, `delete ${uids[0]}`, `add ${uids[1]}`]),
      );
    },

    "an informer resumes after a graceful server restart": async (world) => {
      const copy = world.follow();
      await copy.informer.synced;
      await writeSome(world.client, world.namespace, 0);
      await world.server.restart("in order");
      await writeSome(world.client, world.namespace, 1);
      await copy.catchUp();
    },

    "an informer resumes after the server is killed during writes": async (world) => {
      const copy = world.follow();
      await copy.informer.synced;
      const writer = await world.newClient({ deadlineMs: 5_000 });
      await writeSome(writer, world.namespace, 0);
      // In-flight writes may or may not have been applied. The cache must match the restarted server.
      const cutShort = writeSome(writer, world.namespace, 1).catch(() => {});
      await world.server.restart("killed");
      await cutShort;
      await copy.catchUp();
      await writeSome(world.client, world.namespace, 2);
      await copy.catchUp();
    },

    "every cache converges after any mix of network faults, compaction and restarts": async (world) => {
      const { server, client, namespace } = world;
      const proxy = await server.proxy();
      const through = await world.newClient({ url: proxy.url, deadlineMs: 10_000 });
      const copies = [
        world.follow({ client: through, pageSize: 2 }),
        world.follow({ client: through, watchList: true }),
        world.follow({ client: through, fieldSelector: "metadata.name!=item-0" }),
      ];
      // The outcome of a write through the proxy is unknown.
      const write = (round: number): Promise<void> => writeSome(through, namespace, round).catch(() => {});
      const acts: readonly (() => Promise<void> | void)[] = [
        () => proxy.cut(),
        () => proxy.reset(),
        () => server.forgetHistory(),
        async () => {
          proxy.refuse();
          await world.runtime.clock.sleep(300);
          proxy.restore();
        },
        () => server.restart("killed"),
      ];
      for (let round = 0; round < 15; round++) {
        const writing = write(round);
        await world.runtime.clock.sleep(world.runtime.random.float() * 60);
        await acts[round % acts.length]!();
        await writing;
        await writeSome(client, namespace, round).catch(() => {});
      }
      await writeSome(client, namespace, 99);
      for (const copy of copies) await copy.catchUp();
    },

    "a watch that times out is reopened without a relist": async (world) => {
      const { client, namespace } = world;
      const requests = { list: 0, watch: 0 };
      const copy = world.follow({
        client: {
          listRaw: (type, options, onItem) => {
            requests.list++;
            return client.listRaw(type, options, onItem);
          },
          watchRaw: (type, options) => {
            requests.watch++;
            return client.watchRaw(type, { ...options, timeoutSeconds: 2 });
          },
        },
      });
      await copy.informer.synced;
      await world.eventually("three watches", () => assert.ok(requests.watch >= 3));
      await writeSome(client, namespace, 0);
      await copy.catchUp();
      assert.equal(requests.list, 1);
    },

    "namespaced informers cache only their own namespace": async (world) => {
      const { client, namespace } = world;
      const namespaces = [namespace, `${namespace}-b`, `${namespace}-c`];
      for (const name of namespaces.slice(1)) await world.makeNamespace(name);
      const copies = namespaces.map((name) => world.follow({ namespace: name }));
      await Promise.all(copies.map((copy) => copy.informer.synced));
      for (const [round, name] of namespaces.entries()) await writeSome(client, name, round);
      for (const copy of copies) await copy.catchUp();
      for (const [index, copy] of copies.entries()) {
        const homes = new Set(copy.informer.lister.list().map(({ metadata }) => metadata.namespace));
        assert.deepEqual([...homes], [namespaces[index]]);
      }
    },

    "a cluster-wide informer caches all namespaces": async (world) => {
      const { client, namespace } = world;
      const other = `${namespace}-b`;
      await world.makeNamespace(other);
      const labelSelector = `case=${namespace}`;
      const informer = world.inform<ConfigMap>({ type: configMapType, labelSelector });
      await informer.synced;
      for (const home of [namespace, other]) {
        const labels = { case: namespace };
        await client.create(configMapType, configMap({ namespace: home, name: "one", labels }));
      }
      await world.eventually("both are there", () => {
        const homes = informer.lister.list().map(({ metadata }) => metadata.namespace);
        assert.deepEqual(homes.sort(), [namespace, other]);
      });
    },
  },
};
