import type { Verdict } from "@meridian/dns";
import { formatEndpoint } from "@meridian/runtime";
import { isUnconnectable, type AddressFamily } from "../decide/address-family.ts";
import type { PeerAnswer } from "../decide/peer-view.ts";

/**
 * What a DNS verdict says about a peer's targets. NXDOMAIN and NODATA are answers: it has none. A refusal, a failure, a
 * referral and silence say nothing. AA is not asked for, since k8gb never sets it.
 */
export function peerAnswer(verdict: Verdict, family: AddressFamily): PeerAnswer {
  switch (verdict.state) {
    case "answered": {
      if (verdict.outcome === "referral")
        return { kind: "failed", verdict: `unexpected referral from ${formatEndpoint(verdict.server)}` };
      // k8gb's plugin may answer 0.0.0.0 for a target that is no IPv4 address.
      const targets = verdict.records
        .filter((record) => record.type === family && !isUnconnectable(record.data))
        .map((record) => record.data);
      const outcome = {
        data: recordCountText(targets.length, family),
        nodata: "NODATA",
        nxdomain: "NXDOMAIN",
      };
      return {
        kind: "answered",
        targets,
        verdict: `${outcome[verdict.outcome]} from ${formatEndpoint(verdict.server)}`,
      };
    }
    case "refused":
      return { kind: "failed", verdict: `${verdict.rcode} from ${formatEndpoint(verdict.server)}` };
    case "unreachable":
      return { kind: "failed", verdict: verdict.reason };
  }
}

/** `1 A record`, `2 AAAA records` */
export function recordCountText(count: number, family: AddressFamily): string {
  return `${count} ${family} ${count === 1 ? "record" : "records"}`;
}
