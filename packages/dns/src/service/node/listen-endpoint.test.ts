import assert from "node:assert/strict";
import { test } from "node:test";
import { NetworkError, type UdpSocket } from "@meridian/runtime";
import { endpointFromText, expandWildcards } from "./listen-endpoint.ts";

test(":PORT means every address of the families that the kernel supports", async () => {
  const endpoints = [":53", "192.0.2.1:54"].map((text) => endpointFromText(text, { wildcard: true })!);
  const dualStack = { bindUdp: async () => ({ async [Symbol.asyncDispose]() {} }) as unknown as UdpSocket };
  const ipv4Only = { bindUdp: () => Promise.reject(new NetworkError("AddressNotAvailable", "no IPv6")) };
  const [ipv4, ipv6, fixed] = [
    { address: "0.0.0.0", port: 53 },
    { address: "::", port: 53 },
    { address: "192.0.2.1", port: 54 },
  ];
  assert.deepEqual(await expandWildcards(dualStack, endpoints), [ipv4, ipv6, fixed]);
  assert.deepEqual(await expandWildcards(ipv4Only, endpoints), [ipv4, fixed]);
});

test(":PORT is invalid unless the caller allows it", () => {
  assert.equal(endpointFromText(":53"), undefined);
});
