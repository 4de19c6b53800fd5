import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import { connect, type AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, describe, test } from "node:test";
import { clientFromEnvironment } from "@meridian/controller";
import { configMapType } from "@meridian/kube";
import { silentLogger } from "@meridian/runtime";
import { nodeLocalSystem, nodeRuntime } from "@meridian/runtime/node";
import { installed, run } from "../support/command.ts";
import { TestAuthority } from "../support/test-authority.ts";

// kubectl and Meridian's client must choose the same credentials and the same proxy.

const skip = !(await installed("kubectl")) && "kubectl is not installed";
const folder = await mkdtemp(path.join(tmpdir(), "meridian-kubeconfig-"));
const runtime = nodeRuntime({ dataFolder: folder, log: silentLogger });
const authority = await TestAuthority.create(folder);
await authority.issueClient("ada", []);
await writeFile(path.join(folder, "token"), "from-file\n");

/** What the proxy and the server saw of the current request. */
const seen = new Set<string>();
const server = await runtime.network.serveHttp({
  address: "127.0.0.1",
  port: 0,
  bodyBytesMax: 1000,
  tls: { ...(await authority.issueServer("server", ["127.0.0.1"])), clientCaPem: authority.certificatePem },
  async handler({ headers, clientCertificate }) {
    for (const value of [clientCertificate?.commonName, headers["authorization"]]) if (value) seen.add(value);
    return {
      status: 200,
      headers: { "content-type": "application/json" },
      body: Buffer.from('{"metadata":{"name":"a"}}'),
    };
  },
});
const proxy = createServer().on("connect", ({ headers }, near) => {
  seen.add(`proxy ${atob(headers["proxy-authorization"]?.slice("Basic ".length) ?? "")}`);
  const far = connect(server.local.port, "127.0.0.1", () => near.write("HTTP/1.1 200 OK\r\n\r\n"));
  near.on("error", () => far.destroy()).pipe(far);
  far.on("error", () => near.destroy()).pipe(near);
});
await once(proxy.listen(0, "127.0.0.1"), "listening");
after(async () => {
  proxy.close();
  await server[Symbol.asyncDispose]();
  await rm(folder, { recursive: true, force: true });
});

interface Setup {
  readonly user: object;
  readonly host?: string;
  readonly variables?: Readonly<Record<string, string>>;
}

async function assertBoth({ user, host = "127.0.0.1", variables }: Setup, expected: string): Promise<void> {
  const KUBECONFIG = path.join(folder, "config");
  const cluster = {
    server: `https://${host}:${server.local.port}`,
    "certificate-authority": "ca.crt",
    "tls-server-name": "127.0.0.1",
  };
  const kubeconfig = {
    "current-context": "c",
    contexts: [{ name: "c", context: { cluster: "c", user: "u" } }],
    clusters: [{ name: "c", cluster }],
    users: [{ name: "u", user }],
  };
  await writeFile(KUBECONFIG, JSON.stringify(kubeconfig));
  const environment = { PATH: process.env["PATH"] ?? "", HOME: folder, KUBECONFIG, ...variables };
  const clients = {
    async kubectl() {
      const assignments = Object.entries(environment).map((pair) => pair.join("="));
      assert.equal((await run("env", ["-i", ...assignments, "kubectl", "get", "--raw", "/"])).code, 0);
    },
    async meridian() {
      await using client = await clientFromEnvironment(runtime, { system: nodeLocalSystem(environment) });
      await client.get(configMapType, { namespace: "n", name: "a" });
    },
  };
  for (const [name, request] of Object.entries(clients)) {
    seen.clear();
    const outcome = await request().then(
      () => [...seen].join(", "),
      () => "rejected",
    );
    assert.equal(outcome, expected, name);
  }
}

describe("credentials", { skip }, () => {
  const apiVersion = "client.authentication.k8s.io/v1beta1";
  const output = JSON.stringify({ apiVersion, kind: "ExecCredential", status: { token: "from-plugin" } });
  const config = { "client-id": "kube", "idp-issuer-url": "https://127.0.0.1:1" };
  const parts = {
    token: { token: "inline" },
    tokenFile: { tokenFile: "token" },
    missingTokenFile: { tokenFile: "missing" },
    password: { username: "me", password: "pw" },
    certificate: { "client-certificate": "ada.crt" },
    key: { "client-key": "ada.key" },
    exec: { exec: { apiVersion, command: "echo", args: [output] } },
    promptingExec: { exec: { apiVersion, command: "false", interactiveMode: "Always" } },
    oidc: { "auth-provider": { name: "oidc", config } },
  };
  const cases: readonly (readonly [readonly (keyof typeof parts)[], string])[] = [
    [["exec"], "Bearer from-plugin"],
    [["token", "exec"], "Bearer inline"],
    [["token", "promptingExec"], "Bearer inline"],
    [["tokenFile", "exec"], "Bearer from-file"],
    [["password", "exec"], `Basic ${btoa("me:pw")}`],
    [["certificate", "key", "exec"], "ada"],
    [["key", "exec"], "Bearer from-plugin"],
    [["certificate", "key", "token"], "ada, Bearer inline"],
    [["token", "oidc"], "Bearer inline"],
    [["password", "oidc"], `Basic ${btoa("me:pw")}`],
    [["token", "tokenFile"], "Bearer from-file"],
    [["token", "missingTokenFile"], "Bearer inline"],
    [["missingTokenFile", "exec"], "rejected"],
    [["token", "password"], "rejected"],
    [["tokenFile", "password"], "rejected"],
    [["token", "exec", "oidc"], "rejected"],
    [["certificate", "token"], "rejected"],
  ];
  for (const [names, expected] of cases)
    test(`${names.join(" + ")}: ${expected}`, () =>
      assertBoth({ user: Object.assign({}, ...names.map((name) => parts[name])) }, expected));
});

describe("proxy variables", { skip }, () => {
  const as = (user: string): string => `${user}:p%40ss@127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const [chosen, other] = [`http://${as("chosen")}`, `http://${as("other")}`];
  for (const [name, variables] of Object.entries({
    "upper case wins": { HTTPS_PROXY: chosen, https_proxy: other, HTTP_PROXY: other },
    "empty lower case": { HTTPS_PROXY: chosen, https_proxy: "" },
    "empty upper case": { HTTPS_PROXY: "", https_proxy: chosen },
    "no scheme": { HTTPS_PROXY: as("chosen") },
    "a wildcard covers only subdomains": { HTTPS_PROXY: chosen, NO_PROXY: "*.api.localhost" },
    "NO_PROXY hides no_proxy": { HTTPS_PROXY: chosen, NO_PROXY: "x", no_proxy: "*" },
  }))
    test(name, () =>
      assertBoth({ user: { token: "t" }, host: "api.localhost", variables }, "proxy chosen:p@ss, Bearer t"),
    );
});
