import type { Endpoint } from "@meridian/runtime";
import type { ResourceRecord } from "../message/resource-record.ts";

/** A server responded with NOERROR or NXDOMAIN. */
export interface Answered {
  readonly state: "answered";
  /**
   * `data`: records of the queried type exist at the name or at the end of its CNAME chain. `nodata`: the name exists
   * but has no such records. `nxdomain`: the name does not exist. `referral`: the server delegated to the name servers
   * in `authority`. A referral says nothing about the name, so do not treat it as an empty answer.
   */
  readonly outcome: "data" | "nodata" | "nxdomain" | "referral";
  /** The AA flag. */
  readonly authoritative: boolean;
  /** The answer section, CNAMEs included, in the order sent. */
  readonly records: readonly ResourceRecord[];
  readonly authority: readonly ResourceRecord[];
  /** The additional section, without the OPT record. */
  readonly additional: readonly ResourceRecord[];
  readonly server: Endpoint;
  /**
   * The scope prefix length of the response's EDNS Client Subnet option (RFC 7871 §7.2.1): how many bits of the client's
   * address the answer depends on. Absent if the response has no such option.
   */
  readonly subnetScope?: number;
}

/**
 * No server answered, and at least one returned an error such as SERVFAIL, REFUSED, NOTIMP, FORMERR or NOTAUTH.
 * Describes the last error.
 */
export interface Refused {
  readonly state: "refused";
  readonly rcode: string;
  readonly server: Endpoint;
}

/** No valid response arrived before the timeout. */
export interface Unreachable {
  readonly state: "unreachable";
  readonly reason: string;
  /** True if responses to a signed query arrived, but none passed TSIG verification. */
  readonly unverified?: boolean;
  /** @deprecated Use `unverified`. */
  readonly unproved?: boolean;
  /** The TSIG error in the last rejected response, such as `BADKEY`. It may be forged. */
  readonly tsigError?: string;
}

/** The result of a query. An unreachable server is never reported as an empty answer. */
export type Verdict = Answered | Refused | Unreachable;
