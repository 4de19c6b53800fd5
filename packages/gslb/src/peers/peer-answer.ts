import type { Verdict } from "@meridian/dns";
import { formatEndpoint } from "@meridian/runtime";
import { recordCountText, type PeerAnswer } from "../decide/peer-view.ts";
import { isUnconnectable, type AddressFamily } from "../names/address-family.ts";

/**
 * Converts a query result into the peer's targets. NXDOMAIN and NODATA mean that it has none. An error rcode, a
 * referral or a timeout is a failure. The AA bit is not required, because k8gb never sets it.
 */
export function peerAnswer(verdict: Verdict, family: AddressFamily): PeerAnswer {
  switch (verdict.state) {
    case "answered": {
      if (verdict.outcome === "referral")
        return { kind: "failed", verdict: `unexpected referral from ${formatEndpoint(verdict.server)}` };
      // k8gb's CoreDNS plugin may answer 0.0.0.0 for a target that is not an IPv4 address.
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
