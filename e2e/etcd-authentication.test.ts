/** The etcd backend as a user who may read and write only its prefix. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { connect, type IncomingHttpHeaders } from "node:http2";
import { test } from "node:test";
import { openEtcdStorage } from "@meridian/apiserver";
import { type Logger, silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { startEtcdCluster } from "../test/support/etcd-cluster.ts";
import { peerAbsence } from "../test/support/peer-programs.ts";

/** A length-delimited protobuf field of under 128 bytes. */
function field(number: number, ...parts: readonly (string | Uint8Array)[]): Buffer {
  const value = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return Buffer.concat([Uint8Array.of((number << 3) | 2, value.length), value]);
}

const noPassword = field(3, Uint8Array.of(8, 1));
const readWrite = Uint8Array.of(8, 2);
/** Calls of etcd's Auth service. The harness's client certificate has the common name `apiserver`. */
const authSetup: readonly (readonly [method: string, ...fields: Buffer[]])[] = [
  ["UserAdd", field(1, "root"), noPassword],
  ["UserGrantRole", field(1, "root"), field(2, "root")],
  ["UserAdd", field(1, "apiserver"), noPassword],
  ["RoleAdd", field(1, "prefix")],
  [
    "RoleGrantPermission",
    field(1, "prefix"),
    field(2, readWrite, field(2, "/registry/"), field(3, "/registry0")),
  ],
  ["UserGrantRole", field(1, "apiserver"), field(2, "prefix")],
  ["AuthEnable"],
];

async function enableAuthentication(
  url: string,
  tls: { ca: string; cert: string; key: string },
): Promise<void> {
  const session = connect(url, tls);
  try {
    for (const [method, ...fields] of authSetup) {
      const message = Buffer.concat(fields);
      const stream = session.request({
        ":method": "POST",
        ":path": `/etcdserverpb.Auth/${method}`,
        "content-type": "application/grpc",
      });
      let status: IncomingHttpHeaders = {};
      for (const event of ["response", "trailers"]) stream.on(event, (headers) => (status = headers));
      stream.end(Buffer.concat([Uint8Array.of(0, 0, 0, 0, message.length), message]));
      await once(stream.resume(), "close");
      assert.equal(status["grpc-status"], "0", `${method}: ${String(status["grpc-message"])}`);
    }
  } finally {
    session.close();
  }
}

test(
  "a compaction without etcd's root role names the remedy, and keeps the watch",
  { skip: (await peerAbsence("etcd")) ?? false },
  async () => {
    await using etcd = await startEtcdCluster({ size: 1, tls: true });
    const { url } = etcd.members[0]!;
    const [ca = "", cert = "", key = ""] = await Promise.all(
      etcd.tlsFlags.map((flag) => readFile(flag.split("=")[1]!, "utf8")),
    );
    await enableAuthentication(url, { ca, cert, key });
    const warnings: string[] = [];
    const log: Logger = { ...silentLogger, warn: (message) => void warnings.push(message), child: () => log };
    await using store = await openEtcdStorage(nodeRuntime({ dataFolder: ".", log }), {
      servers: [url],
      tls: { caPem: ca, certificatePem: cert, privateKeyPem: key },
    });
    await store.create("a", Buffer.from("v"));
    await store.create("b", Buffer.from("v"));
    warnings.length = 0;
    await assert.rejects(store.compact(store.revision()), {
      message: /permission denied; compaction needs etcd's root role.*--etcd-compaction-interval 0/,
    });
    await store.create("c", Buffer.from("v"));
    assert.deepEqual(warnings, []);
  },
);
