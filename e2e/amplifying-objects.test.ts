import assert from "node:assert/strict";
import { test } from "node:test";
import { eventually } from "../test/support/eventually.ts";
import { buildImage, imageAbsence } from "../test/support/image.ts";
import { amplifyingObjects } from "./harness/amplifying-objects.ts";
import { applicationManifest, hostOf } from "./harness/application.ts";
import { startLimitsCluster } from "./harness/limited-operator.ts";

const application = { name: "web", strategy: "{ type: roundRobin }" };

test(
  "objects that expand when they are processed fit into 256 MiB, also at a restart",
  { skip: (await imageAbsence()) ?? false },
  async () => {
    await using cluster = await startLimitsCluster(await buildImage());
    await cluster.kubectl("-n e2e apply -f -", applicationManifest(application));
    const items = Object.values(amplifyingObjects).flat();
    for (const [start, address] of ["192.0.2.1", "192.0.2.2"].entries()) {
      await using operator = await cluster.startOperator();
      if (start === 0)
        await cluster.kubectl(
          "-n default create -f -",
          JSON.stringify({ apiVersion: "v1", kind: "List", items }),
        );
      await eventually(
        "each problem is reported",
        async () => {
          const metrics = await operator.metrics();
          for (const pattern of [
            /name="backends".*reason="BackendUnverifiable"\} 1/,
            /name="actions".*reason="TooComplex"\} 1/,
            /name="labels".*reason="InvalidSpec"\} 1/,
            /^meridian_gslb_false_conditions.*name="annotations"/m,
            /^meridian_dnsendpoint_refused_names.*name="text"/m,
            /^meridian_dnsendpoint_refused_names.*name="bitmaps"/m,
          ])
            assert.ok(pattern.test(metrics), `${pattern}\n${operator.container.log()}`);
        },
        { withinMs: 60_000 },
      );
      await cluster.kubectl(
        `-n e2e annotate --overwrite gslbs.k8gb.io web k8gb.io/exposed-ip-addresses=${address}`,
      );
      await operator.untilAnswered(hostOf(application), [address]);
      assert.doesNotMatch(await operator.metrics(), /^meridian_operator_task_failures_total/m);
    }
  },
);
