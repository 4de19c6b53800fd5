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
    "the cache is complete when the informer has synced, and follows later changes": async (fixture) => {
      const { client, namespace } = fixture;
      for (const name of ["a", "b", "c"]) await client.create(configMapType, configMap({ namespace, name }));
      const cache = fixture.follow();
      await cache.informer.synced;
      // A server may answer the first list with slightly stale data.
      await cache.checkAtItsVersion();
      await writeSome(client, namespace, 0);
      await cache.catchUp();
    },

    "a large collection is cached completely, whether paged or streamed": async (fixture) => {
      const { client, namespace } = fixture;
      const count = 600;
      const value = "x".repeat(1_000);
      for (let index = 0; index < count; index += 20) {
        const names = Array.from({ length: 20 }, (_, offset) => `item-${index + offset}`);
        await Promise.all(
          names.map((name) => client.create(configMapType, configMap({ namespace, name }, { value }))),
        );
      }
      const copies = [
        fixture.follow({ pageSize: 50 }),
        fixture.follow({ watchList: true }),
        fixture.follow(),
      ];
      for (const cache of copies) {
        await cache.informer.synced;
        await cache.checkAtItsVersion();
        await cache.catchUp();
        assert.equal(cache.informer.lister.list().length, count);
      }
    },

    "a lagging cache always matches the server's state at its resource version": async (fixture) => {
      const { client, namespace } = fixture;
      const cache = fixture.follow();
      await cache.informer.synced;
      for (let round = 0; round < 5; round++) {
        const writing = writeSome(client, namespace, round);
        for (let look = 0; look < 4; look++) await cache.checkAtItsVersion();
        await writing;
      }
      await cache.catchUp();
    },

    "an informer on an empty collection syncs": async (fixture) => {
      const cache = fixture.follow();
      await cache.informer.synced;
      assert.deepEqual(cache.informer.lister.list(), []);
      assert.match(cache.informer.version, /^[1-9]\d*$/);
    },

    "a streaming list fills the cache like a regular list": async (fixture) => {
      const { client, namespace } = fixture;
      for (const name of ["a", "b", "c"]) await client.create(configMapType, configMap({ namespace, name }));
      const cache = fixture.follow({ watchList: true });
      await cache.informer.synced;
      await cache.checkAtItsVersion();
      await writeSome(client, namespace, 0);
      await cache.catchUp();
    },

    "cut and reset connections lose no event and cause no relist": async (fixture) => {
      const { proxy, cache } = await followThroughProxy(fixture);
      for (let round = 0; round < 8; round++) {
        const writing = writeSome(fixture.client, fixture.namespace, round);
        if (round % 2 === 0) proxy.cut();
        else proxy.reset();
        await writing;
        if (round % 4 === 3) await cache.catchUp();
      }
      await cache.catchUp();
      assert.ok(proxy.accepted > 1);
    },

    "an informer catches up after the server was unreachable": async (fixture) => {
      const { proxy, cache } = await followThroughProxy(fixture);
      proxy.refuse();
      await writeSome(fixture.client, fixture.namespace, 0);
      await fixture.eventually("the informer is disconnected", () => assert.ok(!cache.informer.connected));
      proxy.restore();
      await cache.catchUp();
    },

    "a disconnected informer whose version has expired relists and reports the differences": async (
      fixture,
    ) => {
      const { client, namespace, server } = fixture;
      await client.create(configMapType, configMap({ namespace, name: "stays" }));
      await client.create(configMapType, configMap({ namespace, name: "goes" }));
      await client.create(configMapType, configMap({ namespace, name: "changes" }));
      const { proxy, cache } = await followThroughProxy(fixture);
      const notifications: string[] = [];
      cache.informer.addHandler({
        onAdd: ({ metadata }) => void notifications.push(`add ${metadata.name}`),
        onUpdate: (_, { metadata }) => void notifications.push(`update ${metadata.name}`),
        onDelete: ({ metadata }) => void notifications.push(`delete ${metadata.name}`),
      });
      await fixture.eventually("the initial state is reported", () => assert.equal(notifications.length, 3));
      notifications.length = 0;
      proxy.refuse();
      await client.delete(configMapType, { namespace, name: "goes" });
      await client.patch(
        configMapType,
        { namespace, name: "changes" },
        { type: "merge", body: { data: { a: "1" } } },
      );
      await client.create(configMapType, configMap({ namespace, name: "comes" }));
      await server.compactHistory();
      proxy.restore();
      await cache.catchUp();
      await fixture.eventually("the difference is reported", () => assert.equal(notifications.length, 3));
      assert.deepEqual(notifications.toSorted(), ["add comes", "delete goes", "update changes"]);
    },

    "an object replaced while the watch was down is reported as a deletion and an addition": async (
      fixture,
    ) => {
      const { client, namespace } = fixture;
      const ref = { namespace, name: "one" };
      const first = await client.create(configMapType, configMap(ref));
      const { proxy, cache } = await followThroughProxy(fixture);
      const notifications: string[] = [];
      cache.informer.addHandler({
        onAdd: ({ metadata }) => void notifications.push(`add ${metadata.uid}`),
        onDelete: ({ metadata }) => void notifications.push(`delete ${metadata.uid}`),
      });
      proxy.refuse();
      await client.delete(configMapType, ref);
      const second = await client.create(configMapType, configMap(ref));
      proxy.restore();
      await cache.catchUp();
      const uids = [first.metadata.uid, second.metadata.uid];
      await fixture.eventually("every change is reported", () =>
        assert.deepEqual(notifications, [`add ${uids[0]}`, `delete ${uids[0]}`, `add ${uids[1]}`]),
      );
    },

    "an informer resumes after a graceful server restart": async (fixture) => {
      const cache = fixture.follow();
      await cache.informer.synced;
      await writeSome(fixture.client, fixture.namespace, 0);
      await fixture.server.restart("in order");
      await writeSome(fixture.client, fixture.namespace, 1);
      await cache.catchUp();
    },

    "an informer resumes after the server is killed during writes": async (fixture) => {
      const cache = fixture.follow();
      await cache.informer.synced;
      const writer = await fixture.newClient({ deadlineMs: 5_000 });
      await writeSome(writer, fixture.namespace, 0);
      // In-flight writes may or may not have been applied. The cache must match the restarted server.
      const cutShort = writeSome(writer, fixture.namespace, 1).catch(() => {});
      await fixture.server.restart("killed");
      await cutShort;
      await cache.catchUp();
      await writeSome(fixture.client, fixture.namespace, 2);
      await cache.catchUp();
    },

    "every cache converges after any mix of network faults, compaction and restarts": async (fixture) => {
      const { server, client, namespace } = fixture;
      const proxy = await server.proxy();
      const through = await fixture.newClient({ url: proxy.url, deadlineMs: 10_000 });
      const copies = [
        fixture.follow({ client: through, pageSize: 2 }),
        fixture.follow({ client: through, watchList: true }),
        fixture.follow({ client: through, fieldSelector: "metadata.name!=item-0" }),
      ];
      // The outcome of a write through the proxy is unknown.
      const write = (round: number): Promise<void> => writeSome(through, namespace, round).catch(() => {});
      const acts: readonly (() => Promise<void> | void)[] = [
        () => proxy.cut(),
        () => proxy.reset(),
        () => server.compactHistory(),
        async () => {
          proxy.refuse();
          await fixture.runtime.clock.sleep(300);
          proxy.restore();
        },
        () => server.restart("killed"),
      ];
      for (let round = 0; round < 15; round++) {
        const writing = write(round);
        await fixture.runtime.clock.sleep(fixture.runtime.random.float() * 60);
        await acts[round % acts.length]!();
        await writing;
        await writeSome(client, namespace, round).catch(() => {});
      }
      await writeSome(client, namespace, 99);
      for (const cache of copies) await cache.catchUp();
    },

    "a watch that times out is reopened without a relist": async (fixture) => {
      const { client, namespace } = fixture;
      const requests = { list: 0, watch: 0 };
      const cache = fixture.follow({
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
      await cache.informer.synced;
      await fixture.eventually("three watches", () => assert.ok(requests.watch >= 3));
      await writeSome(client, namespace, 0);
      await cache.catchUp();
      assert.equal(requests.list, 1);
    },

    "namespaced informers cache only their own namespace": async (fixture) => {
      const { client, namespace } = fixture;
      const namespaces = [namespace, `${namespace}-b`, `${namespace}-c`];
      for (const name of namespaces.slice(1)) await fixture.makeNamespace(name);
      const copies = namespaces.map((name) => fixture.follow({ namespace: name }));
      await Promise.all(copies.map((cache) => cache.informer.synced));
      for (const [round, name] of namespaces.entries()) await writeSome(client, name, round);
      for (const cache of copies) await cache.catchUp();
      for (const [index, cache] of copies.entries()) {
        const homes = new Set(cache.informer.lister.list().map(({ metadata }) => metadata.namespace));
        assert.deepEqual([...homes], [namespaces[index]]);
      }
    },

    "a cluster-wide informer caches all namespaces": async (fixture) => {
      const { client, namespace } = fixture;
      const other = `${namespace}-b`;
      await fixture.makeNamespace(other);
      const labelSelector = `case=${namespace}`;
      const informer = fixture.inform<ConfigMap>({ type: configMapType, labelSelector });
      await informer.synced;
      for (const home of [namespace, other]) {
        const labels = { case: namespace };
        await client.create(configMapType, configMap({ namespace: home, name: "one", labels }));
      }
      await fixture.eventually("both are there", () => {
        const homes = informer.lister.list().map(({ metadata }) => metadata.namespace);
        assert.deepEqual(homes.sort(), [namespace, other]);
      });
    },
  },
};
