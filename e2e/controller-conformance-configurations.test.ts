import assert from "node:assert/strict";
import { protobuf } from "@meridian/controller/protobuf";
import { configMapType } from "@meridian/kube";
import { clientVerbs } from "../test/conformance/controller/client-verbs.ts";
import { concurrentWriters } from "../test/conformance/controller/concurrent-writers.ts";
import { describeConformance } from "../test/conformance/controller/conformance-group.ts";
import type { ConformanceGroup } from "../test/conformance/controller/conformance-group.ts";
import { controllers } from "../test/conformance/controller/controllers.ts";
import { informers } from "../test/conformance/controller/informers.ts";
import { paging } from "../test/conformance/controller/paging.ts";
import { refusal } from "../test/conformance/controller/refusal.ts";
import { controllerSuite } from "../test/conformance/controller/suite.ts";
import { watches } from "../test/conformance/controller/watches.ts";
import { writeSome } from "../test/conformance/controller/write-some.ts";
import { realControlPlaneAbsence } from "./harness/real-control-plane.ts";
import { RealServer } from "./harness/real-server.ts";

// Runs the conformance suite against non-default kube-apiserver configurations, which use other cache and connection
// code paths. `npm run proof` runs all relevant groups. Other runs cover mainly informers, which differ most.

const absence = await realControlPlaneAbsence();
const whole = process.env["MERIDIAN_CONFIGURATIONS"] === "1";

describeConformance(
  {
    name: "kube-apiserver without a watch cache and streaming lists",
    open: () =>
      RealServer.start({ apiserverArgs: ["--watch-cache=false", "--feature-gates=WatchList=false"] }),
    skips: whole
      ? {
          "watches: a streaming list sends the initial state, marks its end, and continues as a watch":
            "streaming lists are turned off",
          "watches: a watch that times out ends with a bookmark from which the next watch resumes":
            "bookmarks come from the watch cache",
        }
      : {},
    absence,
  },
  whole ? [paging, watches, informers] : [informers],
);

describeConformance(
  {
    name: "kube-apiserver that occasionally sends GOAWAY",
    open: () => RealServer.start({ apiserverArgs: ["--goaway-chance=0.02"] }),
    skips: {},
    absence,
  },
  whole ? [concurrentWriters, informers] : [informers],
);

if (whole) {
  describeConformance(
    {
      name: "kube-apiserver with a low limit on streams per connection",
      open: () => RealServer.start({ apiserverArgs: ["--http2-max-streams-per-connection=8"] }),
      skips: {
        "watches: many watches share a connection and do not disturb each other": "eight share one",
      },
      absence,
    },
    [watches],
  );
}

describeConformance(
  {
    name: "kube-apiserver with HTTP/1.1 only",
    open: () => RealServer.start({ apiserverArgs: ["--disable-http2-serving"] }),
    skips: whole
      ? { "watches: many watches share a connection and do not disturb each other": "each has its own" }
      : {},
    absence,
  },
  whole ? [clientVerbs, watches, informers] : [informers],
);

describeConformance(
  {
    name: "kube-apiserver with protobuf responses",
    open: () => RealServer.start({ informerOptions: { wireFormat: protobuf } }),
    skips: {},
    absence,
  },
  whole ? controllerSuite : [informers, controllers],
);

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

describeConformance(
  {
    name: "kube-apiserver whose etcd fails",
    open: () => RealServer.start({ apiserverArgs: ["--watch-cache=false"] }),
    skips: {},
    absence,
  },
  [storeOutages],
);
