import assert from "node:assert/strict";
import { test } from "node:test";
import { fakeSystem } from "../../testdata/fake-system.ts";
import type { Kubeconfig } from "./kubeconfig.ts";
import { loadKubeconfig } from "./load-kubeconfig.ts";

const load = (bytes: Uint8Array): Promise<Kubeconfig> =>
  loadKubeconfig({ ...fakeSystem(), readFile: async () => bytes }, { path: "/config" });

test("a kubeconfig may be UTF-16, with merge keys, YAML 1.1 booleans and a final ---", async () => {
  const text = `\ufeffcurrent-context: a
clusters:
  - { name: a, cluster: &shared { insecure-skip-tls-verify: yes } }
  - { name: b, cluster: { <<: *shared } }
users:
  - name: u
    user:
      token: |
        s3cret
---
`.replaceAll("\n", "\r\n");
  for (const bytes of [Buffer.from(text, "utf16le"), Buffer.from(text, "utf16le").swap16()]) {
    const { currentContext, clusters, users } = await load(bytes);
    assert.equal(currentContext, "a");
    assert.equal(clusters.get("b")?.flag("insecure-skip-tls-verify"), true);
    assert.equal(users.get("u")?.text("token"), "s3cret");
  }
});

test("invalid UTF-8 is an error only in a field that is used", async () => {
  const { users } = await load(
    Buffer.from("users: [{ name: u, user: { username: me, password: pä } }]", "latin1"),
  );
  assert.equal(users.get("u")?.text("username"), "me");
  assert.throws(() => users.get("u")?.text("password"), /\/config: user "u": password has invalid UTF-8/);
});
