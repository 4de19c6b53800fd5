import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { blocks } from "./markdown.ts";
import { root } from "./repository.ts";

interface CommandList {
  readonly loadCommands: (
    firstWord: undefined,
  ) => Promise<readonly { readonly words: readonly string[]; readonly internal?: boolean }[]>;
}

async function helpSection(words: readonly string[]): Promise<string> {
  const args = [`${root}dist/package/cli/dist/main.js`, ...words, "--help"];
  // The empty environment keeps the output the same on every machine.
  const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root, env: {} });
  return blocks(`## ${["meridian", ...words].join(" ")}`, `\`\`\`text\n${stdout.trimEnd()}\n\`\`\``);
}

export async function commandsPage(): Promise<string> {
  // The package does not export its commands.
  const list = new URL("cli/load-commands.js", import.meta.resolve("@meridian/meridian"));
  const { loadCommands } = (await import(list.href)) as CommandList;
  const commands = (await loadCommands(undefined)).filter(({ internal }) => internal !== true);
  return blocks(
    "# Commands",
    `The output of \`--help\` for every command. [Settings](settings.md) describes the flags of \`meridian operator\` in more
detail.`,
    ...(await Promise.all([[], ...commands.map(({ words }) => words)].map(helpSection))),
  );
}
