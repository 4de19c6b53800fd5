import { lastText, type Invocation, type OptionDefinition } from "../cli/command.ts";
import type { OptionReader } from "../cli/option-values.ts";
import type { StorageKind } from "./open-storage.ts";

/** `--storage KIND`, for commands that run an API server. */
export const storageOption: OptionDefinition = {
  name: "storage",
  value: "KIND",
  group: "Storage options",
  help: "Storage backend: lmdb, or memory (in memory, persisted in a log on disk)",
  default: "lmdb",
};

/** Combines `--storage` and `--ephemeral`. Errors are reported to `reader`. */
export function parseStorageKind(invocation: Invocation, reader: OptionReader): StorageKind {
  const text = lastText(invocation, storageOption.name);
  if (text === "etcd")
    reader.problem("to store objects in etcd, specify --etcd-servers instead of --storage");
  const kind = reader.oneOf(text, "storage", ["lmdb", "memory"]) ?? "lmdb";
  if (!invocation.switches.has("ephemeral")) return kind;
  if (text === "lmdb") reader.problem("--ephemeral cannot be combined with --storage lmdb");
  return "ephemeral";
}
