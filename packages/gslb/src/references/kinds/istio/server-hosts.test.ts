import assert from "node:assert/strict";
import { test } from "node:test";
import { commonIstioHost } from "../listener-hosts.ts";
import { ServerHosts } from "./server-hosts.ts";

const names = ["a.x", "*", "A.X.", "b.x", "*.x", "", "*.a.x", "a.x", "b.a.x"];
const index = ServerHosts.of(
  names.map((name, at) => ({ hosts: [at % 2 ? name : `demo/${name}`, `other/${name}`] })),
);

test("the candidates include every entry that accepts a host, in the Gateway's order", () => {
  for (const host of [...names, "c.x", "y"]) {
    const accepts = (name: string) => commonIstioHost(name, host) !== undefined;
    assert.deepEqual(
      index
        .candidates(host, ["*", "demo"])
        .map(({ name }) => name)
        .filter(accepts),
      names.filter(accepts),
      host,
    );
  }
});

test("the entries of other hosts and namespaces are no candidates", () => {
  assert.deepEqual(
    index.candidates("b.x", ["*", "demo"]).map(({ name }) => name),
    ["*", "b.x", "*.x", "", "*.a.x"],
  );
});
