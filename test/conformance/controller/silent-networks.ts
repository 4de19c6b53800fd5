import assert from "node:assert/strict";
import type { ConformanceGroup } from "./conformance-group.ts";
import { followThroughProxy } from "./proxied-informer.ts";
import { writeSome } from "./write-some.ts";

/** Connections that stay open but carry no data. Each case lasts as long as the client's idle timeout. */
export const silentNetworks: ConformanceGroup = {
  subject: "silent networks",
  cases: {
    "a stalled connection is detected, and no event is lost": async (world) => {
      const { proxy, copy } = await followThroughProxy(world);
      proxy.stall();
      await writeSome(world.client, world.namespace, 0);
      await copy.catchUp();
    },

    "an informer recovers after the network drops all traffic, and no event is lost": async (world) => {
      const { proxy, copy } = await followThroughProxy(world);
      proxy.blackHole();
      await writeSome(world.client, world.namespace, 0);
      await world.eventually("the informer is disconnected", () => assert.ok(!copy.informer.connected));
      await world.eventually("it has tried a new connection", () => assert.ok(proxy.accepted > 1));
      proxy.restore();
      await copy.catchUp();
    },
  },
};
