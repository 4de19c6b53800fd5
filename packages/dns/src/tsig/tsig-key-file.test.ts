import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { inspect } from "node:util";
import { parseTsigKeyFile } from "./tsig-key-file.ts";

const secret = "c2VjcmV0IHNlY3JldCBzZWNyZXQ=";
const key = {
  name: "ci",
  algorithm: "hmac-sha256",
  secret: new TextEncoder().encode("secret secret secret"),
};

test("a key file may be UTF-16 or Latin-1, with CRLF and capitals", () => {
  const text = `# Zürich\r\nKEY "CI." {\r\n Algorithm HMAC-SHA256;\r\n Secret "${secret}";\r\n};\r\n`;
  for (const bytes of [Buffer.from(`\ufeff${text}`, "utf16le"), Buffer.from(text, "latin1")])
    assert.deepEqual(parseTsigKeyFile(bytes), [key]);
});

test("a repeated field is a warning", () => {
  const warnings: string[] = [];
  const text = `key ci { algorithm hmac-sha256; secret "old";\nsecret "${secret}"; };`;
  assert.deepEqual(
    parseTsigKeyFile(text, (message) => warnings.push(message)),
    [key],
  );
  assert.deepEqual(warnings, ["line 2: duplicate secret; the last one is used"]);
});

test("a comment may touch a word, and an unclosed one is part of the word", () => {
  const text = `key/* " */ci#"\n{algorithm hmac-sha256// x\n;secret a/*b; secret "${secret}";};`;
  assert.deepEqual(parseTsigKeyFile(text), [key]);
});

test("a 1 MB key file is rejected within a 16 MiB heap", () => {
  const script = `
    import { parseTsigKeyFile } from ${JSON.stringify(import.meta.resolve("./tsig-key-file.js"))};
    for (const unit of [";", '""', "/* "])
      try { parseTsigKeyFile(unit.repeat(1e6 / unit.length)); } catch (error) { console.log(error.message.split(";")[0]); }`;
  const output = execFileSync(process.execPath, [
    "--max-old-space-size=16",
    "--input-type=module",
    "-e",
    script,
  ]);
  assert.equal(String(output), 'line 1: expected "key"\n'.repeat(3));
});

test("an error does not repeat a long algorithm", () => {
  for (const algorithm of ["x".repeat(1e6), `hmac-sha256-${"1".repeat(1e6)}`])
    assert.throws(() => parseTsigKeyFile(`key ci { algorithm ${algorithm}; secret "${secret}"; };`), {
      message: /^line 1: the algorithm of key ci is not supported; .{0,99}$/,
    });
});

for (const [text, message] of [
  [`hmac-sha256:ci:${secret}`, /^line 1: expected "key"/],
  [`/* a\nb */ key ci {\n"${secret}"; };`, /^line 3: expected "algorithm" or "secret"/],
  [`key ci { algorithm hmac-sha256; secret = "${secret}"; };`, /^line 1: expected ";"/],
  [`\nkey ci { algorithm "${secret}"; secret hmac-sha256; };`, /^line 2: the algorithm of key ci/],
  [`key "${secret}" { algorithm hmac-sha256; };`, /^line 1: the key has no secret/],
  [`key "${secret.repeat(3)}" { algorithm hmac-sha256; secret "${secret}"; };`, /not a valid domain name/],
  [`key ci { algorithm hmac-sha256; secret "${`${secret} `.repeat(3_000)}"; };`, /exceeds 65536 characters/],
] as const)
  test(`a key file error has no secret: ${message.source}`, () => {
    assert.throws(() => parseTsigKeyFile(text), { code: "BadKey", message });
    assert.throws(
      () => parseTsigKeyFile(text),
      (error) => !/c2VjcmV0/i.test(inspect(error)),
    );
  });
