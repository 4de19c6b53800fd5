import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingHttpHeaders } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { after, test } from "node:test";
import { gunzipSync } from "node:zlib";
import { parseOperatorConfig } from "@meridian/gslb";
import { ClosingStack, silentLogger } from "@meridian/runtime";
import { openTracer } from "./open-tracer.ts";

interface Export {
  readonly path: string | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

let received: Export[] = [];
const collector = createServer((request, response) => {
  void buffer(request).then((body) => {
    received.push({ path: request.url, headers: request.headers, body });
    if (request.url === "/denied") response.writeHead(401).end(JSON.stringify(request.headers));
    else if (request.url !== "/slow") response.end();
    return undefined;
  });
});
await once(collector.listen(0, "127.0.0.1"), "listening");
after(() => collector.close().closeAllConnections());
const address = `127.0.0.1:${(collector.address() as AddressInfo).port}`;

/** Ends two spans under these variables. Returns what the collector received and what was logged as a warning. */
async function trace(variables: Readonly<Record<string, string>>) {
  const original = process.env;
  process.env = {
    CLUSTER_GEO_TAG: "eu",
    EDGE_DNS_SERVERS: "127.0.0.1",
    TRACING_ENABLED: "true",
    OTEL_EXPORTER_OTLP_ENDPOINT: address,
    ...variables,
  };
  received = [];
  const warnings: string[] = [];
  const warn = (message: string, fields?: object): void =>
    void warnings.push(`${message} ${JSON.stringify(fields)}`);
  const closing = new ClosingStack();
  try {
    const tracer = await openTracer(parseOperatorConfig(process.env).config, closing, {
      ...silentLogger,
      warn,
    });
    for (const name of ["Reconcile", "Reconcile"]) tracer?.start(name).end();
  } finally {
    await closing.close();
    process.env = original;
  }
  return { exports: received, warnings };
}

const json = "/v1/traces application/json";
const protobuf = "/v1/traces application/x-protobuf";
const cases: readonly (readonly [
  Readonly<Record<string, string>>,
  exported: readonly string[],
  warning?: RegExp,
])[] = [
  [{}, [json]],
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: `http://${address}/base/` }, [`/base${json}`]],
  [{ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `http://${address}/spans` }, ["/spans application/json"]],
  [{ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `http://${address}` }, ["/ application/json"]],
  [{ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "", OTEL_EXPORTER_OTLP_PROTOCOL: "", OTEL_LOG_LEVEL: "" }, [json]],
  [{ OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "me:s3cret@localhost" }, [json], /must be an http or https URL/],
  [{ OTEL_EXPORTER_OTLP_PROTOCOL: "http/protobuf" }, [protobuf]],
  [{ OTEL_EXPORTER_OTLP_PROTOCOL: "grpc", OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: "http/protobuf" }, [protobuf]],
  [{ OTEL_EXPORTER_OTLP_PROTOCOL: "grpc" }, [json], /OTEL_EXPORTER_OTLP_PROTOCOL.*must be http/],
  [{ OTEL_SDK_DISABLED: "TRUE" }, []],
  [{ OTEL_TRACES_EXPORTER: "none" }, []],
  [{ OTEL_TRACES_EXPORTER: "zipkin" }, [json], /OTEL_TRACES_EXPORTER.*must be otlp or none/],
  [{ OTEL_TRACES_SAMPLER: "traceidratio", OTEL_TRACES_SAMPLER_ARG: "0" }, []],
  [{ OTEL_TRACES_SAMPLER: "always_on", TRACING_SAMPLING_RATIO: "0" }, [], /takes precedence/],
  [{ OTEL_TRACES_SAMPLER: "xray" }, [json], /OTEL_TRACES_SAMPLER.*invalid/],
  [{ OTEL_TRACES_SAMPLER: "parentbased_always_off" }, []],
  [{ OTEL_TRACES_SAMPLER: "traceidratio", OTEL_TRACES_SAMPLER_ARG: "2" }, [json], /_ARG.*from 0 to 1/],
  [{ OTEL_BSP_MAX_EXPORT_BATCH_SIZE: "1" }, [json, json]],
  [{ OTEL_BSP_MAX_EXPORT_BATCH_SIZE: "0" }, [json], /BATCH_SIZE.*at least 1/],
  [{ OTEL_BSP_MAX_QUEUE_SIZE: "many" }, [json], /OTEL_BSP_MAX_QUEUE_SIZE.*must be a number/],
  [{ OTEL_RESOURCE_ATTRIBUTES: "s3cret" }, [json], /OTEL_RESOURCE_ATTRIBUTES.*must be key=value/],
  [{ OTEL_EXPORTER_OTLP_CERTIFICATE: "missing.pem" }, [json], /Failed to read root certificate/],
  [{ OTEL_EXPORTER_OTLP_METRICS_HEADERS: "key=s3cret" }, [json], /METRICS_HEADERS.*not supported/],
  [
    { OTEL_EXPORTER_OTLP_HEADERS: "Authorization: Basic s3cret==" },
    [],
    /cannot export.*ERR_INVALID_HTTP_TOKEN/,
  ],
  [
    {
      OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: `http://me:s3cret@${address}/denied`,
      OTEL_EXPORTER_OTLP_HEADERS: "key=s3cret",
      OTEL_BSP_MAX_EXPORT_BATCH_SIZE: "1",
    },
    ["/denied application/json", "/denied application/json"],
    /cannot export spans.*401/,
  ],
];
for (const [variables, exported, warning] of cases)
  test(JSON.stringify(variables).replace(address, "collector"), async () => {
    const { exports, warnings } = await trace(variables);
    assert.deepEqual(
      exports.map(({ path, headers }) => `${path} ${headers["content-type"]}`),
      exported,
    );
    assert.equal(warnings.length, warning === undefined ? 0 : 1, warnings.join("\n"));
    assert.match(warnings.join(), warning ?? /^$/);
    assert.doesNotMatch(warnings.join(), /s3cret/);
  });

for (const [variables, serviceName] of [
  [{ OTEL_RESOURCE_ATTRIBUTES: "k8s.pod.name=a%2Cb" }, "k8gb"],
  [{ OTEL_RESOURCE_ATTRIBUTES: "k8s.pod.name=a%2Cb,service.name=listed" }, "listed"],
  [
    { OTEL_RESOURCE_ATTRIBUTES: "k8s.pod.name=a%2Cb,service.name=listed", OTEL_SERVICE_NAME: "named" },
    "named",
  ],
] as const)
  test(`resource attributes are merged, with service.name ${serviceName}`, async () => {
    const { exports } = await trace(variables);
    const attributes: { key: string; value: { stringValue: string } }[] = JSON.parse(String(exports[0]?.body))
      .resourceSpans[0].resource.attributes;
    const valueOf = (name: string) => attributes.find(({ key }) => key === name)?.value.stringValue;
    assert.deepEqual(["service.name", "k8s.pod.name", "meridian.geo_tag"].map(valueOf), [
      serviceName,
      "a,b",
      "eu",
    ]);
  });

test("protobuf exports carry the headers and are compressed on request", async () => {
  const { exports } = await trace({
    OTEL_EXPORTER_OTLP_PROTOCOL: "http/protobuf",
    OTEL_EXPORTER_OTLP_COMPRESSION: "gzip",
    OTEL_EXPORTER_OTLP_TRACES_HEADERS: "authorization=Bearer%20t",
  });
  assert.equal(exports[0]?.headers.authorization, "Bearer t");
  // Span.name is field 5, of 9 bytes here.
  assert.ok(gunzipSync(exports[0].body).includes("\x2a\x09Reconcile"));
});

test("OTEL_EXPORTER_OTLP_TIMEOUT replaces the default of 5 s", { timeout: 4000 }, async () => {
  const url = `http://${address}/slow`;
  const { warnings } = await trace({
    OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: url,
    OTEL_EXPORTER_OTLP_TIMEOUT: "50",
  });
  assert.match(warnings.join(), /cannot export spans.*timed out/);
});

test("an endpoint with a password is rejected without showing it", () => {
  const { problems } = parseOperatorConfig({ OTEL_EXPORTER_OTLP_ENDPOINT: "https://me:s3cret@collector" });
  assert.match(JSON.stringify(problems), /OTEL_EXPORTER_OTLP_HEADERS/);
  assert.doesNotMatch(JSON.stringify(problems), /s3cret/);
});
