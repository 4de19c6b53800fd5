import { formatTime } from "@meridian/kube";

export function hostsText(hosts: readonly string[] | undefined): string {
  return hosts?.join(", ") ?? "all hosts";
}

export function untilText(until: number | undefined): string {
  return until === undefined ? "undrained" : formatTime(until);
}
