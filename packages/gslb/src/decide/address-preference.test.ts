import assert from "node:assert/strict";
import { test } from "node:test";
import { host, server } from "../testdata/gslb-plans.ts";
import { inOrderOfPreference, usabilityTest } from "./address-preference.ts";

test("filtered addresses and those of a proxy that is down come last", () => {
  const servers = [server(host), { ...server(`a.${host}`), downAddresses: { "192.0.2.2": "no endpoints" } }];
  const isUsable = usabilityTest(servers, (address) => address !== "192.0.2.1");
  const ranked = inOrderOfPreference(["192.0.2.1", "192.0.2.2", "192.0.2.3"], isUsable);
  assert.deepEqual(ranked, ["192.0.2.3", "192.0.2.1", "192.0.2.2"]);
});

test("public and private addresses alternate", () => {
  const ranked = inOrderOfPreference(["10.0.0.1", "10.0.0.2", "192.0.2.1", "192.0.2.2"], () => true);
  assert.deepEqual(ranked, ["192.0.2.1", "10.0.0.1", "192.0.2.2", "10.0.0.2"]);
});
