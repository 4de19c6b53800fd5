import { ClosingStack } from "@meridian/runtime";
import { commandSummaries } from "../cli/command-summaries.ts";
import type { Command } from "../cli/command.ts";
import { backgroundControllers, parseApiserverOptions } from "./apiserver-options.ts";
import { etcdCompactionOption, etcdOptions } from "./etcd-options.ts";
import { networkOptions } from "./network-options.ts";
import { storageOption } from "./storage-option.ts";

export const apiserverCommand: Command = {
  ...commandSummaries.apiserver,
  server: true,
  usage: ["--data DIR [OPTIONS]", "--ephemeral [OPTIONS]"],
  details: [
    "Serves HTTPS with a certificate from its own CA. When it is ready, it prints its URL and the path of an " +
      "administrator kubeconfig. It stores objects but runs no Pods. Runs until Ctrl-C or SIGTERM.",
  ],
  examples: [
    {
      description: "Keep objects in ./api, and write the kubeconfig to ./api/kubeconfig",
      command: "meridian apiserver --data api",
    },
    {
      description: "Run a throwaway server on a free port, for tests",
      command: "meridian apiserver --ephemeral --port 0",
    },
    {
      description: "Keep objects in etcd, which other API servers can share",
      command: "meridian apiserver --data api --etcd-servers http://127.0.0.1:2379",
    },
  ],
  docs: ["docs/libraries/api-server.md", "docs/libraries/api-server-storage.md"],
  options: [
    {
      name: "data",
      value: "DIR",
      group: "Storage options",
      help: "Folder for objects, certificates and the kubeconfig",
    },
    {
      name: "ephemeral",
      group: "Storage options",
      help: "Keep objects in memory, and other files in a temporary folder",
    },
    storageOption,
    ...etcdOptions,
    etcdCompactionOption,
    {
      name: "address",
      value: "ADDR",
      group: "Server options",
      help: "IP address to listen on",
      default: "127.0.0.1",
    },
    {
      name: "port",
      value: "PORT",
      group: "Server options",
      help: "Port to listen on; 0 picks a free port, preferring the one from the data folder's previous run",
      default: "6443",
    },
    {
      name: "token-file",
      value: "FILE",
      group: "Server options",
      help: "File with one bearer token, or kube-apiserver's static token CSV",
      default: "generate a token in DIR/token",
    },
    {
      name: "disable-controller",
      value: "NAME",
      multiple: true,
      group: "Server options",
      help: `Disable a background controller: ${backgroundControllers.join(", ")}`,
    },
    ...networkOptions,
  ],
  async run(invocation, terminal) {
    const options = parseApiserverOptions(invocation);
    const closing = new ClosingStack();
    try {
      // Loaded lazily, so that the help does not load the server.
      const { serveApiserver } = await import("./serve-apiserver.ts");
      return await serveApiserver(terminal, { ...options, signal: terminal.stopping }, closing);
    } catch (error) {
      // Being stopped while waiting for etcd is not a failure.
      if (terminal.stopping.aborted && error === terminal.stopping.reason) return 0;
      throw error;
    } finally {
      await closing.close();
    }
  },
};
