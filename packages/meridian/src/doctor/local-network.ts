import { getServers } from "node:dns";
import { networkInterfaces } from "node:os";
import type { ServerAddress } from "@meridian/gslb";
import { familyOf } from "@meridian/gslb/decide";
import { messageOf, type Endpoint } from "@meridian/runtime";
import { MeridianError } from "../meridian-error.ts";
import { resolveHost } from "../operator/resolve-host.ts";
import { parseServer } from "./doctor-options.ts";

export function systemResolvers(): readonly Endpoint[] {
  return getServers()
    .flatMap((text) => parseServer(text) ?? [])
    .map(({ host, port }) => ({ address: host, port }));
}

/** Whether an interface has an IPv6 address that is neither loopback nor link-local. */
export function hasIpv6(): boolean {
  return Object.values(networkInterfaces())
    .flatMap((addresses) => addresses ?? [])
    .some(({ family, address }) => family === "IPv6" && address !== "::1" && !address.startsWith("fe80:"));
}

/** Replaces a host name with its first address. @throws MeridianError `Usage` */
export async function resolveServer({ host, port }: ServerAddress, signal: AbortSignal): Promise<Endpoint> {
  if (familyOf(host) !== undefined) return { address: host, port };
  try {
    return { address: (await resolveHost(host, signal))[0]!, port };
  } catch (error) {
    const message = `--server ${host}: cannot resolve the name (${messageOf(error)}); specify an IP address`;
    throw new MeridianError("Usage", message, { cause: error });
  }
}
