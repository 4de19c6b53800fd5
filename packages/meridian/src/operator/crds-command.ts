import { customResourceDefinitions } from "@meridian/gslb";
import { stringify } from "yaml";
import { commandSummaries } from "../cli/command-summaries.ts";
import type { Command } from "../cli/command.ts";
import { printDocument } from "../cli/terminal.ts";
import { defaultCrds } from "./default-crds.ts";

export const crdsCommand: Command = {
  ...commandSummaries.crds,
  details: ["Writes YAML to standard output. A cluster that already has k8gb's CRDs can keep them."],
  examples: [
    {
      description: "Install or update the CRDs",
      command: "meridian crds | kubectl apply --server-side -f -",
    },
    {
      description: "Save them to a file, including the legacy Gslb CRD",
      command: "meridian crds --legacy > crds.yaml",
    },
  ],
  docs: ["docs/reference/crds.md"],
  options: [{ name: "legacy", help: "Include the Gslb CRD of the legacy API group k8gb.absa.oss" }],
  run(invocation, terminal) {
    const definitions = invocation.switches.has("legacy") ? customResourceDefinitions : defaultCrds();
    printDocument(
      terminal,
      definitions.map((each) => stringify(each, { aliasDuplicateObjects: false }).trimEnd()).join("\n---\n"),
    );
    return Promise.resolve(0);
  },
};
