import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { createServer } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { inspect, promisify } from "node:util";
import { environmentProxy } from "@meridian/controller";
import { silentLogger, type HttpHandler, type HttpServer, type TlsServerIdentity } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { parseInfobloxConfig } from "../../../config/infoblox-config.ts";
import { EnvironmentReader } from "../../../config/environment-reader.ts";
import { FakeGrid } from "../../../testdata/fake-grid.ts";
import { WapiClient } from "./wapi-client.ts";

const openssl = (...args: readonly string[]): Promise<unknown> => promisify(execFile)("openssl", args);
const isMissing = await openssl("version").then(
  () => false,
  () => process.env["CI"] !== "true",
);

/** A CA and a certificate for 127.0.0.1 that it issued, in PEM. */
async function issue(
  folder: string,
  name: string,
): Promise<Readonly<Record<"ca" | "certificate" | "key", string>>> {
  const file = (kind: string): string => path.join(folder, `${name}.${kind}`);
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2"];
  await openssl(
    ...["req", "-x509", ...key, "-subj", `/CN=${name}`, "-keyout", file("cakey"), "-out", file("ca")],
    ...["-addext", "keyUsage=critical,keyCertSign"],
  );
  await openssl(
    ...["req", "-x509", ...key, "-subj", "/CN=grid", "-keyout", file("key"), "-out", file("certificate")],
    ...["-CA", file("ca"), "-CAkey", file("cakey"), "-addext", "subjectAltName=IP:127.0.0.1"],
    ...["-addext", "basicConstraints=critical,CA:FALSE"],
  );
  const read = (kind: string): Promise<string> => readFile(file(kind), "utf8");
  return { ca: await read("ca"), certificate: await read("certificate"), key: await read("key") };
}

/** Like the default certificate of NIOS: self-signed, for www.infoblox.com, and without a subjectAltName. */
async function factoryCertificate(folder: string, days: number): Promise<TlsServerIdentity> {
  const [key, request, certificate] = [
    path.join(folder, "key"),
    path.join(folder, "csr"),
    path.join(folder, "crt"),
  ];
  await openssl(
    ...["req", "-new", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=www.infoblox.com"],
    ...["-keyout", key, "-out", request],
  );
  await openssl("x509", "-req", "-in", request, "-signkey", key, "-days", String(days), "-out", certificate);
  return { certificatePem: await readFile(certificate, "utf8"), privateKeyPem: await readFile(key, "utf8") };
}

describe("a grid over TLS", { skip: isMissing && "openssl is not installed" }, () => {
  let folder: string;
  let server: HttpServer;
  let grid: FakeGrid;
  let handler: HttpHandler;
  let trusted: string;
  let other: string;
  const signal = new AbortController().signal;
  const calls: string[] = [];

  const clientTrusting = (
    ca: () => string | undefined,
    settings: Readonly<Record<string, string>> = {},
  ): WapiClient => {
    const reader = new EnvironmentReader({
      INFOBLOX_GRID_HOST: "127.0.0.1",
      INFOBLOX_WAPI_PORT: String(server.local.port),
      INFOBLOX_WAPI_USERNAME: "admin",
      INFOBLOX_WAPI_PASSWORD: "secret",
      INFOBLOX_HTTP_REQUEST_TIMEOUT: "1",
      ...settings,
    });
    const runtime = nodeRuntime({ dataFolder: folder, log: silentLogger });
    return new WapiClient({
      ...runtime,
      config: parseInfobloxConfig(reader),
      readCa: async () => ca(),
      proxyFor: (origin) => environmentProxy(settings, origin),
      onCall: ({ request, success, seconds }) => calls.push(`${request} ${success} ${seconds >= 0}`),
    });
  };
  const look = (client: WapiClient): Promise<unknown> =>
    client.session(signal, (send) =>
      send({ method: "GET", path: "zone_delegated", query: { fqdn: "cloud.example.com" } }),
    );

  before(async () => {
    folder = await mkdtemp(path.join(tmpdir(), "meridian-wapi-"));
    const [issued, unrelated] = await Promise.all([issue(folder, "grid"), issue(folder, "unrelated")]);
    [trusted, other] = [issued.ca, unrelated.ca];
    grid = new FakeGrid();
    handler = grid.handler;
    server = await nodeRuntime({ dataFolder: folder, log: silentLogger }).network.serveHttp({
      address: "127.0.0.1",
      port: 0,
      bodyBytesMax: 1_000_000,
      tls: { certificatePem: issued.certificate, privateKeyPem: issued.key },
      handler: (request) => handler(request),
    });
  });
  after(async () => {
    await server?.[Symbol.asyncDispose]();
    await rm(folder, { recursive: true, force: true });
  });

  test("a grid with an untrusted certificate receives no password and no request", async () => {
    await assert.rejects(look(clientTrusting(() => undefined)), /certificate/);
    await assert.rejects(look(clientTrusting(() => other)), /certificate/);
    assert.deepEqual(grid.requests, []);
  });

  test("a trusted grid is queried, and a changed CA file takes effect at once", async () => {
    let ca = other;
    const client = clientTrusting(() => ca);
    await assert.rejects(look(client));
    ca = trusted;
    assert.deepEqual(await look(client), []);
    assert.deepEqual(grid.requests, ["GET zone_delegated", "POST logout"]);
    assert.equal(grid.openSessions, 0);
    // D53: k8gb's histogram counts every call except logout.
    assert.equal(calls.at(-1), "ZoneRead true true");
    assert.ok(calls.slice(0, -1).every((call) => call === "ZoneRead false true"));
  });

  for (const isExpired of [false, true])
    test(`${isExpired ? "an expired" : "a valid"} factory certificate needs ${isExpired ? "a pin" : "its name or a pin"}`, async () => {
      // With 0 days it expires at once.
      const tls = await factoryCertificate(folder, isExpired ? 0 : 2);
      const factory = new FakeGrid();
      await using listener = await nodeRuntime({ dataFolder: folder, log: silentLogger }).network.serveHttp({
        address: "127.0.0.1",
        port: 0,
        bodyBytesMax: 1_000_000,
        tls,
        handler: factory.handler,
      });
      const lookWith = (ca: string | undefined, settings: object): Promise<unknown> =>
        look(clientTrusting(() => ca, { INFOBLOX_WAPI_PORT: String(listener.local.port), ...settings }));
      const name = { MERIDIAN_INFOBLOX_SERVER_NAME: "www.infoblox.com" };
      const pin = (pem: string): object => ({
        MERIDIAN_INFOBLOX_CERT_SHA256: new X509Certificate(pem).fingerprint256,
      });
      const hint =
        /certificate verification failed.*MERIDIAN_INFOBLOX_SERVER_NAME, or MERIDIAN_INFOBLOX_CERT_SHA256/;
      await assert.rejects(lookWith(tls.certificatePem, {}), hint);
      await assert.rejects(lookWith(undefined, name), hint);
      await assert.rejects(lookWith(undefined, pin(other)), hint);
      assert.deepEqual(factory.requests, []);
      assert.deepEqual(await lookWith(undefined, pin(tls.certificatePem)), []);
      if (isExpired) await assert.rejects(lookWith(tls.certificatePem, name), /CERT_HAS_EXPIRED/);
      else assert.deepEqual(await lookWith(tls.certificatePem, name), []);
    });

  test("HTTPS_PROXY is used, and its password stays out of errors", async (context) => {
    const proxy = createServer().on("connect", ({ url, headers }, near) => {
      const isAllowed = headers["proxy-authorization"] === `Basic ${btoa("me:s3cret")}`;
      if (!isAllowed || url !== "grid.localhost:443") return void near.end("HTTP/1.1 407 No\r\n\r\n");
      const far = connect(server.local.port, "127.0.0.1", () => near.write("HTTP/1.1 200 OK\r\n\r\n"));
      near.on("error", () => far.destroy()).pipe(far);
      far.on("error", () => near.destroy()).pipe(near);
    });
    await once(proxy.listen(0, "127.0.0.1"), "listening");
    context.after(() => proxy.close());
    const through = (password: string): WapiClient =>
      clientTrusting(() => trusted, {
        INFOBLOX_GRID_HOST: "grid.localhost",
        INFOBLOX_WAPI_PORT: "443",
        MERIDIAN_INFOBLOX_SERVER_NAME: "127.0.0.1",
        HTTPS_PROXY: `me:${password}@127.0.0.1:${(proxy.address() as AddressInfo).port}`,
      });
    assert.deepEqual(await look(through("s3cret")), []);
    await assert.rejects(
      look(through("wr0ng")),
      (error) => /407/.test(String(error)) && !inspect(error).includes("wr0ng"),
    );
  });

  test("a request times out after INFOBLOX_HTTP_REQUEST_TIMEOUT, and the error names the grid", async () => {
    handler = () => new Promise(() => {});
    await assert.rejects(
      look(clientTrusting(() => trusted)),
      /GET zone_delegated at 127.0.0.1 timed out after 1 s/,
    );
  });
});
