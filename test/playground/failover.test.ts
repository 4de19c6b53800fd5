import assert from "node:assert/strict";
import { Resolver } from "node:dns/promises";
import { test } from "node:test";
import { Fleet } from "../support/fleet.ts";

// The quick suite's check of the whole product: real processes and sockets, but no tool other than Node.

const primary = "192.0.2.1 192.0.2.2";
const secondaries = "198.51.100.1 198.51.100.2 203.0.113.1 203.0.113.2";

test("the playground fails over and back on all three clusters", async (t) => {
  const fleet = await Fleet.start({ args: ["--ephemeral", "--no-lab"] });
  t.after(() => fleet.stop());

  const demo = await fleet.meridian(["demo", "failover"]);
  assert.equal(demo.code, 0, demo.stdout + demo.stderr);

  for (const name of ["eu", "us", "za"]) {
    const answers = [...demo.stdout.matchAll(new RegExp(`ms ${name} answers (.+)`, "g"))];
    assert.deepEqual(
      answers.map(([, addresses]) => addresses),
      [secondaries, primary],
    );

    // The demo uses Meridian's own DNS client; Node's resolver is an independent implementation.
    const { dns } = await fleet.cluster(name);
    const resolver = new Resolver();
    resolver.setServers([`${dns.address}:${dns.port}`]);
    assert.equal((await resolver.resolve4("failover.cloud.example.com")).toSorted().join(" "), primary);
  }
});
