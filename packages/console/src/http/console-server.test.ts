import assert from "node:assert/strict";
import { test } from "node:test";
import type { DrainPreview, FailbackPreview, Fleet, HostDetail } from "@meridian/gslb/diagnosis";
import type { HttpResponse } from "@meridian/runtime";
import { Simulation } from "@meridian/runtime/sim";
import { respondText } from "@meridian/web/internal";
import type { ConsoleBackend } from "../console-backend.ts";
import type { Fault, FleetUpdate } from "../console-protocol.ts";
import { startConsoleServer } from "./console-server.ts";

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
const done = { done: true, messages: [], warnings: [] };
const eu = { cluster: "eu" };
const stop = { fault: { kind: "cluster", ...eu }, active: true };
const posts = {
  "api/query": { host: "a", type: "A" },
  "api/drain-preview": { action: "drain", ...eu },
  "api/drain": eu,
  "api/undrain": eu,
  "api/failback-preview": { host: "a" },
  "api/failback": { host: "a" },
  "api/fault": stop,
};
const gets = ["api/events", "api/host?name=a"];
const documents = ["", "lab", "assets/a.js", "lab/state"];
const routes: readonly (readonly [string, unknown?])[] = [
  ...Object.entries(posts),
  ...gets.map((path) => [path] as const),
];

/** A console with the token `secret`, whose backend records its calls. */
function fixture(overrides: Partial<ConsoleBackend> = {}) {
  const { runtime } = new Simulation({ seed: 1 }).node({ name: "console", addresses: ["10.0.0.1"] });
  const calls: unknown[] = [];
  const faults: Fault[] = [];
  const record =
    <T>(result: T) =>
    (given: unknown): Promise<T> => {
      calls.push(given);
      return Promise.resolve(result);
    };
  const { handler } = startConsoleServer(runtime, {
    isToken: (given) => given === "secret",
    page: new Map(["console.html", "index.html", "assets/a.js"].map((name) => [name, encoder.encode(name)])),
    lab: ({ target }) => record(respondText(200, target))(target),
    backend: {
      view: {
        fleet: () => ({ summary: "fine" }) as Fleet,
        rows: () => [],
        subscribe: () => () => {},
        host: record({} as HostDetail),
        timeline: record({ entries: [], missing: [] }),
      },
      query: record([]),
      preview: (change) => ({ summary: String(calls.push(change)) }) as DrainPreview,
      drain: record(done),
      undrain: record(done),
      failback: {
        preview: (request) => ({ summary: String(calls.push(request)) }) as FailbackPreview,
        request: record(done),
      },
      faults: {
        list: () => Promise.resolve([...faults]),
        set: (fault) => Promise.resolve(void faults.push(fault)),
      },
      ...overrides,
    },
  });
  const send = (
    target: string,
    body?: unknown,
    headers: Record<string, string> = {},
  ): Promise<HttpResponse> =>
    handler({
      method: body === undefined ? "GET" : "POST",
      target,
      headers: { host: "127.0.0.1:8090", "content-type": "application/json", ...headers },
      body: encoder.encode(typeof body === "string" ? body : JSON.stringify(body)),
      client: { address: "127.0.0.1", port: 1 },
      signal: new AbortController().signal,
    });
  return { send, calls, faults };
}

const textOf = ({ body }: HttpResponse): string => decoder.decode(body as Uint8Array).trim();

async function firstEvent({
  body,
}: HttpResponse): Promise<{ readonly id: string; readonly update: FleetUpdate }> {
  for await (const chunk of body as AsyncIterable<Uint8Array>) {
    const [, id, data] = /^event: fleet\nid: (.*)\ndata: (.*)\n\n$/.exec(decoder.decode(chunk)) ?? [];
    if (id !== undefined) return { id, update: JSON.parse(data!) as FleetUpdate };
  }
  assert.fail("the stream ended");
}

test("the pages and every route are served under the token, with a CSP that allows nothing inline or outside", async () => {
  const { send } = fixture();
  const pages = await Promise.all(documents.map((path) => send(`/secret/${path}`)));
  assert.deepEqual(pages.map(textOf), ["console.html", "index.html", "assets/a.js", "/lab/state"]);
  for (const { status, headers } of [
    ...pages,
    ...(await Promise.all(routes.map(([path, body]) => send(`/secret/${path}`, body)))),
  ]) {
    assert.equal(status, 200);
    assert.match(
      headers["content-security-policy"]!,
      /^default-src 'none'; script-src 'self'; style-src 'self'; .*frame-ancestors 'none'/,
    );
    assert.doesNotMatch(headers["content-security-policy"]!, /unsafe|\*|:/);
    assert.deepEqual([headers["referrer-policy"], headers["cache-control"]], ["no-referrer", "no-store"]);
  }
  assert.equal((await send("/secret")).headers["location"], "/secret/");
});

test("without the token or with a foreign Host header, nothing is served and nothing is done", async () => {
  const { send, calls, faults } = fixture();
  for (const [path, body] of [...routes, ...documents.map((each) => [each])]) {
    const refused = [
      ...["/", "//", "/secre/", "/secrets/", "/SECRET/", "/x/../secret/", "/?/secret/"].map((prefix) =>
        send(prefix + path, body),
      ),
      ...["rebound.example", "127.0.0.1.example:8090", ""].map((host) =>
        send(`/secret/${path}`, body, { host }),
      ),
    ];
    for (const response of await Promise.all(refused)) {
      assert.equal(response.status, 403, path);
      assert.doesNotMatch(JSON.stringify([response.headers, textOf(response)]), /secret/);
    }
  }
  assert.deepEqual([calls, faults], [[], []]);
});

test("cross-site requests, forms and actions by GET are refused", async () => {
  const { send, calls, faults } = fixture();
  const foreign = [
    ...["http://other.example", "http://127.0.0.1:8091", "null"].map((origin) => ({ origin })),
    ...["cross-site", "same-site"].map((site) => ({ "sec-fetch-site": site })),
  ];
  for (const [path, body] of routes)
    for (const headers of foreign)
      assert.equal((await send(`/secret/${path}`, body, headers)).status, 403, path);
  for (const [path, body] of Object.entries(posts)) {
    assert.equal((await send(`/secret/${path}`, body, { "content-type": "text/plain" })).status, 415);
    assert.equal((await send(`/secret/${path}`)).status, 405);
  }
  assert.deepEqual([calls, faults], [[], []]);
});

test("a body of the wrong shape is refused: it never widens a drain or names a DNS server", async () => {
  const { send, calls } = fixture();
  const cases: readonly (readonly [string, unknown, RegExp])[] = [
    ["drain", "{", /expected a JSON object/],
    ["drain", { ...eu, host: "a" }, /unknown field/],
    ...[[], null, "a", [1]].map((hosts) => ["drain", { ...eu, hosts }, /hosts must be a list/] as const),
    ["drain", { ...eu, duration: 30 }, /duration must be a string/],
    ["undrain", {}, /cluster must be a string/],
    ["query", { host: "a", type: "A", server: "127.0.0.1:9" }, /unknown field/],
    ["query", { host: "a", type: "AXFR" }, /type must be one of A, AAAA/],
    ["fault", { fault: { kind: "link", ...eu }, active: true }, /peer must be a string/],
  ];
  for (const [path, body, message] of cases) {
    const response = await send(`/secret/api/${path}`, body);
    assert.equal(response.status, 400);
    assert.match(textOf(response), message);
  }
  assert.deepEqual(calls, []);
});

test("a failed action is reported with its message, and real clusters have no faults", async () => {
  const failure = Object.assign(new Error("forbidden"), { code: "RequestFailed" });
  const { send } = fixture({ faults: undefined, drain: () => Promise.reject(failure) });
  const response = await send("/secret/api/drain", eu);
  assert.deepEqual([response.status, textOf(response)], [502, '{"error":"forbidden"}']);
  assert.equal((await send("/secret/api/fault", stop)).status, 404);
  assert.equal((await firstEvent(await send("/secret/api/events"))).update.faults, undefined);
});

test("an action that RBAC denies is 403", async () => {
  const failure = Object.assign(new Error("forbidden", { cause: { code: 403 } }), { code: "RequestFailed" });
  const { send } = fixture({ drain: () => Promise.reject(failure) });
  const response = await send("/secret/api/drain", eu);
  assert.deepEqual([response.status, textOf(response)], [403, '{"error":"forbidden"}']);
});

test("the stream resumes from the header or the query, with what changed meanwhile", async () => {
  const { send } = fixture();
  const { id, update } = await firstEvent(await send("/secret/api/events"));
  assert.deepEqual([update.reset, update.fleet, update.faults], [true, { summary: "fine" }, []]);
  await send("/secret/api/fault", stop);
  for (const response of [
    send(`/secret/api/events?after=${id}`),
    send("/secret/api/events?after=old", undefined, { "last-event-id": id }),
  ]) {
    const { reset, fleet, faults } = (await firstEvent(await response)).update;
    assert.deepEqual([reset, fleet, faults], [false, undefined, [stop.fault]]);
  }
});
