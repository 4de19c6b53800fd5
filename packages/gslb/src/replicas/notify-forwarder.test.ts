import assert from "node:assert/strict";
import { test } from "node:test";
import { parseTsigKey, type NotifyOptions } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { TaskScope } from "../tasks/task-scope.ts";
import { NotifyForwarder } from "./notify-forwarder.ts";

const zone = "_localtargets.cloud.example.com";
const usName = "gslb-ns-us-cloud.example.com";
const serial = 1_900_000_000;
const key = parseTsigKey({ name: "meridian-peers", algorithm: "hmac-sha256", secret: "A".repeat(44) });
const both: readonly Endpoint[] = [
  { address: "10.0.0.1", port: 53 },
  { address: "10.0.0.2", port: 53 },
];

function open(replicas: readonly Endpoint[] = both): {
  readonly forwarder: NotifyForwarder;
  readonly pass: (ms: number) => Promise<void>;
  /** The NOTIFYs that were handled locally and those that were forwarded. */
  readonly handled: (string | undefined)[];
  readonly forwarded: NotifyOptions[];
} {
  const simulation = new Simulation({ seed: 3 });
  const { runtime } = simulation.node({ name: "eu", addresses: ["10.0.0.1"] });
  const handled: (string | undefined)[] = [];
  const forwarded: NotifyOptions[] = [];
  const forwarder = new NotifyForwarder(runtime, {
    peers: {
      key,
      handleNotify({ mname }) {
        handled.push(mname);
        return mname === "gslb-ns-eu-cloud.example.com" ? undefined : mname === usName ? "us" : "*";
      },
    },
    dnsClient: {
      notify: (options) => {
        forwarded.push(options);
        return Promise.resolve([]);
      },
    },
    tasks: new TaskScope(runtime.log),
    replicas: () => replicas,
  });
  return { forwarder, handled, forwarded, pass: (ms) => simulation.run({ untilMs: simulation.nowMs + ms }) };
}

test("a NOTIFY is forwarded with the replica ID in place of the serial", async () => {
  const { forwarder, handled, forwarded, pass } = open();
  forwarder.handle({ zone, mname: usName, serial });
  await pass(10);
  assert.deepEqual(handled, [usName]);
  assert.equal(forwarded.length, 1);
  assert.deepEqual(
    [forwarded[0]!.zone, forwarded[0]!.servers, forwarded[0]!.soa?.mname],
    [zone, both, usName],
  );
  assert.ok(forwarded[0]!.soa!.serial < 2 ** 20);
  assert.equal(forwarded[0]!.soa!.refresh, serial);
});

test("a forwarded NOTIFY is handled but not forwarded again, and a replica ignores its own", async () => {
  const { forwarder, handled, forwarded, pass } = open();
  forwarder.handle({ zone, mname: usName, serial });
  await pass(2_000);
  const own = forwarded[0]!.soa!.serial;
  forwarder.handle({ zone, mname: usName, serial: own });
  forwarder.handle({ zone, mname: usName, serial: own === 7 ? 8 : 7 });
  await pass(5_000);
  assert.equal(handled.length, 2);
  assert.equal(forwarded.length, 1);
});

test("a forwarded NOTIFY keeps an unknown sender's name, or has none if the original had none", async () => {
  const { forwarder, handled, forwarded, pass } = open();
  forwarder.handle({ zone });
  await pass(2_000);
  forwarder.handle({ zone, mname: "", serial: 5 });
  forwarder.handle({ zone, mname: "gslb-ns-za-cloud.example.com", serial });
  await pass(2_000);
  assert.deepEqual(handled, [undefined, undefined, "gslb-ns-za-cloud.example.com"]);
  assert.deepEqual(
    forwarded.map(({ soa }) => soa?.mname),
    [".", "gslb-ns-za-cloud.example.com"],
  );
});

test("a flood is forwarded once per second and sender, and NOTIFYs that concern no peer are dropped", async () => {
  const { forwarder, forwarded, pass } = open();
  for (let count = 0; count < 1_000; count++) {
    forwarder.handle({ zone, mname: usName, serial });
    forwarder.handle({ zone, mname: "gslb-ns-eu-cloud.example.com", serial });
    forwarder.handle({ zone, mname: `x${count}.example.net`, serial });
  }
  await pass(3_000);
  assert.equal(forwarded.length, 4, "the first and the last from us and from unknown peers");
});

test("a single replica forwards nothing", async () => {
  const { forwarder, handled, forwarded, pass } = open(both.slice(0, 1));
  forwarder.handle({ zone, mname: usName, serial });
  await pass(10);
  assert.deepEqual([handled.length, forwarded.length], [1, 0]);
});

test("an authenticated NOTIFY is forwarded signed, up to ten times per second; one with another key is forwarded unsigned", async () => {
  const { forwarder, forwarded, pass } = open();
  forwarder.handle({ zone, mname: usName, serial, key: "other" });
  await pass(1_000);
  for (let count = 0; count < 100; count++) {
    forwarder.handle({ zone, mname: usName, serial, key: key.name });
    await pass(10);
  }
  assert.deepEqual([forwarded[0]!.key, forwarded[1]!.key], [undefined, key]);
  assert.ok(forwarded.length >= 10 && forwarded.length <= 12, `${forwarded.length}`);
});
