import { Resolver } from "node:dns/promises";
import type { Endpoint } from "@meridian/runtime";
import { eventually, throughout } from "../../test/support/eventually.ts";
import { ownerOf } from "./hosts.ts";

/** Three times the guaranteed 5 s, for a loaded machine, and half of the shortest flap damping. */
const agreementTimeoutMs = 15_000;

/**
 * The clusters that a server answers a host from, such as "eu us", or "" for an empty answer. If the A and AAAA records
 * name different clusters, it returns both, such as "A: eu, AAAA: us".
 */
export async function answerOf(server: Endpoint, host: string): Promise<string> {
  // A new resolver has an empty cache.
  const resolver = new Resolver({ timeout: 2_000, tries: 1 });
  resolver.setServers([`${server.address}:${server.port}`]);
  const name = `${host}.cloud.example.com`;
  const [v4, v6] = await Promise.all([resolver.resolve4(name), resolver.resolve6(name)].map(ownersIn));
  return v4 === v6 ? v4! : `A: ${v4}, AAAA: ${v6}`;
}

async function ownersIn(addresses: Promise<readonly string[]>): Promise<string> {
  try {
    return (await addresses).map(ownerOf).toSorted().join(" ");
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === "ENODATA" ? "" : String(code);
  }
}

/**
 * Waits until `check` passes for 2 s in a row. A failure starts the 2 s again, because servers are not queried at the same
 * instant, and a timer may end meanwhile.
 */
export function settles(
  what: string,
  check: () => Promise<void>,
  { withinMs = agreementTimeoutMs }: { readonly withinMs?: number } = {},
): Promise<void> {
  const holds = (): Promise<void> =>
    throughout(what, check, { forMs: 2_000, everyMs: 250 }).catch((error: Error) => {
      throw error.cause;
    });
  return eventually(what, holds, { withinMs, everyMs: 250 });
}
