import assert from "node:assert/strict";
import { test } from "node:test";
import { parseOperatorConfig } from "./operator-config.ts";
import { settingDefinitions } from "./setting-definitions.ts";

const required = { CLUSTER_GEO_TAG: "eu", EDGE_DNS_SERVERS: "192.0.2.53" };
const providers: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "RFC 2136": { MERIDIAN_RFC2136_SERVERS: "soa" },
  Infoblox: { INFOBLOX_GRID_HOST: "grid.test", INFOBLOX_WAPI_USERNAME: "u", INFOBLOX_WAPI_PASSWORD: "p" },
};

test("each documented default is the one that the parser applies", () => {
  for (const { variable, group, default: fallback } of settingDefinitions) {
    const environment = { ...required, ...providers[group] };
    const { config } = parseOperatorConfig(environment);
    assert.ok(config, variable);
    assert.deepEqual(parseOperatorConfig({ [variable]: fallback, ...environment }), { config }, variable);
  }
});
