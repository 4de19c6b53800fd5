import { lastText, type Invocation, type OptionDefinition } from "./command.ts";
import type { OptionReader } from "./option-values.ts";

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
