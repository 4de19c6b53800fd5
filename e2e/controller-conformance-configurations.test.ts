import assert from "node:assert/strict";
import { protobuf } from "@meridian/controller/protobuf";
import { configMapType } from "@meridian/kube";
import { clientVerbs } from "../test/support/controller-suite/client-verbs.ts";
import { concurrentWriters } from "../test/support/controller-suite/concurrent-writers.ts";
import { describeConformance } from "../test/support/controller-suite/conformance-group.ts";
import type { ConformanceGroup, ConformanceRun } from "../test/support/controller-suite/conformance-group.ts";
import { controllers } from "../test/support/controller-suite/controllers.ts";
import { informers } from "../test/support/controller-suite/informers.ts";
import { paging } from "../test/support/controller-suite/paging.ts";
import { refusal } from "../test/support/controller-suite/refusal.ts";
import { controllerSuite } from "../test/support/controller-suite/suite.ts";
import { watches } from "../test/support/controller-suite/watches.ts";
import { writeSome } from "../test/support/controller-suite/write-some.ts";
import { realControlPlaneAbsence } from "../test/support/real-control-plane.ts";
import { RealServer } from "./harness/real-server.ts";

// Runs the conformance suite against non-default kube-apiserver configurations, which use other cache and connection
// code paths. `npm run proof` runs all relevant groups under each configuration. Other runs cover mainly informers, which
// differ most. Those cases restart the server 12 times, so independent configurations share a server.

const absence = await realControlPlaneAbsence();
const noCache = ["--watch-cache=false", "--feature-gates=WatchList=false"];
const goaway = ["--goaway-chance=0.02"];
const http1 = ["--disable-http2-serving"];
const informerOptions = { wireFormat: protobuf };
const sharedConnection = "watches: many watches share a connection and do not disturb each other";

/** Cases that need a server with an external store. */
const storeOutages: ConformanceGroup = {
  subject: "outages of etcd",
  cases: {
    "an informer catches up after etcd is killed during writes": async (world) => {
      const { plane } = world.server as RealServer;
      const copy = world.follow();
      await copy.informer.synced;
      for (let round = 0; round < 3; round++) {
        const writing = writeSome(world.client, world.namespace, round).catch(() => {});
        await plane.restartEtcd();
        await writing;
      }
      // The API server takes an unpredictable time to reconnect to etcd.
      await world.eventually("writes succeed again", () => writeSome(world.client, world.namespace, 99));
      await copy.catchUp();
    },

    "a compacted version is expired, and an open watch is unaffected": async (world) => {
      const { client, namespace } = world;
      const { plane } = world.server as RealServer;
      const copy = world.follow();
      await copy.informer.synced;
      const { metadata } = await client.list(configMapType, { namespace });
      await writeSome(client, namespace, 0);
      // A synced informer may not have opened its watch yet.
      await copy.catchUp();
      await plane.compact();
      const { resourceVersion = "" } = metadata;
      const exact = { namespace, resourceVersion, resourceVersionMatch: "Exact" } as const;
      await refusal(client.list(configMapType, exact), { code: 410, reason: "Expired" });
      await writeSome(client, namespace, 1);
      await copy.catchUp();
      assert.equal(copy.informer.status.resyncs, 0);
    },
  },
};

function describeConfiguration(
  name: string,
  { skips = {}, ...options }: Parameters<typeof RealServer.start>[0] & Partial<Pick<ConformanceRun, "skips">>,
  groups: readonly ConformanceGroup[],
): void {
  const open = (): Promise<RealServer> => RealServer.start(options);
  describeConformance({ name: `kube-apiserver with ${name}`, open, skips, absence }, groups);
}

if (process.env["MERIDIAN_CONFIGURATIONS"] === "1") {
  describeConfiguration(
    "no watch cache or streaming lists",
    {
      apiserverArgs: noCache,
      skips: {
        "watches: a streaming list sends the initial state, marks its end, and continues as a watch":
          "streaming lists are turned off",
        "watches: a watch that times out ends with a bookmark from which the next watch resumes":
          "bookmarks come from the watch cache",
      },
    },
    [paging, watches, informers],
  );
  describeConfiguration("occasional GOAWAY", { apiserverArgs: goaway }, [concurrentWriters, informers]);
  describeConfiguration(
    "a low limit on streams per connection",
    {
      apiserverArgs: ["--http2-max-streams-per-connection=8"],
      skips: { [sharedConnection]: "eight share one" },
    },
    [watches],
  );
  describeConfiguration(
    "HTTP/1.1 only",
    { apiserverArgs: http1, skips: { [sharedConnection]: "each has its own" } },
    [clientVerbs, watches, informers],
  );
  describeConfiguration("protobuf responses", { informerOptions }, controllerSuite);
} else {
  describeConfiguration(
    "HTTP/1.1 only, and no watch cache or streaming lists",
    { apiserverArgs: [...http1, ...noCache] },
    [informers],
  );
  describeConfiguration(
    "protobuf responses and occasional GOAWAY",
    { apiserverArgs: goaway, informerOptions },
    [informers, controllers],
  );
}
describeConfiguration("an etcd that fails", { apiserverArgs: ["--watch-cache=false"] }, [storeOutages]);
