import assert from "node:assert/strict";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import test from "node:test";
import { silentLogger } from "@meridian/runtime";
import { nodeRuntime } from "@meridian/runtime/node";
import { readZoneFile } from "./read-zone-file.ts";

const { clock } = nodeRuntime({ dataFolder: tmpdir(), log: silentLogger });
const head = "@ 60 SOA ns.example. host 1 2 3 4 5\n@ NS ns.example.\n";

/** Reads the file `zone`, and returns the errors and warnings with paths relative to its folder. */
async function messagesOf(files: Readonly<Record<string, string>>): Promise<string[]> {
  const folder = await mkdtemp(join(tmpdir(), "meridian-include-"));
  try {
    for (const [name, text] of Object.entries(files)) {
      await mkdir(dirname(join(folder, name)), { recursive: true });
      await writeFile(join(folder, name), name === "zone" ? head + text : text);
    }
    const messages: string[] = [];
    const log = { ...silentLogger, warn: (message: string) => void messages.push(`warning: ${message}`) };
    const file = { path: join(folder, "zone"), at: "--zone-file" };
    await readZoneFile({ clock, log }, { file, origin: "p.test", choices: [] }, messages);
    return messages.map((message) => message.replaceAll(`${folder}/`, ""));
  } finally {
    await rm(folder, { recursive: true });
  }
}

const nested = Object.fromEntries(Array.from({ length: 12 }, (_, at) => [`n${at}`, `$INCLUDE n${at + 1}\n`]));

const cases: readonly (readonly [string, Readonly<Record<string, string>>, RegExp])[] = [
  ["an error in an included file", { zone: "$INCLUDE é", é: "a TXT a\nb A 1" }, /^é:2: "1" is not an IPv4/],
  ["an error after an included file", { zone: "$INCLUDE a\nb A 1", a: "\n\n" }, /^zone:4: "1" is not/],
  ["a warning in an included file", { zone: "$INCLUDE a", a: "\n@ NS ns" }, /^warning: a:2: name server/],
  ["a missing file", { zone: "$INCLUDE absent" }, /^zone:3: \$INCLUDE absent: no such file/],
  ["a directory", { zone: "$INCLUDE d", "d/a": "" }, /^zone:3: .* d is not a regular file/],
  [
    "an ambiguous name",
    { zone: "$INCLUDE d/a", "d/a": "$INCLUDE b", "d/b": "", b: "" },
    /^d\/a:1: .* both d\/b and b/,
  ],
  ["a cycle", { zone: "$INCLUDE a", a: "$INCLUDE ./zone" }, /^a:1: .* includes itself/],
  ["deep nesting", { zone: "$INCLUDE n0", ...nested }, /^n9:1: .* limit of 10;/],
  ["many directives", { zone: "$INCLUDE a\n".repeat(1_001), a: "" }, /^zone:1003: .* limit of 1000 /],
  [
    "much repetition",
    { zone: "$INCLUDE a\n".repeat(99), a: `;${"x".repeat(500_000)}` },
    /^zone:37: .* 16 MiB/,
  ],
  [
    "a key file, which is not quoted",
    { zone: "$INCLUDE key", key: "hmac-sha256:name:c2VjcmV0 c2VjcmV0\nKey: c2VjcmV0\n" },
    /^key:1: this line is not a directive(?!.*c2VjcmV0)/,
  ],
];
for (const [name, files, expected] of cases) {
  test(`$INCLUDE gives one message for ${name}`, async () => {
    const messages = await messagesOf(files);
    assert.equal(messages.length, 1, messages.join("\n"));
    assert.match(messages[0]!, expected);
  });
}
