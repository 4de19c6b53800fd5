import assert from "node:assert/strict";
import test from "node:test";
import { Simulation } from "@meridian/runtime/sim";
import { TlsIdentityFiles } from "./tls-identity.ts";

test("serves a renewed certificate once it matches its key, despite partial or missing files", async () => {
  const sim = new Simulation({ seed: 2 });
  const { runtime } = sim.node({ name: "server", addresses: ["10.0.0.2"] });
  const files = new Map([
    ["cert", "one"],
    ["key", "one"],
  ]);
  const file = (
    path: string,
  ): { path: string; stamp: () => Promise<string>; read: () => Promise<Uint8Array> } => ({
    path,
    stamp: async () => files.get(path) ?? "",
    read: async () => {
      const text = files.get(path);
      if (text === undefined) throw new Error(`there is no ${path}`);
      return new TextEncoder().encode(text);
    },
  });
  const served: string[] = [];
  const watcher = new TlsIdentityFiles(runtime, {
    certificate: file("cert"),
    privateKey: file("key"),
    served: { certificatePem: "one", privateKeyPem: "one" },
    onIdentity: ({ certificatePem, privateKeyPem }) => {
      if (certificatePem !== privateKeyPem) throw new Error("they do not fit");
      served.push(certificatePem);
    },
  });
  const wait = (): Promise<unknown> => sim.run({ untilMs: sim.nowMs + 11_000 });
  await wait();
  assert.deepEqual(served, []);
  files.set("cert", "two");
  await wait();
  assert.deepEqual(served, [], "a mismatched pair is not served");
  files.set("key", "two");
  await wait();
  await wait();
  assert.deepEqual(served, ["two"]);
  files.delete("key");
  await wait();
  files.set("key", "three").set("cert", "three");
  await sim.complete(watcher.look());
  assert.deepEqual(served, ["two", "three"], "look() reloads immediately");
  await sim.complete(Promise.resolve(watcher[Symbol.asyncDispose]()));
  files.set("key", "four").set("cert", "four");
  await wait();
  assert.equal(served.length, 2);
});
