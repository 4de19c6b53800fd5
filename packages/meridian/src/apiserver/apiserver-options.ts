import { isIP } from "node:net";
import { resolve } from "node:path";
import type { BackgroundController } from "@meridian/apiserver";
import { lastText, type Invocation } from "../cli/command.ts";
import { OptionReader } from "../cli/option-values.ts";
import { parseEtcdFlags } from "./etcd-options.ts";
import { type NetworkOptions, parseNetworkOptions } from "./network-options.ts";
import type { EtcdChoice, StorageKind } from "./open-storage.ts";
import { parseStorageKind } from "./storage-option.ts";

/** The background controllers that can be switched off. */
export const backgroundControllers: readonly BackgroundController[] = [
  "garbage-collection",
  "namespaces",
  "event-expiry",
  "clusterrole-aggregation",
  "serviceaccount-token",
  "system-objects",
  "serviceaccount",
  "root-ca",
  "storage-protection",
  "service-allocations",
];

export interface ApiserverOptions extends EtcdChoice {
  /** Default: a temporary folder. */
  readonly folder?: string | undefined;
  readonly storage: StorageKind;
  readonly address: string;
  readonly port: number;
  readonly tokenFile?: string | undefined;
  readonly network?: NetworkOptions;
  readonly disabledControllers: readonly BackgroundController[];
}

/** Parses the options of `meridian apiserver`. @throws MeridianError `Usage` that lists every problem */
export function parseApiserverOptions(invocation: Invocation): ApiserverOptions {
  const reader = new OptionReader();
  const folder = lastText(invocation, "data");
  const ephemeral = invocation.switches.has("ephemeral");
  if (folder?.trim() === "") reader.problem("--data is empty; specify a folder");
  if ((folder === undefined) !== ephemeral)
    reader.problem("specify exactly one of --data DIR and --ephemeral");
  const storage = parseStorageKind(invocation, reader);
  const etcd = parseEtcdFlags(invocation, reader);
  if (etcd !== undefined && (ephemeral || invocation.text.has("storage")))
    reader.problem("--etcd-servers cannot be combined with --ephemeral or --storage");
  const address = lastText(invocation, "address") ?? "127.0.0.1";
  if (isIP(address) === 0)
    reader.problem(`--address ${address}: must be an IP address, for example 127.0.0.1`);
  const port = reader.integer(invocation, "port", { min: 0, max: 65_535 }) ?? 6443;
  const tokenFile = lastText(invocation, "token-file");
  const disabledControllers = (invocation.text.get("disable-controller") ?? []).flatMap(
    (text) => reader.oneOf(text, "disable-controller", backgroundControllers) ?? [],
  );
  const network = parseNetworkOptions(invocation, reader);
  reader.finish();
  return {
    network,
    storage,
    etcd,
    address,
    port,
    disabledControllers,
    folder: folder && resolve(folder),
    tokenFile,
  };
}
