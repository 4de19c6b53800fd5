import { ClosingStack } from "@meridian/runtime";
import { commandSummaries } from "../cli/command-summaries.ts";
import type { Command } from "../cli/command.ts";
import { operatorOptions, parseOperatorOptions } from "./operator-command-options.ts";

export const operatorCommand: Command = {
  ...commandSummaries.operator,
  server: true,
  details: [
    "Replaces both k8gb's operator and its CoreDNS. This is the command that the Helm chart runs. It runs until " +
      "Ctrl-C or SIGTERM.",
    "An option shown with [$VARIABLE] can be set as a flag, as that environment variable, or in the --config file " +
      "under the flag's name in camelCase (clusterGeoTag). Flags override the environment, which overrides the " +
      "file.",
  ],
  examples: [
    {
      description: "Run cluster eu, with the peer us, against the current kubeconfig context",
      command:
        "meridian operator --cluster-geo-tag eu --ext-gslb-clusters-geo-tags us \\\n  --dns-zones example.com:cloud.example.com:30 --edge-dns-servers 127.0.0.1:5300",
    },
    {
      description: "Read the settings from a file, and serve DNS on loopback only",
      command: "meridian operator --config operator.yaml --listen 127.0.0.1:5353",
    },
  ],
  exitCodes: {
    0: "The operator was stopped",
    1: "The configuration is invalid, or the operator failed to start",
  },
  docs: ["docs/install.md", "docs/reference/settings.md"],
  options: operatorOptions,
  async run(invocation, terminal) {
    const options = parseOperatorOptions(invocation);
    const closing = new ClosingStack();
    try {
      // Loaded lazily, so that the help does not load the operator.
      const { runOperator } = await import("./run-operator.ts");
      return await runOperator(terminal, options, closing);
    } finally {
      await closing.close();
    }
  },
};
