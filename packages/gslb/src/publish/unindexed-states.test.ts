import assert from "node:assert/strict";
import { test } from "node:test";
import { ObjectChange } from "./object-change.ts";
import { RecordIndex } from "./record-index.ts";
import { UnindexedStates } from "./unindexed-states.ts";

test("a Gslb that takes over a host waits for a DNSEndpoint, but not for peer-only records", () => {
  const awaited = (isPeerOnly: boolean) => {
    const index = new RecordIndex();
    const records = [{ dnsName: "app.example.com", recordType: "A", targets: ["192.0.2.1"] }];
    index.set({ key: "demo/old", since: "2", isOwn: false, records, ...(isPeerOnly && { isPeerOnly }) });
    const gslb = { key: "demo/app", since: "1", isOwn: true, records };
    const change = new ObjectChange(gslb.key, index, () => new Set(index.set(gslb)));
    return new UnindexedStates(["demo/old"], { index, names: { of: () => new Set() } }).previousOwners(
      change,
    );
  };
  assert.deepEqual([awaited(false), awaited(true)], [["demo/old"], []]);
});
