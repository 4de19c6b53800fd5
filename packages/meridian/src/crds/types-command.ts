import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { printDocument } from "../cli/terminal.ts";

export const typesCommand: Command = {
  ...commandSummaries.types,
  details: [
    "Reads CRDs from YAML or JSON files, from folders, or from standard input if PATH is -. Writes a module to " +
      "standard output, with a type and a ResourceType constant for each served version.",
    "The storage version is named after the kind (Widget, widgetType). Other versions have a suffix " +
      "(WidgetV1beta1, widgetV1beta1Type).",
  ],
  examples: [
    { description: "Generate types from a file", command: "meridian types crd.yaml > src/widget.ts" },
    {
      description: "Generate types for a CRD in a cluster",
      command: "kubectl get crd gslbs.k8gb.io -o yaml | meridian types - > src/gslb.ts",
    },
  ],
  docs: ["docs/libraries/typescript-types.md"],
  options: [
    {
      name: "import-from",
      value: "MODULE",
      help: "Module that the generated code imports its base types from",
      default: "@meridian/kube if it is installed, otherwise meridian/kube",
    },
  ],
  async run(invocation, terminal) {
    // Loaded lazily, so that the help does not load the schema validator.
    const { typesOfFiles } = await import("./types-of-files.ts");
    printDocument(terminal, await typesOfFiles(invocation.positionals, lastText(invocation, "import-from")));
    return 0;
  },
};
