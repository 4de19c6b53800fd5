import assert from "node:assert/strict";
import { test } from "node:test";
import { parseTokenFile, readTokenFile } from "./token-file.ts";

test("a single token belongs to an administrator", () => {
  assert.equal(parseTokenFile("a,$b;,c!", "f")[0]?.token, "a,$b;,c!");
  assert.deepEqual(parseTokenFile(" s3cret \n\n", "f"), [
    { token: "s3cret", username: "admin", groups: ["system:masters"] },
  ]);
});

test("kube-apiserver's CSV gives each token its user and groups", () => {
  assert.deepEqual(parseTokenFile('# CI\none,ann,1,"system:masters,dev"\n\n,,,\n"two", bob, 2\n', "f"), [
    { token: "one", username: "ann", groups: ["system:masters", "dev"] },
    { token: "two", username: "bob", groups: [] },
  ]);
  assert.deepEqual(parseTokenFile("one,ann,1", "f"), [{ token: "one", username: "ann", groups: [] }]);
});

for (const [text, message] of [
  ["\n", /^f contains no token/],
  ["s3cret\ns3cret2\n", /^f:1: expected a file with a single token/],
  ['s3cret;ann;1;"dev"\n', /^f:1: /],
  ["s3cret;ann;1;system:masters\n", /^f:1: expected a file with a single token/],
  ['a,ann,1\ns3cret,bob,2,"dev\n', /^f:2: .*quote/],
  ["token,user,uid\ns3cret,ann,1\n", /^f:1: this is a header row/],
  ["s3cret,ann,1,dev,ops\n", /^f:1: put several groups in one pair of quotes/],
  ["s3cret,ann,1\ns3cret,bob,2\n", /^f:2: duplicate token/],
  ["\n\n# a\n\ns3cret,,1", /^f:5: the user name is empty/],
  ["s3cret,,1\n", /^f:1: the user name is empty/],
] as const)
  test(`the token file ${JSON.stringify(text)} is refused without its token`, () => {
    assert.throws(() => parseTokenFile(text, "f"), { code: "BadFile", message });
    assert.throws(
      () => parseTokenFile(text, "f"),
      (error: Error) => !error.message.includes("s3cret"),
    );
  });

test("a missing token file is reported as missing", async () => {
  await assert.rejects(readTokenFile("no/such/tokens.csv"), /no\/such\/tokens\.csv: no such file/);
});

test("a line, the number of tokens and the file's size are limited", async () => {
  const rows = Array.from({ length: 100_001 }, (_, index) => `${index},ann,1\n`).join("");
  assert.throws(() => parseTokenFile(rows, "f"), /f:100001: .*limit of 100000 tokens/);
  assert.throws(
    () => parseTokenFile(`a,ann,1${",".repeat(65_536)}`, "f"),
    /f:1: .*limit of 65536 characters/,
  );
  await assert.rejects(readTokenFile("/dev/zero"), /\/dev\/zero .*limit of 4 MiB; make it smaller/);
});
