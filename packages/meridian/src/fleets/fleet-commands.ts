import { resolve } from "node:path";
import { loadKubeconfig } from "@meridian/controller";
import { nodeLocalSystem } from "@meridian/runtime/node";
import { suggestion } from "../cli/closest-word.ts";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { jsonLines } from "../cli/json-lines.ts";
import { OptionReader } from "../cli/option-values.ts";
import { outputOption, readOutput } from "../cli/output-option.ts";
import { textTable } from "../cli/text-table.ts";
import { fleetsFile, readFleets, savedFleet, writeFleets } from "./saved-fleets.ts";

const docs = ["docs/command-line.md"];

export const fleetSaveCommand: Command = {
  ...commandSummaries["fleet save"],
  details: [
    "Other commands then take --fleet NAME, or MERIDIAN_FLEET, instead of the contexts. A saved fleet is never used " +
      "without one of them. Fleets are stored in ~/.config/meridian/fleets.json, or under $XDG_CONFIG_HOME, without credentials.",
  ],
  examples: [
    {
      description: "Name two clusters",
      command: "meridian fleet save prod --context prod-eu --context prod-us",
    },
  ],
  exitCodes: { 0: "The fleet is saved", 1: "The kubeconfig is invalid, or the file cannot be written" },
  docs,
  options: [
    { name: "context", value: "NAME", multiple: true, help: "Kubeconfig context of a cluster (required)" },
    {
      name: "kubeconfig",
      value: "FILE",
      help: "Path of the kubeconfig",
      default: "the usual one when the fleet is used",
    },
    {
      name: "namespace",
      short: "n",
      value: "NAME",
      help: "Namespace of the operator",
      default: "found automatically",
    },
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const [name = ""] = invocation.positionals;
    if (!/^[a-z\d][\w.-]{0,62}$/i.test(name))
      reader.problem(
        `NAME ${JSON.stringify(name)}: must be up to 63 letters, digits, dots, hyphens or underscores, for example prod`,
      );
    const contexts = [...new Set(invocation.text.get("context"))];
    if (contexts.length === 0) reader.problem("--context is missing; give one for each cluster");
    reader.finish();
    const [path, namespace] = [lastText(invocation, "kubeconfig"), lastText(invocation, "namespace")];
    const known = [...(await loadKubeconfig(nodeLocalSystem(), { path })).contexts.keys()];
    for (const context of contexts.filter((each) => !known.includes(each)))
      reader.problem(
        `--context ${context}: the kubeconfig has no such context; see "kubectl config get-contexts"${suggestion(context, known)}`,
      );
    reader.finish();
    const file = fleetsFile(terminal.environment);
    const fleet = { contexts, ...(path && { kubeconfig: resolve(path) }), ...(namespace && { namespace }) };
    const saved = await readFleets(file);
    await writeFleets(file, new Map(saved).set(name, fleet));
    terminal.print(
      `${saved.has(name) ? "Replaced" : "Saved"} the fleet ${name}: ${contexts.join(", ")}. Use it with --fleet ${name}, or set MERIDIAN_FLEET=${name}.`,
    );
    return 0;
  },
};

export const fleetListCommand: Command = {
  ...commandSummaries["fleet list"],
  details: [],
  examples: [{ description: "List them with their contexts", command: "meridian fleet list" }],
  docs,
  options: [outputOption],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const output = readOutput(invocation, reader);
    reader.finish();
    const fleets = [...(await readFleets(fleetsFile(terminal.environment)))].map(([name, fleet]) => ({
      name,
      ...fleet,
    }));
    const rows = fleets.map(({ name, contexts, kubeconfig = "-", namespace = "-" }) => [
      name,
      contexts.join(", "),
      namespace,
      kubeconfig,
    ]);
    const table =
      rows.length === 0
        ? ["No fleet is saved."]
        : textTable([["NAME", "CONTEXTS", "NAMESPACE", "KUBECONFIG"], ...rows], "");
    for (const line of output === "json" ? jsonLines({ fleets }) : table) terminal.print(line);
    return 0;
  },
};

export const fleetDeleteCommand: Command = {
  ...commandSummaries["fleet delete"],
  details: ["The clusters and the kubeconfig are not changed."],
  examples: [{ description: "Forget the fleet prod", command: "meridian fleet delete prod" }],
  docs,
  options: [],
  async run({ positionals: [name = ""] }, terminal) {
    const file = fleetsFile(terminal.environment);
    const fleets = new Map(await readFleets(file));
    savedFleet(fleets, name, "NAME");
    fleets.delete(name);
    await writeFleets(file, fleets);
    terminal.print(`Deleted the fleet ${name}.`);
    return 0;
  },
};
