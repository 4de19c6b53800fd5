import assert from "node:assert/strict";
import { test } from "node:test";
import { parseTsigKey, type NotifyOptions } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { TaskScope } from "../tasks/task-scope.ts";
import { NotifyRelay } from "./notify-relay.ts";

const zone = "_localtargets.cloud.example.com";
const usName = "gslb-ns-us-cloud.example.com";
const serial = 1_900_000_000;
const key = parseTsigKey({ name: "meridian-peers", algorithm: "hmac-sha256", secret: "A".repeat(44) });
const both: readonly Endpoint[] = [
  { address: "10.0.0.1", port: 53 },
  { address: "10.0.0.2", port: 53 },
];

function open(replicas: readonly Endpoint[] = both): {
  readonly relay: NotifyRelay;
  readonly pass: (ms: number) => Promise<void>;
  /** The NOTIFYs that were handled locally and those that were relayed. */
  readonly handled: (string | undefined)[];
  readonly relayed: NotifyOptions[];
} {
  const simulation = new Simulation({ seed: 3 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const handled: (string | undefined)[] = [];
  const relayed: NotifyOptions[] = [];
  const relay = new NotifyRelay(runtime, {
    peers: {
      key,
      handleNotify({ mname }) {
        handled.push(mname);
        return mname === "gslb-ns-eu-cloud.example.com" ? undefined : mname === usName ? "us" : "*";
      },
    },
    dnsClient: {
      notify: (options) => {
        relayed.push(options);
        return Promise.resolve([]);
      },
    },
    tasks: new TaskScope(runtime.log),
    replicas: () => replicas,
  });
  return { relay, handled, relayed, pass: (ms) => simulation.run({ untilMs: simulation.nowMs + ms }) };
}

test("a NOTIFY is relayed with the replica ID in place of the serial", async () => {
  const { relay, handled, relayed, pass } = open();
  relay.handle({ zone, mname: usName, serial });
  await pass(10);
  assert.deepEqual(handled, [usName]);
  assert.equal(relayed.length, 1);
  assert.deepEqual([relayed[0]!.zone, relayed[0]!.servers, relayed[0]!.soa?.mname], [zone, both, usName]);
  assert.ok(relayed[0]!.soa!.serial < 2 ** 20);
  assert.equal(relayed[0]!.soa!.refresh, serial);
});

test("a relayed NOTIFY is handled but not relayed again, and a replica ignores its own", async () => {
  const { relay, handled, relayed, pass } = open();
  relay.handle({ zone, mname: usName, serial });
  await pass(2_000);
  const own = relayed[0]!.soa!.serial;
  relay.handle({ zone, mname: usName, serial: own });
  relay.handle({ zone, mname: usName, serial: own === 7 ? 8 : 7 });
  await pass(5_000);
  assert.equal(handled.length, 2);
  assert.equal(relayed.length, 1);
});

test("a relayed NOTIFY keeps an unknown sender's name, or has none if the original had none", async () => {
  const { relay, handled, relayed, pass } = open();
  relay.handle({ zone });
  await pass(2_000);
  relay.handle({ zone, mname: "", serial: 5 });
  relay.handle({ zone, mname: "gslb-ns-za-cloud.example.com", serial });
  await pass(2_000);
  assert.deepEqual(handled, [undefined, undefined, "gslb-ns-za-cloud.example.com"]);
  assert.deepEqual(
    relayed.map(({ soa }) => soa?.mname),
    [".", "gslb-ns-za-cloud.example.com"],
  );
});

test("a flood is relayed once per second and sender, and NOTIFYs that concern no peer are dropped", async () => {
  const { relay, relayed, pass } = open();
  for (let count = 0; count < 1_000; count++) {
    relay.handle({ zone, mname: usName, serial });
    relay.handle({ zone, mname: "gslb-ns-eu-cloud.example.com", serial });
    relay.handle({ zone, mname: `x${count}.example.net`, serial });
  }
  await pass(3_000);
  assert.equal(relayed.length, 4, "the first and the last from us and from unknown peers");
});

test("a single replica relays nothing", async () => {
  const { relay, handled, relayed, pass } = open(both.slice(0, 1));
  relay.handle({ zone, mname: usName, serial });
  await pass(10);
  assert.deepEqual([handled.length, relayed.length], [1, 0]);
});

test("an authenticated NOTIFY is relayed signed, up to ten times per second; one with another key is relayed unsigned", async () => {
  const { relay, relayed, pass } = open();
  relay.handle({ zone, mname: usName, serial, key: "other" });
  await pass(1_000);
  for (let count = 0; count < 100; count++) {
    relay.handle({ zone, mname: usName, serial, key: key.name });
    await pass(10);
  }
  assert.deepEqual([relayed[0]!.key, relayed[1]!.key], [undefined, key]);
  assert.ok(relayed.length >= 10 && relayed.length <= 12, `${relayed.length}`);
});
