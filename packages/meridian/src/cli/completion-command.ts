import { parseChoice } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import { commandSummaries } from "./command-summaries.ts";
import type { Command } from "./command.ts";
import { completionScript, shells } from "./completion-scripts.ts";
import { printDocument } from "./terminal.ts";

/** @param loadAll loads every command */
export function completionCommand(loadAll: () => Promise<readonly Command[]>): Command {
  return {
    ...commandSummaries.completion,
    details: ["Completes commands, options, contexts and saved fleets. SHELL is bash, zsh or fish."],
    examples: [
      {
        description: "Enable it in this bash or zsh session; name your shell",
        command: "source <(meridian completion bash)",
      },
      {
        description: "Install it for fish",
        command: "meridian completion fish > ~/.config/fish/completions/meridian.fish",
      },
    ],
    docs: ["docs/command-line.md"],
    options: [],
    async run({ positionals: [given = ""] }, terminal) {
      const shell = parseChoice(given, shells);
      if (shell === undefined)
        throw new MeridianError("Usage", `SHELL ${given}: must be one of ${shells.join(", ")}`);
      printDocument(terminal, completionScript(shell, await loadAll()));
      return 0;
    },
  };
}
