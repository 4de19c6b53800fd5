import assert from "node:assert/strict";
import { test } from "node:test";
import { parseDnsServerConfig } from "./dns-server-config.ts";
import { EnvironmentReader } from "./environment-reader.ts";

test("the DNS server's limits are read as name=value pairs", () => {
  const reader = new EnvironmentReader({
    MERIDIAN_RATE_LIMIT: "perSecond=20, exemptLoopback = false",
    MERIDIAN_TCP: "connectionsPerClientMax=1000",
    MERIDIAN_PROXIES: "10.0.0.0/24,2001:db8::1",
  });
  assert.deepEqual(parseDnsServerConfig(reader), {
    rateLimit: { perSecond: 20, exemptLoopback: false },
    tcp: { connectionsPerClientMax: 1000 },
    proxies: ["10.0.0.0/24", "2001:db8::1"],
    shutdownDelaySeconds: 5,
  });
  assert.deepEqual(reader.problems, []);
  for (const off of ["off", "false", " OFF\n"])
    assert.equal(parseDnsServerConfig(new EnvironmentReader({ MERIDIAN_RATE_LIMIT: off })).rateLimit, "off");
});

for (const [variable, value, message] of [
  ["MERIDIAN_RATE_LIMIT", "5000", /name=value pairs with these names: perSecond, /],
  ["MERIDIAN_RATE_LIMIT", "constructor=1", /name=value pairs/],
  ["MERIDIAN_RATE_LIMIT", "slip=", /set slip to a whole number from 0 to 100$/],
  ["MERIDIAN_RATE_LIMIT", "logOnly=2", /set logOnly to true or false$/],
  ["MERIDIAN_TCP", "idleMs=5", /set idleMs to a whole number from 100 /],
  ["MERIDIAN_PROXIES", "nginx", /list of networks/],
  ["MERIDIAN_SHUTDOWN_DELAY_SECONDS", "5s", /whole number from 0 to 3600/],
] as const)
  test(`${variable}=${value} is refused`, () => {
    const reader = new EnvironmentReader({ [variable]: value });
    parseDnsServerConfig(reader);
    assert.deepEqual(
      reader.problems.map((problem) => problem.variable),
      [variable],
    );
    assert.match(reader.problems[0]!.message, message);
  });
