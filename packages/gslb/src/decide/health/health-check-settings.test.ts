import assert from "node:assert/strict";
import { test } from "node:test";
import { AnnotationReader } from "../../policy/annotation-reader.ts";
import { checkAnnotations, checkOf, type CheckSample } from "../../testdata/health-check-samples.ts";
import { checkOfHost, readHealthCheck } from "./health-check-settings.ts";

function read(sample: CheckSample) {
  const reader = new AnnotationReader(checkAnnotations(sample));
  return { check: readHealthCheck(reader), problems: reader.problems };
}

const timing = { intervalSeconds: 5, timeoutSeconds: 2, rise: 2, fall: 3 };
const http = { path: "/", statusCodes: [[200, 399]] };

const valid: readonly (readonly [CheckSample, unknown])[] = [
  [{}, undefined],
  [{ protocol: " " }, undefined],
  [
    { protocol: "http", port: "", path: "" },
    { protocol: "http", port: 80, http, ...timing },
  ],
  [{ protocol: "http" }, { protocol: "http", port: 80, http, ...timing }],
  [
    { protocol: " HTTPS\n" },
    { protocol: "https", port: 443, http: { ...http, verifyCertificate: true }, ...timing },
  ],
  [
    { protocol: "tcp", port: "5432" },
    { protocol: "tcp", port: 5432, ...timing },
  ],
  [
    {
      protocol: "https",
      port: "8443",
      path: "/a%20b?x=1&y=/",
      host: "App.Example.com.",
      "status-codes": "200 - 204, 401",
      "verify-certificate": "false",
      interval: "1m30s",
      timeout: "250ms",
      rise: "1",
      fall: "10",
    },
    {
      protocol: "https",
      port: 8443,
      http: {
        path: "/a%20b?x=1&y=/",
        host: "app.example.com",
        statusCodes: [
          [200, 204],
          [401, 401],
        ],
        verifyCertificate: false,
      },
      intervalSeconds: 90,
      timeoutSeconds: 0.25,
      rise: 1,
      fall: 10,
    },
  ],
];
for (const [sample, check] of valid)
  test(`valid check: ${JSON.stringify(sample)}`, () =>
    assert.deepEqual(read(sample), { check, problems: [] }));

const turnOff = {
  protocol: ["udp", "true"],
  port: ["0", "65536", "http", "80.5", "80@127.0.0.1"],
  path: [
    "healthz",
    "http://other/",
    "//other/",
    "/a b",
    "/a\tb",
    "/\r\nX: y",
    "/a\nb",
    "/\0",
    "/a#b",
    "/\\a",
    "/%zz",
    "/é",
    "/\u010a",
    `/${"a".repeat(1024)}`,
  ],
  host: ["a b", "a\r\nX: y", "a:80", "a/b", "me@a", "*.example.com", "[::1]", "a..b", "é.example.com"],
  "status-codes": ["2xx", "100", "600", "299-200", "200-", "200,,abc", Array(17).fill("200").join()],
  "verify-certificate": ["maybe"],
};
const useDefault = {
  interval: ["0", "999ms", "-5s", "6m", "soon"],
  timeout: ["0", "99ms", "11s"],
  rise: ["0", "11", "1.5"],
  fall: ["0", "11", "many"],
};
for (const [key, values] of Object.entries({ ...turnOff, ...useDefault }))
  test(`an invalid ${key} is reported, and ${key in turnOff ? "turns the check off" : "has its default"}`, () => {
    const [name] = Object.keys(checkAnnotations({ [key]: "" }));
    for (const value of values) {
      const { check, problems } = read({ protocol: "https", [key]: value });
      assert.deepEqual(check, key in turnOff ? undefined : checkOf({ protocol: "https" }), value);
      assert.equal(problems.length, 1, value);
      assert.match(problems[0]!, new RegExp(`^annotation ${name} is ignored .* it must be .*$`));
    }
  });

const misplaced: readonly (readonly [CheckSample, isOn: boolean, RegExp])[] = [
  [{ path: "/" }, false, /health-check-path is ignored because meridian\/health-check is not set/],
  [{ protocol: "tcp" }, false, /tcp requires meridian\/health-check-port/],
  [{ protocol: "tcp", port: "1", path: "/" }, true, /health-check-path .* does not apply to tcp/],
  [{ protocol: "http", "verify-certificate": "no" }, true, /does not apply to http/],
];
for (const [sample, isOn, problem] of misplaced)
  test(`annotations that do not fit together are reported: ${JSON.stringify(sample)}`, () => {
    const { check, problems } = read(sample);
    assert.equal(check !== undefined, isOn);
    assert.match(problems.join(), problem);
  });

test("the Host header defaults to the balanced host, or to a name that its wildcard covers", () => {
  assert.equal(checkOfHost(checkOf(), "App.example.com.").http?.host, "app.example.com");
  assert.equal(checkOfHost(checkOf(), "*.example.com").http?.host, "health-check.example.com");
  assert.equal(checkOfHost(checkOf({ host: "other" }), "*.example.com").http?.host, "other");
});
