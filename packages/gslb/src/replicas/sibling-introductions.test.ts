import assert from "node:assert/strict";
import { test } from "node:test";
import { SiblingIntroductions } from "./sibling-introductions.ts";

function open() {
  const state = { lostSeconds: 10, isCatchingUp: false, isRestored: false };
  const cached = [{ address: "10.0.0.1", port: 53 }];
  const introductions = new SiblingIntroductions({
    dnsClient: { notify: async () => [] },
    contact: { state },
    token: () => "uid",
    cached: () => cached,
  });
  const receive = (address: string, mname: string) =>
    introductions.handle({ zone: "example.com", mname, serial: 53, from: { address, port: 40_000 } });
  const addresses = () => introductions.siblings().map(({ address }) => address);
  return { state, cached, receive, addresses };
}

test("an introduction without the token is ignored", () => {
  const { receive, addresses } = open();
  assert.equal(receive("10.0.0.2", "guess"), false);
  assert.deepEqual(addresses(), ["10.0.0.1"]);
});

test("an introduced replica is listed once, until the informer cache is current", () => {
  const { state, receive, addresses } = open();
  for (const address of ["10.0.0.1", "10.0.0.2", "10.0.0.2"]) assert.equal(receive(address, "uid"), true);
  Object.assign(state, { lostSeconds: 0, isCatchingUp: true });
  assert.deepEqual(addresses(), ["10.0.0.1", "10.0.0.2"]);
  state.isCatchingUp = false;
  assert.deepEqual(addresses(), ["10.0.0.1"]);
});

test("an introduced replica is not listed twice when the informer cache gets it", () => {
  const { cached, receive, addresses } = open();
  receive("10.0.0.2", "uid");
  cached.push({ address: "10.0.0.2", port: 53 });
  assert.deepEqual(addresses(), ["10.0.0.1", "10.0.0.2"]);
});
