import { blocks } from "./markdown.ts";

interface Command {
  readonly words: readonly string[];
  readonly internal?: boolean;
}

interface Cli {
  readonly loadCommands: (firstWord: undefined) => Promise<readonly Command[]>;
  readonly parseCommandLine: (
    argv: readonly string[],
    commands: readonly Command[],
  ) => { readonly text: string };
}

/** Imports a module of the command by path, because the package does not export it. */
async function importCli<Name extends keyof Cli>(file: string): Promise<Pick<Cli, Name>> {
  return import(new URL(`cli/${file}`, import.meta.resolve("@meridian/meridian")).href);
}

export async function commandsPage(): Promise<string> {
  const { loadCommands } = await importCli<"loadCommands">("load-commands.js");
  const { parseCommandLine } = await importCli<"parseCommandLine">("parse-command-line.js");
  const commands = await loadCommands(undefined);
  const helpSection = (words: readonly string[]): string => {
    const { text } = parseCommandLine([...words, "--help"], commands);
    return blocks(`## ${["meridian", ...words].join(" ")}`, `\`\`\`text\n${text}\n\`\`\``);
  };
  return blocks(
    "# Commands",
    `The output of \`--help\` for every command. [Settings](settings.md) describes the flags of \`meridian operator\` in more
detail.`,
    helpSection([]),
    ...commands.filter(({ internal }) => internal !== true).map(({ words }) => helpSection(words)),
  );
}
