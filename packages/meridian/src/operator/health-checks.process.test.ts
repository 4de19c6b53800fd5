import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer as createHttpServer, type RequestListener } from "node:http";
import {
  createServer as createHttp2Server,
  type Http2ServerRequest,
  type Http2ServerResponse,
} from "node:http2";
import { createServer as createHttpsServer } from "node:https";
import { connect, createServer, type AddressInfo, type Server, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { TLSSocket } from "node:tls";
import type { KubeClient } from "@meridian/controller";
import { DnsClient } from "@meridian/dns";
import { customResourceDefinitions, dnsEndpointType, gslbType } from "@meridian/gslb";
import { findCondition, ingressType, namespaceType, type Condition, type KubeObject } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { createCertificateAuthority, createServerIdentity } from "../data-folder/certificate-authority.ts";
import { queryAddresses } from "../playground/probe.ts";
import { createBackend, createIngress } from "../testdata/demo-objects.ts";
import { eventually } from "../testdata/eventually.ts";
import { freePort } from "../testdata/free-port.ts";
import { startCommand, type StartedCommand } from "../testdata/started-command.ts";
import { startTestCluster } from "../testing/index.ts";

// Two `meridian operator` processes. Only eu runs checks, and only of 127.0.0.1.

const [allowed, outside, usAddress] = ["127.0.0.1", "127.0.0.2", "127.0.0.3"];
const tags = ["eu", "us"] as const;
type Tag = (typeof tags)[number];

const root = await mkdtemp(join(tmpdir(), "meridian-checks-"));
const runtime = nodeRuntime({ dataFolder: root, log: silentLogger });
const dnsClient = new DnsClient(runtime, { from: allowed });
const authority = await createCertificateAuthority(runtime);
const dnsPorts = { eu: await freePort(), us: await freePort() };
const metricsPorts = { eu: await freePort(), us: await freePort() };
const clusters = new Map<Tag, { readonly client: KubeClient; readonly kubeconfig: string }>();
const operators = new Map<Tag, StartedCommand>();
const cleanUps: (() => unknown)[] = [];
const proxy = await listen(createServer());

before(async () => {
  await writeFile(join(root, "ca.crt"), authority.certificatePem);
  await Promise.all(tags.map(startCluster));
});

after(async () => {
  for (const cleanUp of cleanUps.toReversed()) await cleanUp();
  await dnsClient[Symbol.asyncDispose]();
  await rm(root, { recursive: true, force: true });
});

async function startCluster(tag: Tag): Promise<void> {
  const { client, kubeconfig, stop } = await startTestCluster({ crds: customResourceDefinitions });
  cleanUps.push(stop);
  clusters.set(tag, { client, kubeconfig });
  await client.create(namespaceType, { apiVersion: "v1", kind: "Namespace", metadata: { name: "k8gb" } });
  await createBackend(client, "app");
  await startOperator(tag);
}

async function startOperator(tag: Tag): Promise<void> {
  const peer = tag === "eu" ? "us" : "eu";
  const options = ["--kubeconfig", clusters.get(tag)!.kubeconfig, "--listen", `${allowed}:${dnsPorts[tag]}`];
  const operator = await startCommand(["operator", ...options, "--datapath", "dgram"], /"at":/, {
    CLUSTER_GEO_TAG: tag,
    EXT_GSLB_CLUSTERS_GEO_TAGS: peer,
    MERIDIAN_PEERS: `${peer}=${allowed}:${dnsPorts[peer]}`,
    DNS_ZONES: "example.com:cloud.example.com:30",
    EDGE_DNS_SERVERS: `${allowed}:${dnsPorts[tag]}`,
    MERIDIAN_DNS_ADDRESSES: allowed,
    METRICS_ADDRESS: `${allowed}:${metricsPorts[tag]}`,
    RECONCILE_REQUEUE_SECONDS: "1",
    LOG_FORMAT: "json",
    MERIDIAN_HEALTH_CHECK_NETWORKS: tag === "eu" ? `${allowed}/32` : "",
    MERIDIAN_HEALTH_CHECK_ALLOW: "headers,body,proxy-protocol",
    NODE_EXTRA_CA_CERTS: join(root, "ca.crt"),
    HTTP_PROXY: `http://${allowed}:${proxy.port}`,
    http_proxy: `http://${allowed}:${proxy.port}`,
  });
  operators.set(tag, operator);
  cleanUps.push(operator.kill);
}

/** Starts a server on a loopback address, and records its connections. */
async function listen(server: Server, { address = allowed, port = 0 } = {}) {
  const sockets: Socket[] = [];
  server.on("connection", (socket) => sockets.push(socket.on("error", () => {})));
  await once(server.listen(port, address), "listening");
  const close = (): void => {
    server.close();
    for (const socket of sockets) socket.destroy();
  };
  cleanUps.push(close);
  return { port: (server.address() as AddressInfo).port, sockets, close };
}

/** Creates an annotated Ingress for `<name>.cloud.example.com`, with eu as the primary and the fastest check. */
async function deploy(
  name: string,
  check: Readonly<Record<string, string | number>>,
  {
    tag = "eu",
    addresses = allowed,
    more,
  }: { readonly tag?: Tag; readonly addresses?: string; readonly more?: object } = {},
): Promise<void> {
  const { protocol = "http", ...settings } = { interval: "1s", rise: 1, fall: 1, ...check } as typeof check;
  const annotations = {
    "k8gb.io/strategy": "failover",
    "k8gb.io/primary-geotag": "eu",
    "k8gb.io/exposed-ip-addresses": addresses,
    "meridian/health-check": String(protocol),
    ...more,
    ...Object.fromEntries(
      Object.entries(settings).map(([key, value]) => [`meridian/health-check-${key}`, String(value)]),
    ),
  };
  await createIngress(clusters.get(tag)!.client, name, { service: "app", annotations });
}

async function answer(tag: Tag, name: string): Promise<string> {
  const server = { address: allowed, port: dnsPorts[tag] };
  return (await queryAddresses(dnsClient, { server, name: `${name}.cloud.example.com`, type: "A" })).addresses
    .toSorted()
    .join();
}

function bothAnswer(name: string, expected: string): Promise<void> {
  return eventually(`${name} is answered with ${expected}`, async () => {
    for (const tag of tags) assert.equal(await answer(tag, name), expected);
  });
}

function reports(name: string, expected: RegExp, tag: Tag = "eu"): Promise<void> {
  return eventually(`${name} reports ${expected}`, async () => {
    const { status } = await clusters
      .get(tag)!
      .client.get<KubeObject & { status?: { conditions?: Condition[] } }>(gslbType, {
        namespace: "demo",
        name,
      });
    const condition = findCondition(status?.conditions, "HealthChecksPassing");
    assert.match(`${condition?.reason}: ${condition?.message}`, expected);
  });
}

function passes(name: string): Promise<void> {
  return eventually(`${name} passes`, async () => {
    const metrics = await (await fetch(`http://${allowed}:${metricsPorts.eu}/metrics`)).text();
    assert.match(
      metrics,
      new RegExp(`^meridian_gslb_health_check_addresses\\{.*name="${name}".*state="passing"\\} 1$`, "m"),
    );
    assert.match(metrics, /^meridian_health_check_probes_total\{outcome="responded"\} [1-9]/m);
  });
}

test("an HTTP probe sends the host and path, follows no redirect, uses no proxy and waits for no body", async () => {
  const target = await listen(createServer());
  const requests = new Set<string>();
  const ingress = await listen(
    createHttpServer(({ method, url, headers }, response) => {
      requests.add(`${method} ${url} ${headers.host}`);
      response
        .writeHead(302, { location: `http://${allowed}:${target.port}/` })
        .write("a body without an end");
    }),
  );
  await deploy("redirect", { port: ingress.port, path: "/healthz?full=1" });
  await deploy("strict", { port: ingress.port, host: "other.example.com", "status-codes": 200 });
  await passes("redirect");
  await reports("strict", /fails at 127\.0\.0\.1 \(unexpected status code\)$/);
  assert.deepEqual(
    requests,
    new Set(["GET /healthz?full=1 redirect.cloud.example.com", "GET / other.example.com"]),
  );
  assert.deepEqual([target.sockets.length, proxy.sockets.length], [0, 0]);
});

test("an HTTPS probe sends SNI, and verifies the name and the CA unless told not to", async () => {
  const names = new Set<string>();
  const respond: RequestListener = ({ socket, headers }, response) => {
    names.add(`${(socket as TLSSocket).servername} ${headers.host}`);
    response.end();
  };
  // These certificates are valid for localhost.
  const listenTls = async (issuer: typeof authority) => {
    const identity = await createServerIdentity(runtime, issuer, {
      commonName: "ingress",
      addresses: [allowed],
    });
    return listen(createHttpsServer({ cert: identity.certificatePem, key: identity.privateKeyPem }, respond));
  };
  const trusted = { protocol: "https", port: (await listenTls(authority)).port };
  const untrusted = {
    protocol: "https",
    port: (await listenTls(await createCertificateAuthority(runtime))).port,
  };
  await deploy("verified", { ...trusted, host: "localhost" });
  await deploy("wrong-name", trusted);
  await deploy("wrong-ca", { ...untrusted, host: "localhost" });
  await deploy("unverified", { ...untrusted, "verify-certificate": "false" });
  for (const name of ["verified", "unverified"]) await passes(name);
  for (const name of ["wrong-name", "wrong-ca"]) await reports(name, /\(certificate not accepted\)$/);
  assert.deepEqual(
    names,
    new Set(["localhost localhost", "unverified.cloud.example.com unverified.cloud.example.com"]),
  );
});

test("a host that waits for its first certificate resolves, although its HTTPS check fails", async () => {
  const identity = await createServerIdentity(runtime, authority, { commonName: "default", addresses: [] });
  const ingress = await listen(
    createHttpsServer({ cert: identity.certificatePem, key: identity.privateKeyPem }),
  );
  const check = { protocol: "https", port: ingress.port };
  await deploy("requested", check, { more: { "cert-manager.io/cluster-issuer": "letsencrypt" } });
  await deploy("unrequested", check);
  for (const name of ["requested", "unrequested"])
    await deploy(name, check, { tag: "us", addresses: usAddress });
  await reports("requested", /^AwaitingCertificate: /);
  await bothAnswer("unrequested", usAddress);
  await bothAnswer("requested", allowed);
});

test("a probe sends its headers and matches a chunked body, and the values are stored nowhere", async () => {
  const { port } = await listen(
    createHttpServer(({ headers }, response) => {
      const body = Buffer.from(
        headers.authorization === "Bearer s3cret" && headers["user-agent"] === "mine"
          ? "état: prêt"
          : "denied",
      );
      for (const byte of body) response.write(Buffer.of(byte));
      response.end();
    }),
  );
  await deploy("matched", {
    port,
    body: "état: prêt",
    headers: "Authorization: Bearer s3cret\r\nUser-Agent: mine\n",
  });
  await deploy("mismatched", { port, body: "état: prêt" });
  await deploy("smuggled", { port, headers: "Authorization: Bearer s3cret\nContent-Length: 5" });
  await passes("matched");
  await reports("mismatched", /\(unexpected body\)$/);
  const { client } = clusters.get("eu")!;
  const stored = await eventually("the invalid headers are reported", async () => {
    const gslbs = (await client.list<KubeObject & { status?: object }>(gslbType)).items.map(
      ({ status }) => status,
    );
    const text = JSON.stringify([gslbs, (await client.list(dnsEndpointType)).items]);
    assert.match(text, /health-check-headers is ignored because it is invalid/);
    assert.match(text, /User-Agent/);
    return text;
  });
  assert.doesNotMatch(stored, /s3cret/);
});

test("a gRPC probe passes only for SERVING", async () => {
  const respond = async (request: Http2ServerRequest, response: Http2ServerResponse): Promise<void> => {
    const message = Buffer.concat(await request.toArray())
      .subarray(7)
      .toString();
    const status = { "": 1, "shop.Cart": 1, "shop.Stock": 2 }[message];
    response.setHeader("content-type", "application/grpc");
    // This response is decoded in several steps.
    if (message === "shop.Cart") response.setHeader("content-security-policy", "x".repeat(4_000));
    response.addTrailers({
      "grpc-status": request.url === "/grpc.health.v1.Health/Check" && status ? "0" : "5",
    });
    if (message !== "shop.Cart") return void response.end(Buffer.of(0, 0, 0, 0, 2, 8, status ?? 1));
    // One frame for each byte.
    for (const byte of [0, 0, 0, 0, 2, 8, 1])
      await new Promise((resolve) => response.write(Buffer.of(byte), resolve));
    response.end();
  };
  const server = createHttp2Server((request, response) => void respond(request, response));
  const check = { protocol: "grpc", port: (await listen(server.on("sessionError", () => {}))).port };
  await deploy("grpc", check);
  for (const service of ["Cart", "Stock", "Unknown"])
    await deploy(service.toLowerCase(), { ...check, "grpc-service": `shop.${service}` });
  await deploy("not-grpc", {
    ...check,
    port: (await listen(createHttpServer((_request, response) => response.end()))).port,
  });
  for (const name of ["grpc", "cart"]) await passes(name);
  for (const name of ["stock", "unknown"]) await reports(name, /\(not serving\)$/);
  await reports("not-grpc", /\(no response\)$/);
});

test("a PROXY header names the real endpoints, and comes before the TLS handshake", async () => {
  const identity = await createServerIdentity(runtime, authority, {
    commonName: "ingress",
    addresses: [allowed],
  });
  const respond: RequestListener = (_request, response) => response.end();
  const backends = {
    http: await listen(createHttpServer(respond)),
    https: await listen(
      createHttpsServer({ cert: identity.certificatePem, key: identity.privateKeyPem }, respond),
    ),
  };
  const hex = (port = 0): string => port.toString(16).padStart(4, "0");
  const headers = {
    v1: (socket: Socket) =>
      Buffer.from(`PROXY TCP4 ${allowed} ${allowed} ${socket.remotePort} ${socket.localPort}\r\n`),
    v2: (socket: Socket) =>
      Buffer.from(
        `0d0a0d0a000d0a515549540a2111000c7f0000017f000001${hex(socket.remotePort)}${hex(socket.localPort)}`,
        "hex",
      ),
  };
  for (const [version, protocol] of [
    ["v1", "http"],
    ["v2", "https"],
  ] as const) {
    const balancer = createServer((socket) =>
      socket.once("data", (chunk: Buffer) => {
        const header = headers[version](socket);
        if (!chunk.subarray(0, header.length).equals(header)) return void socket.destroy();
        const backend = connect(backends[protocol].port, allowed).on("error", () => {});
        backend.write(chunk.subarray(header.length));
        socket.pipe(backend).pipe(socket);
      }),
    );
    await deploy(version, {
      protocol,
      port: (await listen(balancer)).port,
      host: "localhost",
      "proxy-protocol": version,
    });
  }
  for (const name of ["v1", "v2"]) await passes(name);
});

test("a server that hangs passes a TCP check, fails the others, and is left no open connection", async () => {
  const { port, sockets } = await listen(createServer((socket) => socket.resume()));
  await deploy("tcp", { protocol: "tcp", port });
  for (const protocol of ["http", "https"]) await deploy(protocol, { protocol, port, timeout: "200ms" });
  await passes("tcp");
  for (const name of ["http", "https"]) await reports(name, /\(no response\)$/);
  const opened = [...sockets];
  await eventually("the connections are closed", () => assert.ok(opened.every(({ destroyed }) => destroyed)));
});

test("an address outside the listed networks gets no connection in any spelling, and stays in the answer", async () => {
  const inside = await listen(createServer());
  const guarded = await listen(createServer(), { address: outside, port: inside.port });
  const check = { protocol: "tcp", port: inside.port };
  await deploy("guard", check, { addresses: `${allowed},${outside}` });
  await deploy("mapped", check, { addresses: `::ffff:${outside}` });
  await deploy("disabled", check, { tag: "us", addresses: outside });
  await reports("guard", /^AddressNotAllowed: .*: 127\.0\.0\.2;/);
  await reports("mapped", /^AddressNotAllowed/);
  await reports("disabled", /^HealthChecksDisabled/, "us");
  const count = inside.sockets.length;
  await eventually("two more intervals have passed", () => assert.ok(inside.sockets.length >= count + 3));
  assert.equal(guarded.sockets.length, 0);
  assert.equal(await answer("eu", "guard"), `${allowed},${outside}`);
});

test("both clusters fail over when the primary's ingress dies, stay there across a restart, and fail back", async () => {
  const startIngress = (port = 0) =>
    listen(
      createHttpServer((_request, response) => response.end()),
      { port },
    );
  const { port, close } = await startIngress();
  const check = { port, rise: 2, fall: 2 };
  await deploy("shop", check);
  await deploy("shop", check, { tag: "us", addresses: usAddress });
  await passes("shop");
  await bothAnswer("shop", allowed);

  close();
  await bothAnswer("shop", usAddress);
  await reports(
    "shop",
    /^HealthCheckFailing: shop\.cloud\.example\.com: the HTTP check of \/ on port \d+ fails/,
  );
  assert.match(operators.get("eu")!.printed(), /ECONNREFUSED/);
  const { client } = clusters.get("eu")!;
  const shop = { namespace: "demo", name: "shop" };
  await eventually("the failure is stored", async () =>
    assert.match(
      JSON.stringify(await client.get(dnsEndpointType, shop)),
      /"failing-127\.0\.0\.1":"no response"/,
    ),
  );

  await operators.get("eu")!.kill();
  const failing = await listen(
    createServer((socket) => socket.destroy()),
    { port },
  );
  const { metadata } = await client.get(dnsEndpointType, shop);
  await startOperator("eu");
  while (failing.sockets.length === 0) assert.notEqual(await answer("eu", "shop"), allowed);
  assert.equal((await client.get(dnsEndpointType, shop)).metadata.resourceVersion, metadata.resourceVersion);

  failing.close();
  await startIngress(port);
  await bothAnswer("shop", allowed);
  await reports("shop", /^HealthChecksPassing/);
});

test("probes stop when the Gslb is deleted", async () => {
  const [deleted, kept] = [await listen(createServer()), await listen(createServer())];
  await deploy("deleted", { protocol: "tcp", port: deleted.port });
  await deploy("kept", { protocol: "tcp", port: kept.port });
  await passes("deleted");
  await clusters.get("eu")!.client.delete(ingressType, { namespace: "demo", name: "deleted" });
  await eventually("the host is gone", async () => assert.equal(await answer("eu", "deleted"), ""));
  const nextProbes = (count: number, from = kept.sockets.length) =>
    eventually("the other check is probed", () => assert.ok(kept.sockets.length >= from + count));
  await nextProbes(1);
  const count = deleted.sockets.length;
  await nextProbes(2);
  assert.equal(deleted.sockets.length, count);
});
