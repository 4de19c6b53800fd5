import { formatTime } from "@meridian/kube";

export function hostsText(hosts: readonly string[] | undefined): string {
  return hosts?.join(", ") ?? "all hosts";
}

export function untilText(until: number | undefined): string {
  return until === undefined ? "undrained" : formatTime(until);
}

/** Lists a sample of `count` hosts. */
export function sampleText(hosts: readonly string[], count: number): string {
  return `${hosts.join(", ")}${count > hosts.length ? ` and ${count - hosts.length} more` : ""}`;
}
