import { lookup } from "node:dns/promises";

/** Resolves a host name with the system resolver. IPv4 addresses come first. */
export async function resolveHost(name: string, signal: AbortSignal): Promise<readonly string[]> {
  const found = await lookup(name, { all: true, order: "ipv4first" });
  signal.throwIfAborted();
  return found.map(({ address }) => address);
}
