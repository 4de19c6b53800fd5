import assert from "node:assert/strict";
import { test } from "node:test";
import {
  Authority,
  DnsError,
  composeMessage,
  parseMessage,
  parseZoneFile,
  type Message,
} from "@meridian/dns";
import { ReusedClient } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { fixedZone } from "../conformance/differential-zones.ts";
import { dnsSamples } from "./dns-samples.ts";
import { fuzzRuns, fuzzSeed, seededIntegers } from "./fuzz-seed.ts";
import { mutateBytes } from "./byte-mutator.ts";

const packets = 200_000 * fuzzRuns;
const margin = 32;

function authorityOfZone(): Authority {
  const { runtime } = new Simulation({ seed: fuzzSeed }).node({ name: "dns", addresses: ["192.0.2.53"] });
  const authority = new Authority({
    random: runtime.random,
    clock: runtime.clock,
    version: "1",
    serverId: "id",
    rateLimit: false,
  });
  const { zone, problems } = parseZoneFile(fixedZone.text);
  assert.ok(zone !== undefined, JSON.stringify(problems));
  authority.setZone(zone);
  return authority;
}

test(`${packets} mutated packets: each response is well-formed, within the size limit and matches the query (seed ${fuzzSeed})`, () => {
  const authority = authorityOfZone();
  const integer = seededIntegers("packets");
  const input = new Uint8Array(8_192);
  const output = new Uint8Array(65_535);
  const probe = dnsSamples[0]!;
  const client = new ReusedClient("udp", { address: "192.0.2.200", port: 40_000 });
  for (let index = 0; index < packets; index++) {
    const isProbe = index % 1_000 === 999;
    const packet = isProbe ? probe : mutateBytes(dnsSamples, integer);
    client.transport = integer(4) === 0 && !isProbe ? "tcp" : "udp";
    input.fill(0xee, 0, packet.length + 2 * margin);
    input.set(packet, margin);
    const length = authority.answer(input, margin, packet.length, client, output);
    const details = (): string =>
      `packet ${index} over ${client.transport}: ${Buffer.from(packet).toString("hex")}`;
    if (length === 0) {
      assert.ok(packet.length < 12 || (packet[2]! & 0x80) !== 0, `no response to ${details()}`);
      continue;
    }
    assert.ok(length >= 12 && (client.transport === "tcp" || length <= 1_232), details());
    const reply = parsed(output.subarray(0, length), details);
    assert.ok(reply.response && !reply.recursionAvailable && !reply.authenticData, details());
    assert.equal(reply.id, (packet[0]! << 8) | packet[1]!, details());
    assert.notEqual(reply.rcode, 2, `SERVFAIL for ${details()}`);
    assert.ok(reply.questions.length <= 1, details());
    if (isProbe) assert.equal(reply.answers.length, 2, details());
    const untouched = input.subarray(margin, margin + packet.length);
    assert.ok(Buffer.from(untouched).equals(packet), `the input was changed: ${details()}`);
  }
});

test("messages parsed from mutated packets survive an encode and decode round trip", () => {
  const integer = seededIntegers("parser");
  let valid = 0;
  for (let index = 0; index < packets / 4; index++) {
    const packet = mutateBytes(dnsSamples, integer);
    let message: Message;
    try {
      message = parseMessage(packet);
    } catch (error) {
      if (error instanceof DnsError) continue;
      throw new Error(`packet ${index}: ${Buffer.from(packet).toString("hex")}`, { cause: error });
    }
    valid++;
    try {
      assert.deepEqual(parseMessage(composeMessage(message)), message);
    } catch (error) {
      throw new Error(`packet ${index} changed: ${Buffer.from(packet).toString("hex")}`, { cause: error });
    }
  }
  assert.ok(valid > packets / 40, `only ${valid} packets could be read: the mutations are too wild`);
});

function parsed(octets: Uint8Array, details: () => string): Message {
  try {
    return parseMessage(octets);
  } catch (error) {
    throw new Error(`malformed answer ${Buffer.from(octets).toString("hex")} to ${details()}`, {
      cause: error,
    });
  }
}
