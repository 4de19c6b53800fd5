import assert from "node:assert/strict";
import { test } from "node:test";
import type { ResourceRecord, Verdict } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import { lookUpDelegation, type ParentDelegation } from "./parent-delegation.ts";

const edge: Endpoint = { address: "192.0.2.53", port: 1053 };
const pair = { loadBalancedZone: "cloud.example.com", parentZone: "example.com" };

const record = (text: string): ResourceRecord => {
  const [name = "", ttl = "", type = "", data = ""] = text.split(" ");
  return { name, ttl: Number(ttl), type, data };
};

interface Reply {
  readonly outcome?: "data" | "nodata" | "nxdomain" | "referral";
  readonly aa?: boolean;
  readonly answer?: readonly string[];
  readonly authority?: readonly string[];
  readonly additional?: readonly string[];
}

const answered = (server: Endpoint, reply: Reply): Verdict => ({
  state: "answered",
  outcome: reply.outcome ?? "data",
  authoritative: reply.aa ?? false,
  records: (reply.answer ?? []).map(record),
  authority: (reply.authority ?? []).map(record),
  additional: (reply.additional ?? []).map(record),
  server,
});

/** Looks up the delegation against fake servers, keyed by `address:port`, with replies keyed by `name type`. */
async function lookUp(
  replies: Readonly<Record<string, Readonly<Record<string, Reply | "SERVFAIL">>>>,
): Promise<ParentDelegation> {
  return lookUpDelegation(pair, {
    dnsClient: {
      query: async ({ name, type, servers }) => {
        let refused: Verdict = { state: "unreachable", reason: "no reply in time" };
        for (const server of servers) {
          const reply = replies[`${server.address}:${server.port}`]?.[`${name} ${type}`];
          if (reply === "SERVFAIL") refused = { state: "refused", rcode: reply, server };
          else if (reply !== undefined) return answered(server, reply);
        }
        return refused;
      },
    },
    edgeServers: [edge],
    deadlineMs: 1000,
    signal: new AbortController().signal,
  });
}

const toParent = {
  answer: ["example.com 30 NS ns.example.com."],
  additional: ["ns.example.com 30 A 192.0.2.9"],
};
const servers = [
  "cloud.example.com 30 NS gslb-ns-us-cloud.example.com.",
  "cloud.example.com 30 NS gslb-ns-eu-cloud.example.com.",
];
const found = ["gslb-ns-eu-cloud.example.com", "gslb-ns-us-cloud.example.com"];

const cases: readonly {
  readonly name: string;
  readonly servers: Parameters<typeof lookUp>[0];
  readonly expect: readonly string[] | RegExp;
}[] = [
  {
    name: "a referral of the parent's server, on the port of the edge server",
    servers: {
      "192.0.2.53:1053": { "example.com NS": toParent },
      "192.0.2.9:1053": { "cloud.example.com NS": { outcome: "referral", authority: servers } },
    },
    expect: found,
  },
  {
    name: "D38: NS records in the answer section",
    servers: {
      "192.0.2.53:1053": { "example.com NS": toParent },
      "192.0.2.9:1053": { "cloud.example.com NS": { answer: servers } },
    },
    expect: found,
  },
  {
    name: "D38: the parent's servers without an address in the answer, and the first of them dead",
    servers: {
      "192.0.2.53:1053": {
        "example.com NS": {
          answer: ["example.com 30 NS ns1.example.net.", "example.com 30 NS ns2.example.net."],
        },
        "ns1.example.net A": { answer: ["ns1.example.net 30 A 192.0.2.8"] },
        "ns1.example.net AAAA": { outcome: "nodata" },
        "ns2.example.net A": { answer: ["ns2.example.net 30 A 192.0.2.9"] },
        "ns2.example.net AAAA": { outcome: "nodata" },
      },
      "192.0.2.9:1053": { "cloud.example.com NS": { outcome: "referral", authority: servers } },
    },
    expect: found,
  },
  {
    name: "an edge server that is the parent's own server",
    servers: {
      "192.0.2.53:1053": {
        "example.com NS": { ...toParent, aa: true },
        "cloud.example.com NS": { outcome: "referral", authority: servers },
      },
    },
    expect: found,
  },
  {
    name: "a zone that is not delegated",
    servers: {
      "192.0.2.53:1053": { "example.com NS": toParent },
      "192.0.2.9:1053": { "cloud.example.com NS": { outcome: "nxdomain" } },
    },
    expect: [],
  },
  {
    name: "a parent's server that refers to others",
    servers: {
      "192.0.2.53:1053": { "example.com NS": toParent },
      "192.0.2.9:1053": {
        "cloud.example.com NS": { outcome: "referral", authority: ["com 30 NS a.gtld.test."] },
      },
    },
    expect: /a referral for a zone other than/,
  },
  {
    name: "a parent's server that fails",
    servers: {
      "192.0.2.53:1053": { "example.com NS": toParent },
      "192.0.2.9:1053": { "cloud.example.com NS": "SERVFAIL" },
    },
    expect: /SERVFAIL/,
  },
  { name: "an unreachable edge server", servers: {}, expect: /no reply in time/ },
  {
    name: "a parent zone without servers",
    servers: { "192.0.2.53:1053": { "example.com NS": { outcome: "nxdomain" } } },
    expect: /no NS records for parent zone/,
  },
];

for (const { name, servers, expect } of cases) {
  test(`the delegation is found: ${name}`, async () => {
    const delegation = await lookUp(servers);
    if (expect instanceof RegExp) {
      assert.equal(delegation.state, "failed");
      assert.match(delegation.verdict, expect);
    } else {
      assert.equal(delegation.state, "known");
      assert.deepEqual(delegation.nameServers, expect);
    }
  });
}

test("only 16 of the parent's name servers are resolved", async () => {
  const answer = Array.from({ length: 2_000 }, (_, at) => `example.com 30 NS ns${at}.example.net`);
  const resolved = new Set<string>();
  await lookUpDelegation(pair, {
    dnsClient: {
      query: async ({ name, type }) => {
        if (type !== "NS") resolved.add(name);
        return answered(edge, type === "NS" ? { answer } : { outcome: "nxdomain" });
      },
    },
    edgeServers: [edge],
    deadlineMs: 1000,
    signal: new AbortController().signal,
  });
  assert.equal(resolved.size, 16);
});
