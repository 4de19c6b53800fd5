/** One step of a tutorial: write a file, or act in a terminal and check its output. */
export type TutorialStep =
  | { readonly do: "write"; readonly file: string; readonly text: string }
  | {
      readonly do: "run" | "interrupt" | "read";
      /** The block's `terminal=` name, or `undefined` for commands that run to completion. */
      readonly terminal: string | undefined;
      /** Empty unless `do` is "run". */
      readonly command: string;
      /** The output that the page shows, or an empty string. */
      readonly shown: string;
    };

/**
 * Parses a Markdown tutorial into steps. A code block that follows a line with only a file name in backticks is that
 * file's content. In a `console` block, lines that start with `$ ` are commands, the lines after them are output, and
 * `^C` is Ctrl-C. `console terminal=NAME` refers to a terminal with a long-running command.
 */
export function tutorialSteps(markdown: string): TutorialStep[] {
  const steps: TutorialStep[] = [];
  for (const match of markdown.matchAll(/(?:^`([^`\n]+)`:\n\n)?^```(\w+)([^\n]*)\n([\s\S]*?)^```$/gm)) {
    const [, file, language, mark = "", text = ""] = match;
    if (file !== undefined) steps.push({ do: "write", file, text });
    else if (language === "console") steps.push(...consoleSteps(text, /\bterminal=(\w+)/.exec(mark)?.[1]));
  }
  return steps;
}

function consoleSteps(text: string, terminal: string | undefined): TutorialStep[] {
  const parts = text.split(/^(?=\$ |\^C$)/m).filter((part) => part !== "");
  return parts.map((part) => {
    // A trailing backslash continues a command, as in a shell.
    const [first = ""] = /^(?:.*\\\n)*.*/.exec(part) ?? [];
    const shown = part.slice(first.length + 1).trimEnd();
    if (first.startsWith("$ ")) return { do: "run", terminal, command: first.slice(2), shown };
    if (first === "^C") return { do: "interrupt", terminal, command: "", shown };
    return { do: "read", terminal, command: "", shown: part.trimEnd() };
  });
}

/**
 * Converts documented output to a pattern. A line with only `…` matches any lines, and an inline `…` matches any text.
 */
export function shownPattern(shown: string): RegExp {
  const lines = shown.split("\n").map((line) =>
    line === "…"
      ? "(?:.*\\n)*?"
      : `${line
          .split("…")
          .map((text) => RegExp.escape(text))
          .join(".*")}\\s*?\\n`,
  );
  return new RegExp(`^${lines.join("")}`, "m");
}
