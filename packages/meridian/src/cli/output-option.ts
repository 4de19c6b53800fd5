import { lastText, type Invocation, type OptionDefinition } from "./command.ts";
import { jsonLines } from "./json-lines.ts";
import type { OptionReader } from "./option-values.ts";
import type { Terminal } from "./terminal.ts";

export const outputOption: OptionDefinition = {
  name: "output",
  short: "o",
  value: "FORMAT",
  help: "Output format: text or json",
  default: "text",
};

export function readOutput(invocation: Invocation, reader: OptionReader): "text" | "json" {
  return reader.oneOf(lastText(invocation, outputOption.name), "output", ["text", "json"]) ?? "text";
}

/** For code that runs before the command has validated its options. */
export function asksForJson(invocation: Invocation): boolean {
  return lastText(invocation, outputOption.name)?.trim().toLowerCase() === "json";
}

/** What an action has printed. */
export interface CapturedOutput {
  readonly messages: readonly string[];
  readonly warnings: readonly string[];
}

/** Returns a terminal that collects lines instead of printing them. */
export function capturingTerminal(): {
  readonly terminal: Pick<Terminal, "print" | "printError">;
  readonly output: CapturedOutput;
} {
  const messages: string[] = [];
  const warnings: string[] = [];
  const terminal = {
    print: (line: string) => {
      if (line !== "") messages.push(line);
    },
    printError: (line: string) => void warnings.push(line.replace(/^(warning|meridian): /, "")),
  };
  return { terminal, output: { messages, warnings } };
}

/** Runs an action that prints as it goes. For JSON, prints its result with those lines as `messages` and `warnings` instead. */
export async function reported<T extends object>(
  format: "text" | "json",
  terminal: Pick<Terminal, "print" | "printError">,
  action: (terminal: Pick<Terminal, "print" | "printError">) => T | Promise<T>,
): Promise<T> {
  if (format === "text") return action(terminal);
  const captured = capturingTerminal();
  try {
    const result = await action(captured.terminal);
    for (const line of jsonLines({ ...result, ...captured.output })) terminal.print(line);
    return result;
  } catch (error) {
    for (const warning of captured.output.warnings) terminal.printError(`warning: ${warning}`);
    throw error;
  }
}
