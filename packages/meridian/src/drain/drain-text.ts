import { formatTime } from "@meridian/kube";

const listedHostsMax = 3;

export function hostsText(hosts: readonly string[] | undefined): string {
  return hosts === undefined ? "all hosts" : sampleText(hosts.slice(0, listedHostsMax), hosts.length);
}

export function untilText(until: number | undefined): string {
  return until === undefined ? "undrained" : formatTime(until);
}

/** Lists a sample of `count` hosts. */
export function sampleText(hosts: readonly string[], count: number): string {
  return `${hosts.join(", ")}${count > hosts.length ? ` and ${count - hosts.length} more` : ""}`;
}
