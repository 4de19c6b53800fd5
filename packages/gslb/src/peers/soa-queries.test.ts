import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { Verdict } from "@meridian/dns";
import { SoaQueries } from "./soa-queries.ts";

const timeout: Verdict = { state: "unreachable", reason: "query timed out" };
const nxdomain = { state: "answered", outcome: "nxdomain", records: [] } as unknown as Verdict;
const records = [{ type: "SOA", data: "ns. hostmaster. 7 30 5 20 30" }];
const withSerial = { state: "answered", outcome: "data", records } as unknown as Verdict;

for (const [name, second, expected] of [
  ["ends the query if it returns a serial", withSerial, withSerial],
  ["leaves the result to the original query otherwise", nxdomain, timeout],
] as const)
  test(`a resent SOA query ${name}`, async () => {
    const sent: { respond: (verdict: Verdict) => void; signal: AbortSignal | undefined }[] = [];
    const queries = new SoaQueries({
      query: ({ signal }) => new Promise((respond) => sent.push({ respond, signal })),
    });
    const { signal } = new AbortController();
    const result = queries.query({
      name: "example.com",
      type: "SOA",
      servers: [],
      deadlineMs: 2_000,
      signal,
    });
    queries.resend();
    sent[1]!.respond(second);
    await setImmediate();
    sent[0]!.respond(timeout);
    assert.equal(await result, expected);
    queries.resend();
    assert.deepEqual(
      sent.map((query) => query.signal?.aborted),
      [true, true],
    );
  });
