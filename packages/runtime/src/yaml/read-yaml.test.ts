import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { readYaml, readYamlDocuments, updateYaml } from "./read-yaml.ts";
import { yamlToJson } from "./yaml-node.ts";
import { YamlUsage } from "./yaml-size.ts";

const read = (input: string | Uint8Array): unknown => yamlToJson(readYaml(input));

for (const [name, input] of [
  ["document markers", "---\n---\na: [1, b]\n---\n# end\n...\n"],
  ["a BOM and CRLF", "\ufeffa:\r\n- 1\r\n- b\r\n"],
  ["CR line ends", "a:\r- 1\r- b\r"],
  ["UTF-16", Buffer.from("\ufeffa: [1, b]\n", "utf16le")],
  ["Latin-1 in a comment", Buffer.from("a: [1, b] # Zürich\n", "latin1")],
  ["JSON indented with tabs", '{\n\t"a": [\n\t\t1, "b"\n\t]\n}'],
] as const)
  test(`YAML with ${name} is read like a clean file`, () => {
    assert.deepEqual(read(input), { a: [1, "b"] });
  });

test("a scalar has its text as written and its typed value", () => {
  const root = readYaml("[007, 2.10, 1e3, True, ~, '8', 9007199254740993]");
  assert.deepEqual(root.kind === "list" && root.items.map((item) => item.kind === "scalar" && item.text), [
    "007",
    "2.10",
    "1e3",
    "True",
    "",
    "8",
    "9007199254740993",
  ]);
  assert.deepEqual(yamlToJson(root), [7, 2.1, 1000, true, null, "8", 9_007_199_254_740_993n]);
});

test("own keys win over merged ones, and the first merge over the second", () => {
  assert.deepEqual(read("- &x { a: 1, b: 1 }\n- &y { b: 2, c: 2 }\n- { a: 3, <<: [*x, *y], '<<': 4 }"), [
    { a: 1, b: 1 },
    { b: 2, c: 2 },
    { a: 3, b: 1, c: 2, "<<": 4 },
  ]);
});

test("an anchor may be used thousands of times", () => {
  assert.equal((read(`- &a [x, y]\n${"- *a\n".repeat(5_000)}`) as unknown[]).length, 5_001);
});

test("readYamlDocuments accepts several documents", () => {
  assert.deepEqual(readYamlDocuments("a: 1\n---\n---\nb: 2\n").map(yamlToJson), [{ a: 1 }, { b: 2 }]);
});

const chain = (length: number, wrap: (alias: string) => string): string =>
  `- &a0 x\n${Array.from({ length }, (_, at) => `- &a${at + 1} ${wrap(`*a${at}`)}\n`).join("")}`;

for (const [input, line, reason] of [
  ["a: 1\nb: |hunter2\n", 2, /invalid YAML/],
  ["a: 1\nb: >hunter2\n", 2, /invalid YAML/],
  ["a: 1\nb: ]hunter2\n", 2, /invalid YAML/],
  ['a: "\\Uhunter2"\n', 1, /backslash/],
  ["a: @hunter2\n", 1, /reserved character/],
  ["a: *hunter2\n", 1, /alias has no anchor/],
  ["a: !hunter2\n", 1, /tag has no value/],
  ["a: &x [*x]\n", 1, /alias has no anchor/],
  ["a:\n\tb: 1\n", 2, /tab/],
  ["a:\n\u00a0\u00a0b: 1\n", 2, /non-breaking space/],
  ["a:\u00a01\nb: 2\n", 1, /non-breaking space/],
  ["a: {{ .Values.a }}\n", 1, /template/],
  ["a: 1\nb: 2\na: 3\n", 3, /^duplicate key a;/],
  ["{ a:hunter2, a:hunter2 }", 1, /^duplicate key a:\[hidden\];/],
  ["a: 1\n---\nb: 2\n", 3, /second YAML document/],
  ["a: 1\n<<: 2\n", 2, /must be a mapping/],
  [Buffer.from("# é\na: hunter2é\n", "latin1"), 2, /invalid UTF-8/],
  [`a: 1\nb: ${"[".repeat(10_000)}`, 2, /nested deeper than 250/],
  [chain(300, (alias) => `[${alias}]`), 252, /nested deeper than 250/],
  [chain(30, (alias) => `[${`${alias}, `.repeat(10)}]`), 7, /aliases expand to more than 16 MiB/],
] as const)
  test(`the error has the line and no values: ${JSON.stringify(String(input).slice(0, 30))}`, () => {
    assert.throws(() => readYaml(input), { name: "YamlError", line, reason });
    assert.throws(
      () => readYaml(input),
      (error) => !inspect(error).includes("hunter"),
    );
  });

test("an update keeps comments", () => {
  assert.equal(updateYaml("# note\na:\n  b: old\n---\n", ["a"], { b: "new" }), "# note\na:\n  b: new\n");
});

test("an update through a merge key keeps the merged values", () => {
  const updated = updateYaml("base: &base { a: { b: old, c: kept } }\nuser: { <<: *base }\n", ["user", "a"], {
    b: "new",
  });
  assert.deepEqual(read(updated), {
    base: { a: { b: "old", c: "kept" } },
    user: { a: { b: "new", c: "kept" } },
  });
});

const wide = {
  "a flow list": `a: [${"1,".repeat(600)}1]`,
  "a block list": "-\n".repeat(1_100),
  "empty documents": "---\n".repeat(1_100),
  "syntax errors": `[${",".repeat(1_100)}]`,
  "invalid escapes": `a: "${"\\q".repeat(1_100)}"`,
  "the lines of a scalar": `a: |\n${" x\n".repeat(4_100)}`,
  "a long scalar": "x".repeat(130_000),
};
for (const [name, text] of Object.entries(wide))
  test(`the token limit counts ${name}`, () => {
    assert.throws(() => readYaml(text, { tokensMax: 1_000 }), /exceeds the limit of 1000 keys, values and/);
  });

test("comments, indentation and escaped JSON count little", () => {
  const quoted = JSON.stringify(JSON.stringify(Array(1_000).fill("a"), undefined, 1));
  for (const text of [
    `${"# a, b, c\n".repeat(1_000)}a:`,
    `a:\n${"        - 1\n".repeat(400)}`,
    `b: ${quoted}`,
  ])
    assert.equal(readYaml(text, { tokensMax: 1_000 }).kind, "map");
});

for (const [name, text] of [
  ["a long double-quoted string", `a: "${"x".repeat(20_000)}"`],
  ["many comments", "#\n".repeat(2_000)],
  ["many empty documents", "---\n".repeat(200)],
  ["%TAG directives for many documents", `${"%TAG !a! x\n".repeat(200)}${"---\n".repeat(50)}`],
  ["a long %TAG prefix for many tags", `%TAG ! ${"x".repeat(5_000)}\n---\n${"- !a b\n".repeat(50)}`],
] as const)
  test(`the size limit counts the real cost of ${name}`, () => {
    assert.throws(() => readYaml(text, { tokensMax: 1_000 }), /exceeds the limit of 1000/);
  });

test("a token limit lowers the limit on aliases", () => {
  const text = `a: &a ${"x".repeat(10_000)}\nb: [${"*a, ".repeat(300)}]`;
  assert.equal(readYaml(text).kind, "map");
  assert.throws(() => readYaml(text, { tokensMax: 10_000 }), /aliases expand to more than 2 MiB/);
});

test("nested merge keys count as expansion", () => {
  const keys = Array.from({ length: 6_000 }, (_, index) => `k${index}`).join();
  assert.throws(
    () => read(`${"{<<: ".repeat(200)}{${keys}}${"}".repeat(200)}`),
    /merge keys expand to more than 16 MiB/,
  );
});

test("ordered maps and very long integers are read without their quadratic checks", () => {
  const long = "9".repeat(401);
  for (const head of ["", "%YAML 1.1\n---\n"])
    assert.deepEqual(read(`${head}[!!omap [a: 1, a: 2], !!binary YQ==, 0x${long}, !!int "${long}", 0x10]`), [
      [{ a: 1 }, { a: 2 }],
      "YQ==",
      `0x${long}`,
      long,
      16,
    ]);
});

test("files with one usage share the limit on aliases, and a refused file does not count", () => {
  const usage = new YamlUsage();
  const aliases = (mebibytes: number): string =>
    `a: &a ${"x".repeat(2 ** 14)}\nb: [${"*a,".repeat(64 * mebibytes)}]`;
  assert.throws(() => readYamlDocuments(aliases(17), usage), /more than 16 MiB$/);
  assert.equal(readYamlDocuments(aliases(9), usage).length, 1);
  assert.equal(usage.isOverLimit, false);
  assert.throws(() => readYamlDocuments(aliases(9), usage), /line 2: .*16 MiB in this and the earlier files/);
  assert.equal(usage.isOverLimit, true);
});

test("the values of earlier files reduce the memory for the next one", () => {
  const usage = new YamlUsage();
  readYamlDocuments("[{}, abcd]", usage);
  assert.equal(usage.heldBytes, 96 + 96 + 40);
  usage.heldBytes = 2 ** 40;
  assert.throws(() => readYamlDocuments("a: 1", usage), /earlier files.*read fewer files at once/);
  assert.equal(usage.isOverLimit, true);
});
