import assert from "node:assert/strict";
import test from "node:test";
import { add, openFixture, rcode } from "../testdata/update-fixture.ts";
import { composeUpdate, type UpdateChange } from "./compose-update.ts";
import type { UpdateRule } from "./update-policy.ts";

const rules: readonly {
  readonly name: string;
  readonly rule: Omit<UpdateRule, "key">;
  readonly change: UpdateChange;
  readonly allowed: boolean;
}[] = [
  {
    name: "exact allows its name",
    rule: { match: "exact", name: "WWW.u.test" },
    change: add("www.u.test", "A", "192.0.2.7"),
    allowed: true,
  },
  {
    name: "exact allows nothing below",
    rule: { match: "exact", name: "www.u.test" },
    change: add("x.www.u.test", "A", "192.0.2.7"),
    allowed: false,
  },
  {
    name: "subdomain allows the name and below",
    rule: { match: "subdomain", name: "www.u.test" },
    change: add("x.www.u.test", "A", "192.0.2.7"),
    allowed: true,
  },
  {
    name: "subdomain does not allow a sibling",
    rule: { match: "subdomain", name: "www.u.test" },
    change: add("xwww.u.test", "A", "192.0.2.7"),
    allowed: false,
  },
  {
    name: "self allows the key's own name",
    rule: { match: "self" },
    change: add("k.u.test", "A", "192.0.2.7"),
    allowed: true,
  },
  {
    name: "self allows no other",
    rule: { match: "self" },
    change: add("www.u.test", "A", "192.0.2.7"),
    allowed: false,
  },
  {
    name: "without types NS is not allowed",
    rule: { match: "subdomain" },
    change: add("cloud.u.test", "NS", "ns.example."),
    allowed: false,
  },
  {
    name: "without types SOA is not allowed",
    rule: { match: "subdomain" },
    change: add("u.test", "SOA", "m. r. 500 1 2 3 4"),
    allowed: false,
  },
  {
    name: "listed types are allowed",
    rule: { match: "subdomain", types: ["ns"] },
    change: add("cloud.u.test", "NS", "ns.example."),
    allowed: true,
  },
  {
    name: "unlisted types are refused",
    rule: { match: "subdomain", types: ["NS"] },
    change: add("www.u.test", "A", "192.0.2.7"),
    allowed: false,
  },
  {
    name: "deleting a name is refused if one of its types is not allowed",
    rule: { match: "subdomain", types: ["A"] },
    change: { kind: "deleteName", name: "www.u.test" },
    allowed: false,
  },
  {
    name: "deleting a name succeeds if all of its types are allowed",
    rule: { match: "subdomain", types: ["A", "AAAA"] },
    change: { kind: "deleteName", name: "www.u.test" },
    allowed: true,
  },
];
for (const { name, rule, change, allowed } of rules) {
  test(`policy: ${name}`, async () => {
    const key = rule.match === "self" ? "k.u.test" : "k";
    const { send, zone } = await openFixture({ rules: [{ key, ...rule }] });
    const message = composeUpdate({ zone: "u.test", prerequisites: [], changes: [change] });
    assert.equal(await send(message, key), allowed ? rcode.noError : rcode.refused);
    assert.equal(zone.serial, allowed ? 101 : 100);
  });
}

test("a key without a rule is refused before its prerequisites are checked", async () => {
  const { send } = await openFixture();
  const message = composeUpdate({
    zone: "u.test",
    prerequisites: [{ kind: "nameInUse", name: "nope.u.test" }],
    changes: [],
  });
  assert.equal(await send(message, "other"), rcode.refused);
});

test("an exact rule without a name is rejected", async () => {
  await assert.rejects(openFixture({ rules: [{ key: "k", match: "exact" }] }), { code: "BadName" });
});
