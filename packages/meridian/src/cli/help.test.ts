import assert from "node:assert/strict";
import { test } from "node:test";
import { parseApiserverOptions } from "../apiserver/apiserver-options.ts";
import { parseDnsOptions } from "../dns/dns-options.ts";
import { parseOperatorOptions } from "../operator/operator-command-options.ts";
import { operatorSettings } from "../operator/operator-settings.ts";
import { parseUpOptions } from "../playground/commands/up-options.ts";
import { helpWidth, commandName, overviewExamples } from "./help-text.ts";
import { loadCommands } from "./load-commands.ts";
import { parseCommandLine } from "./parse-command-line.ts";

const commands = await loadCommands(undefined);

/** Parses the `meridian` command within a shell command, and validates its options where that needs no I/O. */
function checkExample(example: string): string {
  const words = /\bmeridian ([^|>;)]+)/.exec(example.replaceAll("\\\n", ""))?.[1] ?? "";
  const line = parseCommandLine(words.trim().split(/\s+/), commands);
  assert(line.kind === "run", `${example}: ${JSON.stringify(line)}`);
  const { invocation } = line;
  const name = commandName(line.command);
  if (name === "up") parseUpOptions(invocation);
  if (name === "apiserver") parseApiserverOptions(invocation);
  if (name === "dns" || name === "dns check")
    parseDnsOptions(invocation, { listen: name === "dns", network: { bindUdp: () => assert.fail() } });
  if (name === "operator") {
    const { configPath, flags } = parseOperatorOptions(invocation);
    if (configPath === undefined)
      assert.equal(operatorSettings({ flags, environment: {} }).problems, undefined);
  }
  return name;
}

function checkLayout(words: readonly string[]): string {
  const line = parseCommandLine([...words, "--help"], commands);
  assert(line.kind === "help");
  assert.deepEqual(
    line.text.split("\n").filter((text) => text.length > helpWidth || text !== text.trimEnd()),
    [],
  );
  return line.text;
}

test("the top-level help has valid examples, and lists a command before its subcommands", () => {
  for (const { command } of overviewExamples) checkExample(command);
  assert.match(checkLayout([]), /^ {2}dns {2}.*\n {2}dns check {2}.*\n {2}dns keygen {2}/m);
});

for (const command of commands.filter(({ internal }) => internal !== true)) {
  const name = commandName(command);
  test(`the help of "${name}" has valid examples, lists every option, and fits the width`, () => {
    assert.notEqual(command.group, undefined);
    assert.deepEqual(
      new Set(command.examples?.map((example) => checkExample(example.command))),
      new Set([name]),
    );
    const text = checkLayout(command.words);
    for (const option of command.options)
      assert.match(
        text,
        new RegExp(`^ {2}${option.short ? `-${option.short}, ` : ""}--${option.name}( |$)`, "m"),
      );
  });
}
