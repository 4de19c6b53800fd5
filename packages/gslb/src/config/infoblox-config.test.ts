import assert from "node:assert/strict";
import { test } from "node:test";
import { EnvironmentReader } from "./environment-reader.ts";
import { parseInfobloxConfig } from "./infoblox-config.ts";

function parse(environment: Readonly<Record<string, string>>) {
  const reader = new EnvironmentReader({
    INFOBLOX_GRID_HOST: "192.0.2.9",
    INFOBLOX_WAPI_USERNAME: "u",
    INFOBLOX_WAPI_PASSWORD: "p",
    ...environment,
  });
  return { config: parseInfobloxConfig(reader), problems: reader.problems };
}

const pin = "AB".repeat(32);

test("fingerprints are accepted as hex, with colons, and as OpenSSL prints them", () => {
  const printed = `sha256 Fingerprint=${Array(32).fill("CD").join(":")}`;
  const { config, problems } = parse({ MERIDIAN_INFOBLOX_CERT_SHA256: `${pin}, ${printed}` });
  assert.deepEqual([config.pinnedSha256, problems], [[pin, "CD".repeat(32)], []]);
});

for (const [variable, value, others] of [
  ["MERIDIAN_INFOBLOX_CERT_SHA256", "AB".repeat(20), {}],
  ["MERIDIAN_INFOBLOX_CA_FILE", "/ca.pem", { MERIDIAN_INFOBLOX_CERT_SHA256: pin }],
  ["MERIDIAN_INFOBLOX_SERVER_NAME", "https://www.infoblox.com", {}],
] as const)
  test(`an invalid ${variable} is reported`, () => {
    const { problems } = parse({ [variable]: value, ...others });
    assert.deepEqual(
      problems.map((problem) => problem.variable),
      [variable],
    );
  });
