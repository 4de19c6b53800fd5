import { resolve } from "node:path";
import { commandSummaries } from "../cli/command-summaries.ts";
import { lastText, type Command } from "../cli/command.ts";
import { OptionReader } from "../cli/option-values.ts";
import { etcdOptions, parseEtcdFlags } from "./etcd-options.ts";
import { parseStorageKind, storageOption } from "./storage-option.ts";

export const migrateCommand: Command = {
  ...commandSummaries["apiserver migrate"],
  usage: ["--data DIR --etcd-servers URLS [OPTIONS]"],
  details: [
    "Copies all objects to an empty etcd prefix, and keeps them in the data folder too. If the command is " +
      "interrupted, run it again: no API server opens the prefix until the copy is complete.",
  ],
  examples: [
    {
      description: "Copy the objects in ./api to a local etcd",
      command: "meridian apiserver migrate --data api --etcd-servers http://127.0.0.1:2379",
    },
  ],
  exitCodes: { 0: "The copy is complete", 1: "The migration failed or was interrupted" },
  docs: ["docs/libraries/api-server-storage.md"],
  options: [
    { name: "data", value: "DIR", group: "Storage options", help: "The API server's data folder" },
    storageOption,
    ...etcdOptions,
  ],
  async run(invocation, terminal) {
    const reader = new OptionReader();
    const folder = lastText(invocation, "data") ?? "";
    if (folder.trim() === "") reader.problem("specify the API server's data folder with --data DIR");
    const kind = parseStorageKind(invocation, reader);
    const etcd = parseEtcdFlags(invocation, reader);
    if (etcd === undefined) reader.problem("specify the destination with --etcd-servers URLS");
    reader.finish();
    // Loaded lazily, so that the help does not load the server.
    const { migrateFolder } = await import("./migrate-folder.ts");
    await migrateFolder(terminal, { folder: resolve(folder), kind, etcd: etcd! });
    return 0;
  },
};
