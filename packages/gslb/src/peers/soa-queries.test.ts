import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import type { Verdict } from "@meridian/dns";
import { SoaQueries } from "./soa-queries.ts";

const timeout: Verdict = { state: "unreachable", reason: "query timed out" };
const servfail = { state: "refused", rcode: "SERVFAIL" } as Verdict;
const answer = { state: "answered", outcome: "data" } as Verdict;

for (const [name, second, expected] of [
  ["ends the query if it is answered", answer, answer],
  ["leaves the result to the original query otherwise", servfail, timeout],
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
