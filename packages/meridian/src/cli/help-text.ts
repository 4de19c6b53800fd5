import { groupBy } from "@meridian/gslb/internal/group-by";
import type { Command, CommandExample, CommandSummary, OptionDefinition } from "./command.ts";

/** Fixed, not the terminal's width, because docs/reference/commands.md embeds the help. */
export const helpWidth = 100;

const helpOption: OptionDefinition = { name: "help", short: "h", help: "Show this help" };

export const overviewExamples: readonly CommandExample[] = [
  { description: "Start three local clusters with example hosts", command: "meridian up" },
  { description: "In another terminal, watch a failover", command: "meridian demo failover" },
  {
    description: "See how each cluster answers for a host, and why",
    command: "meridian explain failover.cloud.example.com",
  },
];

/** The words of a command: `demo failover`. */
export function commandName(command: CommandSummary): string {
  return command.words.join(" ");
}

/** The text of `meridian --help`. */
export function overviewHelp(commands: readonly CommandSummary[]): string {
  return joinSections([
    ["Meridian is a global load balancer for Kubernetes over DNS, compatible with k8gb."],
    section("Usage", ["  meridian COMMAND [OPTIONS]"]),
    ...commandSections(commands),
    section(
      "Options",
      columns([
        ["-h, --help", helpOption.help],
        ["-v, --version", "Print the version"],
      ]),
    ),
    section("Examples", exampleLines(overviewExamples)),
    section("Learn more", [
      '  Run "meridian COMMAND --help" for the options and examples of a command.',
      "  The manual is in the repository's docs/ folder; start with docs/quick-start.md.",
    ]),
  ]);
}

/** The help for a word that only introduces subcommands, such as `meridian demo --help`. */
export function prefixHelp(word: string, commands: readonly Command[]): string {
  return joinSections([
    section("Usage", [`  meridian ${word} COMMAND [OPTIONS]`]),
    section("Commands", columns(commands.map(commandRow))),
    [`Run "meridian ${word} COMMAND --help" for the options and examples of a command.`],
  ]);
}

/** The text of `meridian COMMAND --help`. Subcommands are looked up in `commands`. */
export function commandHelp(command: Command, commands: readonly Command[]): string {
  const name = commandName(command);
  const usage = command.usage ?? [[...command.positionals, "[OPTIONS]"].join(" ")];
  const subcommands = commands.filter((other) => commandName(other).startsWith(`${name} `));
  // Integer keys are enumerated in ascending order.
  const exitCodes = command.exitCodes && { ...command.exitCodes, 2: "The command line is invalid" };
  return joinSections([
    wrap(`${command.summary}.`, ""),
    section(
      "Usage",
      usage.map((line) => `  meridian ${name} ${line}`),
    ),
    ...command.details.map((paragraph) => wrap(paragraph, "")),
    section("Subcommands", columns(subcommands.map(commandRow))),
    section("Examples", exampleLines(command.examples ?? [])),
    ...optionSections([...command.options, helpOption]),
    section("Exit codes", columns(Object.entries(exitCodes ?? {}))),
    section(
      "Learn more",
      (command.docs ?? []).map((page) => `  ${page}`),
    ),
  ]);
}

type Row = readonly [term: string, text: string];

function commandRow(command: CommandSummary): Row {
  return [[commandName(command), ...command.positionals].join(" "), command.summary];
}

/** Groups appear in the order of their first command, and each command comes before its subcommands. */
function commandSections(commands: readonly CommandSummary[]): string[][] {
  const listed = commands.filter((command) => command.internal !== true);
  const sorted = groupBy(listed, ({ words }) => words[0] ?? "").flatMap((family) =>
    family.toSorted((a, b) => a.words.length - b.words.length),
  );
  const width = termWidth(sorted.map(commandRow));
  const titleOf = ({ group = "Commands" }: CommandSummary): string => group;
  return groupBy(sorted, titleOf).map((members) =>
    section(titleOf(members[0]), columns(members.map(commandRow), width)),
  );
}

/** Groups appear in the order of their first option. Flags with environment variables are too wide for two columns. */
function optionSections(options: readonly OptionDefinition[]): string[][] {
  const isStacked = options.some(({ variable }) => variable !== undefined);
  const width = termWidth(options.map(optionRow));
  const other = options[0]?.group === undefined ? "Options" : "Other options";
  return groupBy(options, ({ group = other }) => group).map((members) => {
    const rows = members.map(optionRow);
    return section(
      members[0].group ?? other,
      isStacked
        ? rows.flatMap(([term, text]) => [`  ${term}`, ...wrap(text, "      ")])
        : columns(rows, width),
    );
  });
}

function optionRow(option: OptionDefinition): Row {
  const { name, short, value, variable, help, multiple } = option;
  const flag = `${short === undefined ? "" : `-${short}, `}--${name}${value === undefined ? "" : ` ${value}`}`;
  const notes = [
    ...(option.default === undefined ? [] : [`default: ${option.default}`]),
    ...(multiple === true ? ["repeatable"] : []),
  ];
  return [
    variable === undefined ? flag : `${flag}  [$${variable}]`,
    notes.length === 0 ? help : `${help} (${notes.join("; ")})`,
  ];
}

function exampleLines(examples: readonly CommandExample[]): string[] {
  return examples.flatMap(({ description, command }, index) => [
    ...(index === 0 ? [] : [""]),
    ...wrap(description, "  # "),
    ...command.split("\n").map((line) => `  ${line}`),
  ]);
}

function termWidth(rows: readonly Row[]): number {
  return Math.max(0, ...rows.map(([term]) => term.length));
}

function columns(rows: readonly Row[], width = termWidth(rows)): string[] {
  const indent = " ".repeat(width + 4);
  return rows.flatMap(([term, text]) =>
    wrap(text, indent).map((line, index) =>
      index === 0 ? `  ${term.padEnd(width)}  ${line.trimStart()}` : line,
    ),
  );
}

/** Breaks at spaces, except inside double quotes, so that a quoted command stays on one line. */
function wrap(text: string, prefix: string): string[] {
  const lines: string[] = [];
  let line = "";
  for (const word of text.match(/(?:"[^"]*"|\S)+/g) ?? []) {
    if (line !== "" && prefix.length + line.length + 1 + word.length > helpWidth) {
      lines.push(line);
      line = word;
    } else line = line === "" ? word : `${line} ${word}`;
  }
  return [...lines, line].map((each) => prefix + each);
}

function section(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [`${title}:`, ...lines];
}

function joinSections(sections: readonly (readonly string[])[]): string {
  return sections
    .filter((lines) => lines.length > 0)
    .map((lines) => lines.join("\n"))
    .join("\n\n");
}
