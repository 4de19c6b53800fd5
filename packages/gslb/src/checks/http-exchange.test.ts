import assert from "node:assert/strict";
import { test } from "node:test";
import type { TcpConnection } from "@meridian/runtime";
import { httpExchange } from "./http-exchange.ts";

const chunked = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";

for (const [name, response, isFound] of [
  ["across chunks", `${chunked}3;x=y\r\n\nre\r\nA\r\nady\n456789\r\n`, true],
  ["in a trailer", `${chunked}2\r\nre\r\n0\r\nX: ready\r\n\r\n`, false],
  ["after an invalid chunk size", `${chunked}x\r\nready`, false],
  ["after an informational response", "HTTP/1.1 103\r\n\r\nHTTP/1.1 200\r\n\r\nready", true],
  ["after bare line feeds", "HTTP/1.0 200 OK\nContent-Length: 5\n\nready", true],
  ["in a header", "HTTP/1.1 200\r\nX: ready\r\nContent-Length: 0\r\n\r\n", false],
  ["past the content length", "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nready", false],
] as const)
  test(`text ${name} ${isFound ? "is" : "is not"} found, whatever the size of the reads`, async () => {
    for (let size = 1; size <= response.length; size++) {
      async function* reads() {
        for (let at = 0; at < response.length; at += size) yield Buffer.from(response.slice(at, at + size));
        assert.fail("the check waits for the connection to close");
      }
      const connection = { write: async () => {}, received: reads() } as unknown as TcpConnection;
      assert.deepEqual(await httpExchange(connection, { host: "a.x", path: "/", body: "ready" }), {
        kind: "responded",
        status: 200,
        ...(!isFound && { mismatch: "unexpected body" }),
      });
    }
  });
