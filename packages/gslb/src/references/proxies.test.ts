import assert from "node:assert/strict";
import { test } from "node:test";
import { proxiesAmong } from "./proxies.ts";
import type { RecordedReads } from "./reference-source.ts";

test("UDP ports do not use up the limit on a proxy's TCP ports", () => {
  const udp = Array.from(
    { length: 200 },
    (_, at) => ({ protocol: "UDP", port: 1_000 + at, targetPort: 8443 }) as const,
  );
  const tcp = { port: 9443, targetPort: 8443 };
  const service = {
    apiVersion: "v1",
    kind: "Service",
    metadata: { name: "proxy" },
    spec: { ports: [...udp, tcp] },
  };
  const reads = { sliceSummaries: () => [], spendOnService() {} } as unknown as RecordedReads;
  assert.deepEqual(
    proxiesAmong([service], { protocol: "TCP", numbers: [8443], mayBeTargetPort: true }, { reads }),
    [{ service, ports: [tcp] }],
  );
});
