import assert from "node:assert/strict";
import { test } from "node:test";
import { finish } from "../tasks/steps.ts";
import { isSameStatus } from "./same-status.ts";

const hosts = Array.from({ length: 2_000 }, (_, at) => `h${at}.example.com`);

for (const [field, statusOf] of Object.entries({
  servers: (names: string[]) => ({ servers: names.map((host) => ({ host })) }),
  healthyRecords: (names: string[]) => ({
    healthyRecords: Object.fromEntries(names.map((host) => [host, ["192.0.2.1"]])),
  }),
}))
  test(`${field} is compared 500 hosts at a time`, () => {
    const compare = (other: string[]) => isSameStatus(statusOf(hosts) as never, statusOf(other) as never);
    const others = [hosts, hosts.slice(0, -1), [...hosts, "more"], hosts.with(-1, "other")];
    assert.deepEqual(
      others.map((other) => finish(compare(other))),
      [true, false, false, false],
    );
    assert.equal([...compare(hosts)].length, 5);
  });
