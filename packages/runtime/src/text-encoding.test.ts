import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { describe, it } from "node:test";
import { decodeText, toUtf8 } from "./text-encoding.ts";

const text = "city: Zürich\nmood: 😀\n";
const utf16 = (content: string): Buffer => Buffer.from(content, "utf16le");

describe("text encodings", () => {
  for (const [name, bytes] of [
    ["UTF-8", Buffer.from(text)],
    ["UTF-8 with a BOM", Buffer.from(`\ufeff${text}`)],
    ["UTF-16LE", utf16(text)],
    ["UTF-16LE with a BOM", utf16(`\ufeff${text}`)],
    ["UTF-16BE", utf16(text).swap16()],
    ["UTF-16BE with a BOM", utf16(`\ufeff${text}`).swap16()],
  ] as const) {
    it(`reads ${name}`, () => {
      assert.deepEqual([...toUtf8(bytes)], [...Buffer.from(text)]);
      assert.equal(decodeText(bytes), text);
    });
  }

  it("toUtf8 leaves Latin-1, CRLF and empty input unchanged", () => {
    for (const bytes of [Buffer.from("Zürich\r\n", "latin1"), Buffer.alloc(0)])
      assert.equal(toUtf8(bytes), bytes);
  });

  it("decodeText turns CRLF into LF", () => {
    assert.equal(decodeText(utf16("a\r\nb\r\n")), "a\nb\n");
  });

  it("decodeText turns a lone CR into LF, and does not change its input", () => {
    const bytes = Buffer.from("\ré\r\r\n\n\r");
    assert.equal(decodeText(bytes), "\né\n\n\n\n");
    assert.equal(bytes.toString(), "\ré\r\r\n\n\r");
  });

  it("decodeText reads 2 MB of carriage returns within a 16 MiB heap", () => {
    const script = `
      import { decodeText } from ${JSON.stringify(import.meta.resolve("./text-encoding.js"))};
      for (const unit of ["\\r", "a\\r\\n"]) console.log(decodeText(Buffer.alloc(2_100_000, unit)).length);`;
    const flags = ["--max-old-space-size=16", "--input-type=module"];
    assert.equal(String(execFileSync(process.execPath, [...flags, "-e", script])), "2100000\n1400000\n");
  });

  it("decodeText reports the line of invalid bytes without quoting it", () => {
    const latin1 = Buffer.from("a\nb\npassword: Zürich\n", "latin1");
    assert.throws(() => decodeText(latin1), {
      line: 3,
      message: "line 3: invalid UTF-8 (possibly Latin-1 or Windows-1252); save the file as UTF-8",
    });
    assert.equal(decodeText(latin1, { lossy: true }), "a\nb\npassword: Z\ufffdrich\n");
  });

  it("decodeText rejects truncated UTF-16, and UTF-16 appended to UTF-8", () => {
    assert.throws(() => decodeText(utf16("\ufeffab").subarray(0, 5)), /line 1: .*UTF-16/);
    assert.throws(() => decodeText(Buffer.concat([Buffer.from("a\n"), utf16("b\n")])), /line 2: .*UTF-16/);
  });
});
