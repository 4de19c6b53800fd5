import type { Endpoint } from "@meridian/runtime";

/** Whether only this machine can connect to a listen address. */
export function isLoopback({ address }: Endpoint): boolean {
  return /^127\.\d+\.\d+\.\d+$/.test(address) || address === "::1";
}
