import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { delimiter, join } from "node:path";
import { after, test } from "node:test";

import type { HttpClientOptions } from "../network.ts";
import { NodeHttpClient } from "./node-http-client.ts";
import { createTestCertificates, type PemIdentity } from "./testdata/test-certificates.ts";

const [inFile, inDirectory, extra, unknown] = await Promise.all([
  createTestCertificates("file"),
  createTestCertificates("directory"),
  createTestCertificates("extra"),
  createTestCertificates("unknown"),
]);
const folder = await mkdtemp(join(tmpdir(), "meridian-trust-"));
after(() => rm(folder, { recursive: true, force: true }));
await mkdir(join(folder, "certs/subdirectory"), { recursive: true });
const malformed = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";
await writeFile(join(folder, "bundle.pem"), malformed + inFile.caPem);
await writeFile(join(folder, "certs/company.crt"), inDirectory.caPem);
await writeFile(join(folder, "extra.pem"), extra.caPem);
Object.assign(process.env, {
  SSL_CERT_FILE: join(folder, "bundle.pem"),
  SSL_CERT_DIR: [join(folder, "missing"), join(folder, "certs")].join(delimiter),
  NODE_EXTRA_CA_CERTS: join(folder, "extra.pem"),
});

/** Sends one request per identity to an HTTP/1.1 server that presents each in turn, on a new connection. */
async function requestEach(
  identities: readonly PemIdentity[],
  tls: HttpClientOptions["tls"] = {},
): Promise<void> {
  const server = createServer((_, response) => response.setHeader("connection", "close").end());
  await once(server.listen(0, "127.0.0.1"), "listening");
  const origin = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  try {
    await using client = new NodeHttpClient({ origin, tls });
    for (const { certificatePem: cert, privateKeyPem: key } of identities) {
      server.setSecureContext({ cert, key });
      await client.request({ method: "GET", target: "/" });
    }
  } finally {
    server.close();
  }
}

const rejected = /certificate verification failed/;

test("the system's CAs are trusted by default, and no others", async () => {
  for (const { server } of [inFile, inDirectory, extra]) await requestEach([server]);
  await requestEach([inFile.server], inFile.client);
  await assert.rejects(requestEach([unknown.server]), rejected);
  await assert.rejects(requestEach([inFile.server], { serverName: "other.test" }), rejected);
});

test("caPem replaces the system's CAs", async () => {
  await assert.rejects(requestEach([inFile.server], { caPem: unknown.caPem }), rejected);
});

test("a pin is checked on every connection, and a trusted CA does not override it", async () => {
  const pinnedSha256 = [new X509Certificate(unknown.server.certificatePem).fingerprint256];
  await requestEach([unknown.server, unknown.server], { pinnedSha256, serverName: "other.test" });
  await assert.rejects(requestEach([unknown.server, inFile.server], { pinnedSha256 }), /is not pinned/);
  await assert.rejects(requestEach([inFile.server], { pinnedSha256: [] }), /is not pinned/);
});
