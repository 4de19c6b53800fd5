import assert from "node:assert/strict";
import type { ConformanceGroup } from "./conformance-group.ts";
import { followThroughProxy } from "./proxied-informer.ts";
import { writeSome } from "./write-some.ts";

/** Connections that stay open but carry no data. Each case lasts as long as the client's idle timeout. */
export const silentNetworks: ConformanceGroup = {
  subject: "silent networks",
  concurrent: true,
  cases: {
    "a stalled connection is detected, and no event is lost": async (fixture) => {
      const { proxy, cache } = await followThroughProxy(fixture);
      proxy.stall();
      await writeSome(fixture.client, fixture.namespace, 0);
      await cache.catchUp();
    },

    "an informer recovers after the network drops all traffic, and no event is lost": async (fixture) => {
      const { proxy, cache } = await followThroughProxy(fixture);
      proxy.blackHole();
      await writeSome(fixture.client, fixture.namespace, 0);
      await fixture.eventually("the informer is disconnected", () => assert.ok(!cache.informer.connected));
      await fixture.eventually("it has tried a new connection", () => assert.ok(proxy.accepted > 1));
      proxy.restore();
      await cache.catchUp();
    },
  },
};
