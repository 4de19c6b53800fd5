import assert from "node:assert/strict";
import { X509Certificate } from "node:crypto";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { prepareAuthority, prepareClusterFolder, type PreparedFolder } from "./cluster-folder.ts";

const root = await mkdtemp(join(tmpdir(), "meridian-folder-"));
after(() => rm(root, { recursive: true, force: true }));
const runtime = nodeRuntime({ dataFolder: root, log: silentLogger });
const authority = await prepareAuthority(runtime, root);

function prepare(name: string, otherAddresses: readonly string[] = []): Promise<PreparedFolder> {
  const wanted = {
    name,
    address: "127.0.10.1",
    otherAddresses,
    server: "https://127.0.10.1:6443",
    authority,
  };
  return prepareClusterFolder(runtime, join(root, name), wanted);
}

test("a token is kept, and regenerated if its file is missing", async () => {
  const { token } = await prepare("kept");
  assert.equal((await prepare("kept")).token, token);
  await writeFile(join(root, "kept", "token"), "\n");
  assert.notEqual((await prepare("kept")).token, token);
});

test("damaged certificates are replaced", async () => {
  const before = await prepare("damaged");
  await writeFile(join(root, "damaged", "tls.crt"), "not { a certificate");
  const after = await prepare("damaged");
  assert.notEqual(after.server.certificatePem, before.server.certificatePem);
  assert.equal(await readFile(join(root, "damaged", "tls.crt"), "utf8"), after.server.certificatePem);
});

test("a certificate is reissued only if it lacks an address", async () => {
  await prepare("addresses");
  const { certificatePem } = (await prepare("addresses", ["192.0.2.1"])).server;
  for (const address of ["127.0.10.1", "192.0.2.1"])
    assert.ok(new X509Certificate(certificatePem).checkIP(address));
  assert.equal((await prepare("addresses", ["192.0.2.1"])).server.certificatePem, certificatePem);
});

test("a warning is logged when a CA is replaced, but not when the first is created", async (t) => {
  const folder = await mkdtemp(join(root, "ca-"));
  const warn = t.mock.fn();
  const logging = { ...runtime, log: { ...silentLogger, warn } };
  await prepareAuthority(logging, folder);
  assert.equal(warn.mock.callCount(), 0);
  await rm(join(folder, "ca.key"));
  await prepareAuthority(logging, folder);
  assert.match(JSON.stringify(warn.mock.calls[0]?.arguments), /replacing the CA.*ca\.key/);
});

test("an invalid or unreadable token file is reported with a remedy", async () => {
  await mkdir(join(root, "odd"));
  await writeFile(join(root, "odd", "token"), "not { a token");
  await assert.rejects(prepare("odd"), {
    code: "BadFile",
    message: `${join(root, "odd", "token")} does not contain a valid bearer token; restore the file, or remove it to generate a new token`,
  });
  await rm(join(root, "odd", "token"));
  await mkdir(join(root, "odd", "token"));
  await assert.rejects(prepare("odd"), { code: "BadFile", message: /cannot read .*token \(EISDIR\)/ });
  await rm(join(root, "odd", "token"), { recursive: true });
  await mkdir(join(root, "odd", "kubeconfig"));
  await assert.rejects(prepare("odd"), {
    code: "FolderUnusable",
    message: /cannot write .*kubeconfig \(EISDIR\)/,
  });
});
