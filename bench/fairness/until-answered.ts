import { until } from "../../test/support/eventually.ts";
import { queryUdp } from "../dns/query-udp.ts";
import { dnsPort } from "../gslb/fleet-addresses.ts";
import type { TenantStep } from "./tenant-loads.ts";

/** Without a target, waits for an answer without records. */
export async function untilAnswered(
  { address }: { readonly address: string },
  { name, target }: TenantStep["answer"],
  everyMs: number,
): Promise<void> {
  const isAsWanted = async (): Promise<boolean> => {
    const response = await queryUdp(dnsPort, { name, type: "A", address }, 50);
    if (response === undefined || response.header.truncated) return false;
    if (target === undefined) return response.header.answers === 0;
    return response.message.includes(Buffer.from(target.split(".").map(Number)));
  };
  await until(`${name} is answered with ${target ?? "no address"}`, isAsWanted, {
    withinMs: 120_000,
    everyMs,
  });
}
