import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "./command.ts";
import { loadCommands } from "./load-commands.ts";
import { parseCommandLine } from "./parse-command-line.ts";

const commands: readonly Command[] = [
  {
    words: ["up"],
    positionals: [],
    summary: "start a fleet",
    details: [],
    options: [
      { name: "port", value: "P", help: "the port" },
      { name: "ephemeral", help: "keep nothing" },
    ],
    run: async () => 0,
  },
  {
    words: ["demo", "failover"],
    positionals: ["HOST"],
    summary: "show it",
    details: ["More."],
    options: [],
    run: async () => 0,
  },
  {
    words: ["cluster"],
    positionals: [],
    summary: "",
    details: [],
    options: [],
    internal: true,
    run: async () => 0,
  },
];

const mistakes: readonly { readonly argv: string; readonly expected: RegExp }[] = [
  { argv: "upp", expected: /unknown command "upp"\nAvailable commands: up, demo failover$/ },
  { argv: "demo", expected: /unknown command "demo"\nAvailable commands: demo failover$/ },
  { argv: "demo fallover", expected: /unknown command "demo fallover"\nAvailable commands: demo failover$/ },
  {
    argv: "up --prot 3",
    expected: /^meridian up: unknown option --prot\nRun "meridian up --help" for usage\.$/,
  },
  { argv: "up --port", expected: /^meridian up: --port requires a value\n/ },
  { argv: "up --port --ephemeral", expected: /^meridian up: --port requires a value; write --port=VALUE if/ },
  { argv: "up --ephemeral=3", expected: /--ephemeral.*does not take an argument/ },
  { argv: "up here", expected: /unexpected argument "here"/ },
  { argv: "demo failover", expected: /missing argument HOST/ },
];

for (const { argv, expected } of mistakes) {
  test(`"meridian ${argv}" is a usage error`, () => {
    const line = parseCommandLine(argv.split(" "), commands);
    assert.equal(line.kind, "invalid");
    assert.match(line.kind === "invalid" ? line.message : "", expected);
  });
}

test("options with values may come before the command", () => {
  const parsed = ["up --port 3", "--port 3 up", "--port=3 up"].map((argv) =>
    parseCommandLine(argv.split(" "), commands),
  );
  assert.deepEqual(
    parsed.map((line) => line.kind === "run" && line.invocation.text.get("port")),
    [["3"], ["3"], ["3"]],
  );
});

test("a misspelled subcommand is reported with the available ones, before its options are parsed", async () => {
  const line = parseCommandLine(["dns", "chek", "--zone", "example.com"], await loadCommands("dns"));
  assert(line.kind === "invalid");
  assert.match(
    line.message,
    /^meridian dns: unknown subcommand "chek"\nAvailable subcommands: check, keygen\n/,
  );
});

test("repeated options keep their order", () => {
  const line = parseCommandLine(["up", "--port", "1", "--ephemeral", "--port=2"], commands);
  assert(line.kind === "run");
  assert.deepEqual(line.invocation.text.get("port"), ["1", "2"]);
  assert(line.invocation.switches.has("ephemeral"));
});

for (const argv of [[], ["--help"], ["-h"], ["help"]]) {
  test(`"meridian ${argv.join(" ")}" lists the commands, without the internal ones`, () => {
    const line = parseCommandLine(argv, commands);
    assert(line.kind === "help");
    assert.match(line.text, /demo failover HOST {2}show it/);
    assert.doesNotMatch(line.text, /^ {2}cluster/m);
  });
}

for (const argv of ["demo --help", "demo -h", "help demo"]) {
  test(`"meridian ${argv}" lists its subcommands`, () => {
    const line = parseCommandLine(argv.split(" "), commands);
    assert(line.kind === "help");
    assert.match(line.text, /demo failover HOST {2}show it/);
    assert.doesNotMatch(line.text, /start a fleet/);
  });
}

for (const argv of ["demo failover --help", "demo failover -h", "help demo failover"]) {
  test(`"meridian ${argv}" shows the command's help`, () => {
    const line = parseCommandLine(argv.split(" "), commands);
    assert(line.kind === "help");
    assert.match(line.text, /Usage:\n {2}meridian demo failover HOST \[OPTIONS\]\n\nMore\./);
  });
}

test("a mistyped command or option gets a suggestion, unless nothing is similar", async () => {
  const all = await loadCommands(undefined);
  const hints = ["stauts", "histroy", "dns chek", "drain eu --strcit", "kubernetes"].map((text) => {
    const line = parseCommandLine(text.split(" "), all);
    return line.kind === "invalid" && /"(.*)"/.exec(line.hint ?? "")?.[1];
  });
  assert.deepEqual(hints, ["status", "history", "check", "--strict", undefined]);
});

test("a mistyped command or option gets the closest one as a suggestion", () => {
  const hints = [["demo", "failver"], ["up", "--prot"], ["--hlep"], ["nonsense"]].map((words) => {
    const line = parseCommandLine(words, commands);
    return line.kind === "invalid" ? /Did you mean "(.*)"/.exec(line.hint ?? "")?.[1] : line.kind;
  });
  assert.deepEqual(hints, ["demo failover", "--port", "--help", undefined]);
});
