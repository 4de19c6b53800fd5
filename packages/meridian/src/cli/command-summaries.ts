import { commandGroups, type CommandSummary } from "./command.ts";

const { playground, cluster, standalone } = commandGroups;

type CommandName =
  | "up"
  | "status"
  | "explain"
  | "demo failover"
  | "start"
  | "down"
  | "operator"
  | "console"
  | "doctor"
  | "drain"
  | "undrain"
  | "failback"
  | "hosts"
  | "history"
  | "plan"
  | "end-grace"
  | "fleet save"
  | "fleet list"
  | "fleet delete"
  | "crds"
  | "types"
  | "dns check"
  | "dns keygen"
  | "dns"
  | "apiserver migrate"
  | "apiserver"
  | "witness"
  | "lab"
  | "completion";

/** Apart from the commands, so that `meridian --help` loads none of them. In the order of the help. */
export const commandSummaries: Readonly<Record<CommandName, CommandSummary>> = {
  up: {
    words: ["up"],
    positionals: [],
    group: playground,
    summary: "Start a playground of several clusters on this machine",
  },
  status: {
    words: ["status"],
    positionals: [],
    group: cluster,
    summary: "Show where traffic is going and what is broken",
  },
  explain: {
    words: ["explain"],
    positionals: ["HOST"],
    group: cluster,
    summary: "Show how the clusters answer for a host, and why",
  },
  "demo failover": {
    words: ["demo", "failover"],
    positionals: [],
    group: playground,
    summary: "Trigger a failover and measure how fast DNS answers change",
  },
  start: {
    words: ["start"],
    positionals: [],
    group: playground,
    summary: "Restart playground processes that have exited",
  },
  down: { words: ["down"], positionals: [], group: playground, summary: "Stop the playground" },
  operator: {
    words: ["operator"],
    positionals: [],
    group: cluster,
    summary: "Run the operator and DNS server against an existing cluster",
  },
  console: {
    words: ["console"],
    positionals: [],
    group: cluster,
    summary: "Serve a web console that shows where traffic goes, why, and what is broken",
  },
  doctor: {
    words: ["doctor"],
    positionals: [],
    group: cluster,
    summary: "Check the path from the parent zone to the Pods",
  },
  drain: {
    words: ["drain"],
    positionals: ["CLUSTER"],
    group: cluster,
    summary: "Move traffic away from a cluster",
  },
  undrain: {
    words: ["undrain"],
    positionals: ["CLUSTER"],
    group: cluster,
    summary: "Return traffic to a drained cluster",
  },
  failback: {
    words: ["failback"],
    positionals: ["[HOST...]"],
    group: cluster,
    summary: "End failback delays now",
  },
  hosts: {
    words: ["hosts"],
    positionals: ["[PATTERN]"],
    group: cluster,
    summary: "List the hosts, and where their traffic goes",
  },
  history: {
    words: ["history"],
    positionals: ["[HOST]"],
    group: cluster,
    summary: "Show what has changed, when and why",
  },
  plan: {
    words: ["plan"],
    positionals: [],
    group: cluster,
    summary: "Check manifests before they are applied",
  },
  "end-grace": {
    words: ["end-grace"],
    positionals: ["[HOST...]"],
    group: cluster,
    summary: "Stop answering for a deleted Gslb now",
  },
  "fleet save": {
    words: ["fleet", "save"],
    positionals: ["NAME"],
    group: cluster,
    summary: "Save a list of contexts under a name",
  },
  "fleet list": {
    words: ["fleet", "list"],
    positionals: [],
    group: cluster,
    summary: "List the saved fleets",
  },
  "fleet delete": {
    words: ["fleet", "delete"],
    positionals: ["NAME"],
    group: cluster,
    summary: "Forget a saved fleet",
  },
  crds: {
    words: ["crds"],
    positionals: [],
    group: cluster,
    summary: "Print the CustomResourceDefinitions that the operator needs",
  },
  types: {
    words: ["types"],
    positionals: ["PATH..."],
    group: cluster,
    summary: "Generate TypeScript types from CustomResourceDefinitions",
  },
  "dns check": {
    words: ["dns", "check"],
    positionals: [],
    group: standalone,
    summary: "Validate a DNS server configuration or zone file",
  },
  "dns keygen": {
    words: ["dns", "keygen"],
    positionals: [],
    group: standalone,
    summary: "Generate a DNSSEC or TSIG key",
  },
  dns: {
    words: ["dns"],
    positionals: [],
    group: standalone,
    summary: "Run the authoritative DNS server without Kubernetes",
  },
  "apiserver migrate": {
    words: ["apiserver", "migrate"],
    positionals: [],
    group: standalone,
    summary: "Copy a stopped API server's objects to etcd",
  },
  apiserver: {
    words: ["apiserver"],
    positionals: [],
    group: standalone,
    summary: "Run the Kubernetes-compatible API server",
  },
  witness: {
    words: ["witness"],
    positionals: [],
    group: standalone,
    summary: "Run a witness at a third site, so that a cut link moves no traffic",
  },
  lab: {
    words: ["lab"],
    positionals: [],
    group: standalone,
    summary: "Serve the informer lab, an interactive demo of Kubernetes informers",
  },
  completion: {
    words: ["completion"],
    positionals: ["SHELL"],
    group: standalone,
    summary: "Print a completion script for bash, zsh or fish",
  },
};
