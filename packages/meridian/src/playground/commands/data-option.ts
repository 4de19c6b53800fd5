import { resolve } from "node:path";
import { lastText, type Invocation, type OptionDefinition } from "../../cli/command.ts";
import { MeridianError } from "../../meridian-error.ts";

const defaultFolder = ".meridian";

/** `--data DIR`, shared by all playground commands. */
export const dataOption: OptionDefinition = {
  name: "data",
  value: "DIR",
  help: "Data folder of the playground",
  default: defaultFolder,
};

/** The absolute path of the data folder. @throws MeridianError `Usage` */
export function dataFolder(invocation: Invocation): string {
  const given = lastText(invocation, dataOption.name) ?? defaultFolder;
  // An unset variable in a script must not make the command write to, or stop, the working directory's playground.
  if (given.trim() === "")
    throw new MeridianError("Usage", "--data is empty; specify a folder or omit the option");
  return resolve(given);
}

/** The `--data` argument to append to a suggested command; empty for the default folder. */
export function dataArgument(folder: string): string {
  return folder === resolve(defaultFolder) ? "" : ` --data ${folder}`;
}
