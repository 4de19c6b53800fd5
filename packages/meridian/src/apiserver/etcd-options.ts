import { parseGoDuration } from "@meridian/kube";
import { hideUserInfo, splitList } from "@meridian/runtime";
import { lastText, type Invocation, type OptionDefinition } from "../cli/command.ts";
import type { OptionReader } from "../cli/option-values.ts";

const group = "etcd options";

/** The options that locate the data in etcd. They have kube-apiserver's names. */
export const etcdOptions: readonly OptionDefinition[] = [
  {
    name: "etcd-servers",
    value: "URLS",
    multiple: true,
    group,
    help: "Client URLs of the etcd members that store the objects, separated by commas",
  },
  { name: "etcd-prefix", value: "PREFIX", group, help: "Prefix of all keys in etcd", default: "/registry" },
  {
    name: "etcd-cafile",
    value: "FILE",
    group,
    help: "CA certificates that verify etcd",
    default: "the CAs that Node.js trusts",
  },
  { name: "etcd-certfile", value: "FILE", group, help: "Client certificate for etcd" },
  { name: "etcd-keyfile", value: "FILE", group, help: "Private key of the client certificate" },
];

export const etcdCompactionOption: OptionDefinition = {
  name: "etcd-compaction-interval",
  value: "DURATION",
  group,
  help: "How often to compact etcd's history; 0 disables compaction",
  default: "5m",
};

export interface EtcdFlags {
  readonly servers: readonly string[];
  readonly prefix: string | undefined;
  readonly caFile: string | undefined;
  readonly certFile: string | undefined;
  readonly keyFile: string | undefined;
  readonly compactionIntervalMs: number | undefined;
}

/** Returns `undefined` without `--etcd-servers`. Errors are reported to `reader`. */
export function parseEtcdFlags(invocation: Invocation, reader: OptionReader): EtcdFlags | undefined {
  const lists = invocation.text.get("etcd-servers");
  if (lists === undefined) {
    for (const { name } of [...etcdOptions, etcdCompactionOption])
      if (invocation.text.has(name)) reader.problem(`--${name} requires --etcd-servers`);
    return undefined;
  }
  const servers = lists.flatMap((list) => splitList(list));
  if (servers.length === 0) reader.problem("--etcd-servers is empty; specify the client URLs of etcd");
  for (const server of servers.filter((text) => !isClientUrl(text)))
    reader.problem(`--etcd-servers ${hideUserInfo(server)}: must be https://HOST:PORT or http://HOST:PORT`);

  const [prefix, caFile, certFile, keyFile] = ["prefix", "cafile", "certfile", "keyfile"].map((name) => {
    const text = lastText(invocation, `etcd-${name}`);
    if (text?.trim() === "") reader.problem(`--etcd-${name} is empty; specify a value, or omit the option`);
    return text;
  });
  if ((certFile === undefined) !== (keyFile === undefined))
    reader.problem("specify both --etcd-certfile and --etcd-keyfile, or neither");
  const plain = servers.find((server) => isClientUrl(server) && /^http:/i.test(server));
  if (plain !== undefined && (caFile ?? certFile) !== undefined)
    reader.problem(`--etcd-servers ${plain}: must use https with --etcd-cafile or --etcd-certfile`);

  return {
    servers,
    prefix,
    caFile,
    certFile,
    keyFile,
    compactionIntervalMs: parseInterval(invocation, reader),
  };
}

function isClientUrl(text: string): boolean {
  return /^https?:\/\/[^/@?#]+:\d+\/?$/i.test(text) && URL.canParse(text);
}

function parseInterval(invocation: Invocation, reader: OptionReader): number | undefined {
  const text = lastText(invocation, etcdCompactionOption.name);
  if (text === undefined) return undefined;
  const ms = Number(parseGoDuration(text)) / 1e6;
  if (ms >= 0) return ms;
  reader.problem(`--${etcdCompactionOption.name} ${text}: must be a duration with a unit, such as 5m, or 0`);
  return undefined;
}
