import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { environmentProxy } from "./environment-proxy.ts";

const proxy = "http://proxy:3128";
const cases: readonly (readonly [string, Record<string, string>, string, string | undefined])[] = [
  ["no variables", {}, "https://api:6443", undefined],
  ["https", { HTTPS_PROXY: proxy }, "https://api:6443", proxy],
  ["HTTPS_PROXY does not apply to http", { HTTPS_PROXY: proxy }, "http://api", undefined],
  ["http", { http_proxy: proxy }, "http://api", proxy],
  ["upper case first", { https_proxy: "http://a:1", HTTPS_PROXY: proxy }, "https://api", proxy],
  ["empty lower case", { https_proxy: "", HTTPS_PROXY: proxy }, "https://api", proxy],
  ["empty upper case", { https_proxy: proxy, HTTPS_PROXY: "" }, "https://api", proxy],
  ["NO_PROXY before no_proxy", { HTTPS_PROXY: proxy, NO_PROXY: "x", no_proxy: "api" }, "https://api", proxy],
  ["empty NO_PROXY", { HTTPS_PROXY: proxy, NO_PROXY: "", no_proxy: "api" }, "https://api", undefined],
  ["ALL_PROXY is not read", { ALL_PROXY: proxy }, "https://api", undefined],
  ["without a scheme", { HTTPS_PROXY: "proxy:3128" }, "https://api", proxy],
  ["this machine", { HTTPS_PROXY: proxy }, "https://127.0.1.1:6443", undefined],
  ["localhost", { HTTPS_PROXY: proxy }, "https://localhost:6443", undefined],
  ["IPv6 loopback", { HTTPS_PROXY: proxy }, "https://[::1]:6443", undefined],
  ["everything excepted", { HTTPS_PROXY: proxy, NO_PROXY: "*" }, "https://api", undefined],
  ["a name", { HTTPS_PROXY: proxy, NO_PROXY: "x, api.example.org" }, "https://api.example.org", undefined],
  ["a subdomain", { HTTPS_PROXY: proxy, NO_PROXY: "example.org" }, "https://api.Example.org", undefined],
  ["not a part of a name", { HTTPS_PROXY: proxy, NO_PROXY: "ample.org" }, "https://example.org", proxy],
  [
    "a leading dot matches subdomains",
    { HTTPS_PROXY: proxy, NO_PROXY: ".example.org" },
    "https://a.example.org",
    undefined,
  ],
  [
    "a leading dot excludes the domain itself",
    { HTTPS_PROXY: proxy, NO_PROXY: ".example.org" },
    "https://example.org",
    proxy,
  ],
  ["a star and a dot", { HTTPS_PROXY: proxy, NO_PROXY: "*.example.org" }, "https://a.example.org", undefined],
  ["an address", { HTTPS_PROXY: proxy, NO_PROXY: "10.0.0.1" }, "https://10.0.0.1:6443", undefined],
  ["a range", { HTTPS_PROXY: proxy, NO_PROXY: "10.96.0.0/12" }, "https://10.111.255.1", undefined],
  ["outside of a range", { HTTPS_PROXY: proxy, NO_PROXY: "10.96.0.0/12" }, "https://10.112.0.1", proxy],
  ["a range is for addresses", { HTTPS_PROXY: proxy, NO_PROXY: "0.0.0.0/0" }, "https://api", proxy],
  ["an IPv6 range", { HTTPS_PROXY: proxy, NO_PROXY: "fd00::/8" }, "https://[fd12::1]:6443", undefined],
  ["an IPv6 address", { HTTPS_PROXY: proxy, NO_PROXY: "fd12::1" }, "https://[fd12::1]:6443", undefined],
  [
    "an IPv6 address and port",
    { HTTPS_PROXY: proxy, NO_PROXY: "[fd12::1]:1" },
    "https://[fd12::1]:6443",
    proxy,
  ],
  ["a port", { HTTPS_PROXY: proxy, NO_PROXY: "api:6443" }, "https://api:6443", undefined],
  ["another port", { HTTPS_PROXY: proxy, NO_PROXY: "api:6443" }, "https://api", proxy],
  ["the scheme's port", { HTTPS_PROXY: proxy, NO_PROXY: "api:443" }, "https://api", undefined],
];
for (const [name, environment, origin, expected] of cases) {
  test(`the proxy of the environment: ${name}`, () => {
    assert.equal(environmentProxy(environment, origin), expected);
  });
}

for (const [noProxy, host, isProxied] of [
  ["*.example.org", "example.org", true],
  ["*example.org", "a.example.org", true],
  ["*.example.org:443", "a.example.org", false],
  ["localhost", "a.localhost", false],
  ["", "a.localhost", true],
  ["", "[::ffff:127.0.0.1]", false],
  ["0.1", "10.0.0.1", true],
  [".0.0.1", "10.0.0.1", true],
  ["10.0.0.1/33", "10.0.0.1", true],
  ["10.0.0.9/24", "10.0.0.1", false],
  ["::/0", "10.0.0.1", true],
  ["::ffff:10.0.0.1", "10.0.0.1", false],
  ["10.0.0.0/8", "[::ffff:10.0.0.1]", false],
  ["FD12:0:0::1", "[fd12::1]", false],
  ["[fd12::1]:443", "[fd12::1]", false],
  ["[fd12::1]", "[fd12::1]", true],
  ["api:", "api", false],
  [":443,,", "api.", true],
  ["bücher.example", "xn--bcher-kva.example", false],
  [".bücher.example", "a.xn--bcher-kva.example", false],
] as const) {
  test(`NO_PROXY=${noProxy}: ${host} is ${isProxied ? "proxied" : "direct"}`, () => {
    const found = environmentProxy({ HTTPS_PROXY: proxy, NO_PROXY: noProxy }, `https://${host}`);
    assert.equal(found, isProxied ? proxy : undefined);
  });
}

test("an invalid proxy URL is reported without its password, and only if it applies", () => {
  for (const HTTPS_PROXY of [
    "http://me:s3cret#@proxy:3128",
    "me:s3cret%@proxy",
    "http://me:s3cret@proxy:x",
  ]) {
    assert.throws(
      () => environmentProxy({ HTTPS_PROXY }, "https://api"),
      (error) => /HTTPS_PROXY is not a proxy URL/.test(String(error)) && !inspect(error).includes("s3cret"),
    );
    assert.equal(environmentProxy({ HTTPS_PROXY, NO_PROXY: "api" }, "https://api"), undefined);
  }
});
