import { datapaths, type Datapath } from "@meridian/dns/service/node";
import { settingDefinitions } from "@meridian/gslb";
import type { Endpoint } from "@meridian/runtime";
import { lastText, type Invocation, type OptionDefinition } from "../cli/command.ts";
import { parseEndpoint } from "../cli/endpoint-option.ts";
import { OptionReader } from "../cli/option-values.ts";

export interface OperatorOptions {
  readonly configPath: string | undefined;
  readonly kubeconfig: string | undefined;
  readonly context: string | undefined;
  /** If empty, the default port on all addresses. */
  readonly dns: readonly Endpoint[];
  readonly datapath: Datapath;
  readonly workers: number;
  /** Operator settings by flag name, without `--`. */
  readonly flags: ReadonlyMap<string, string>;
}

const generalOptions: readonly OptionDefinition[] = [
  {
    name: "config",
    value: "FILE",
    group: "General options",
    help: "YAML file of settings, reloaded when it changes and on SIGHUP. If standard output is a terminal, SIGHUP stops the operator; send SIGUSR2 instead",
  },
  {
    name: "kubeconfig",
    value: "FILE",
    group: "General options",
    help: "Path of the kubeconfig",
    default: "$KUBECONFIG, then the Pod's ServiceAccount, then ~/.kube/config",
  },
  {
    name: "context",
    value: "NAME",
    group: "General options",
    help: "Kubeconfig context to use",
    default: "the current context",
  },
  {
    name: "listen",
    value: "ADDR:PORT",
    multiple: true,
    group: "General options",
    help: "Address of the DNS server",
    default: "port 5353 on all IPv4 and IPv6 addresses",
  },
  {
    name: "datapath",
    value: "MODE",
    group: "General options",
    help: 'UDP datapath: auto, mmsg or dgram, as in "meridian dns"',
    default: "auto",
  },
  {
    name: "workers",
    value: "N",
    group: "General options",
    help: "UDP worker threads per listen address",
    default: "1",
  },
];

/** The general options, followed by a flag for every operator setting. */
export const operatorOptions: readonly OptionDefinition[] = [
  ...generalOptions,
  ...settingDefinitions.map(({ flag, value, description, default: fallback, group, variable }) => ({
    name: flag,
    value,
    help: description,
    variable,
    group,
    default: fallback,
  })),
];

/** @throws MeridianError `Usage` */
export function parseOperatorOptions(invocation: Invocation): OperatorOptions {
  const reader = new OptionReader();
  const listen = invocation.text.get("listen") ?? [];
  const options = {
    configPath: lastText(invocation, "config"),
    kubeconfig: lastText(invocation, "kubeconfig"),
    context: lastText(invocation, "context"),
    dns: listen.flatMap((text) => parseEndpoint(text, reader, { wildcard: true }) ?? []),
    datapath: reader.oneOf(lastText(invocation, "datapath"), "datapath", datapaths) ?? "auto",
    workers: reader.integer(invocation, "workers", { min: 1, max: 64 }) ?? 1,
    flags: new Map(
      settingDefinitions.flatMap(({ flag }) => {
        const text = lastText(invocation, flag);
        return text === undefined ? [] : [[flag, text] as const];
      }),
    ),
  };
  reader.finish();
  return options;
}
