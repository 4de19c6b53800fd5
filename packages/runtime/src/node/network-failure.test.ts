import assert from "node:assert/strict";
import { describe, it } from "node:test";

import { NetworkError } from "../network.ts";
import { networkFailure } from "./network-failure.ts";

describe("networkFailure", () => {
  const cases: readonly { cause: unknown; code: string; says: RegExp }[] = [
    { cause: nodeError("EADDRINUSE"), code: "AddressInUse", says: /choose another port/ },
    { cause: nodeError("EADDRNOTAVAIL"), code: "AddressNotAvailable", says: /address not available/ },
    { cause: nodeError("EACCES"), code: "PermissionDenied", says: /port above 1023/ },
    { cause: nodeError("EPERM"), code: "PermissionDenied", says: /firewall/ },
    { cause: nodeError("ECONNREFUSED"), code: "Refused", says: /connection refused/ },
    { cause: nodeError("EHOSTUNREACH"), code: "Unreachable", says: /routes/ },
    { cause: nodeError("ENOTFOUND"), code: "Unreachable", says: /host not found/ },
    { cause: nodeError("EMFILE"), code: "Unreachable", says: /raise the limits/ },
    { cause: nodeError("ETIMEDOUT"), code: "Timeout", says: /timed out/ },
    { cause: nodeError("ECONNRESET"), code: "Broken", says: /connection lost/ },
    { cause: nodeError("DEPTH_ZERO_SELF_SIGNED_CERT"), code: "Broken", says: /check the CA/ },
    { cause: nodeError("ERR_TLS_CERT_ALTNAME_INVALID"), code: "Broken", says: /certificate's names/ },
    {
      cause: new AggregateError([nodeError("ECONNREFUSED"), nodeError("ETIMEDOUT")]),
      code: "Refused",
      says: /connection refused/,
    },
    { cause: new Error("something else"), code: "Broken", says: /something else/ },
    { cause: "no error at all", code: "Broken", says: /no error at all/ },
  ];
  for (const { cause, code, says } of cases) {
    it(`maps ${describeCause(cause)} to ${code}`, () => {
      const error = networkFailure("cannot listen on 127.0.0.1:53", cause);
      assert.equal(error.code, code);
      assert.equal(error.cause, cause);
      assert.match(error.message, /^cannot listen on 127\.0\.0\.1:53: /);
      assert.match(error.message, says);
      assert.doesNotMatch(error.message, /\n/);
    });
  }

  it("returns a NetworkError unchanged", () => {
    const error = new NetworkError("Closed", "closed");
    assert.equal(networkFailure("cannot do it", error), error);
  });
});

function nodeError(code: string): Error {
  return Object.assign(new Error(`${code}: it failed`), { code });
}

function describeCause(cause: unknown): string {
  if (cause instanceof AggregateError) return "several errors";
  return cause instanceof Error ? cause.message : String(cause);
}
