import { lastText, type Invocation, type OptionDefinition } from "../cli/command.ts";
import type { OptionReader } from "../cli/option-values.ts";
import { dataFolder, dataOption } from "../playground/commands/data-option.ts";

/** The clusters that a command connects to. */
export type Destination =
  | { readonly kind: "playground"; readonly folder: string }
  | {
      readonly kind: "clusters";
      readonly kubeconfig: string | undefined;
      /** Empty for the current context. */
      readonly contexts: readonly string[];
      readonly namespace: string | undefined;
    };

/** A paragraph for the help of every command that has `destinationOptions`. */
export const destinationText: string =
  "Uses the playground unless --fleet, --kubeconfig, --context or --namespace is given. $KUBECONFIG alone does not select a real cluster. " +
  'As "kubectl meridian", it uses the current context instead.';

const group = "Options that select real clusters instead of the playground";

export const destinationOptions: readonly OptionDefinition[] = [
  dataOption,
  {
    name: "fleet",
    value: "NAME",
    group,
    help: 'Contexts that "meridian fleet save" has stored',
    default: "$MERIDIAN_FLEET",
  },
  {
    name: "kubeconfig",
    value: "FILE",
    group,
    help: "Path of the kubeconfig",
    default: "$KUBECONFIG, then ~/.kube/config",
  },
  {
    name: "context",
    value: "NAME",
    multiple: true,
    group,
    help: "Kubeconfig context of a cluster",
    default: "the current context",
  },
  {
    name: "namespace",
    short: "n",
    value: "NAME",
    group,
    help: "Namespace of the operator",
    default: "found automatically",
  },
];

export function readDestination(invocation: Invocation, reader: OptionReader): Destination {
  const given = ["kubeconfig", "context", "namespace"].filter((name) => invocation.text.has(name));
  const isPlayground = invocation.isPlugin !== true || invocation.text.has(dataOption.name);
  if (given.length === 0 && isPlayground) return { kind: "playground", folder: dataFolder(invocation) };
  if (invocation.text.has(dataOption.name))
    reader.problem(`--data selects the playground and --${given[0]} a real cluster; use only one of them`);
  // An unset variable in a script must not select the current context.
  for (const name of given)
    if (invocation.text.get(name)?.some((value) => value.trim() === "") === true)
      reader.problem(`--${name} is empty; give it a value or omit it`);
  return {
    kind: "clusters",
    kubeconfig: lastText(invocation, "kubeconfig"),
    contexts: [...new Set(invocation.text.get("context"))],
    namespace: lastText(invocation, "namespace")?.trim() ?? invocation.operatorNamespace,
  };
}

/** For a command whose `--namespace` is that of applications. The operator's namespace is then always searched for. */
export function withoutNamespace(invocation: Invocation): Invocation {
  return { ...invocation, text: new Map([...invocation.text].filter(([name]) => name !== "namespace")) };
}
