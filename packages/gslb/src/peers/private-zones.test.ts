import assert from "node:assert/strict";
import { test } from "node:test";
import { composeMessage, parseMessage, type VerifiedRequest } from "@meridian/dns";
import { Simulation } from "@meridian/runtime/sim";
import { peerKeyName } from "../keys/peer-key.ts";
import { servePrivateZones } from "./private-zones.ts";

test("a malformed signed request gets FORMERR", async () => {
  const { clock } = new Simulation({ seed: 1 }).node({ name: "eu", addresses: ["10.0.0.1"] }).runtime;
  const intercept = servePrivateZones(clock, {
    labelPrefix: "_via-",
    zone: () => undefined,
    soaSections: () => undefined,
  });
  const query = composeMessage({ id: 700, questions: [{ name: "_via-1.example", type: "SOA", class: 1 }] });
  const responses = [];
  for await (const response of intercept({
    key: peerKeyName,
    message: query.subarray(0, -1),
  } as VerifiedRequest)!)
    responses.push(parseMessage(response));
  assert.deepEqual(
    responses.map(({ id, rcode }) => [id, rcode]),
    [[700, 1]],
  );
});
