import type { Verdict } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";
import type { PeerAuthentication } from "../state/cluster-state.ts";
import { serialIn } from "./soa-response.ts";
import type { ViewChange } from "./transferred-view.ts";

/** The result of checking the serial of a peer's view. */
export type ViewCheck =
  /** The peer authenticated with TSIG and the transferred view is usable. */
  | {
      readonly kind: "transferred";
      readonly change: ViewChange | undefined;
      readonly verdict: string;
      readonly server: Endpoint;
      /** The transfer reached a replica that does not have the reported serial yet. */
      readonly isBehind: boolean;
    }
  /** The peer responded, but must be polled per host. */
  | {
      readonly kind: "not transferable";
      /** The serial of the peer's view, if it reported one. Trustworthy only if `isAuthenticated`. */
      readonly serial: number | undefined;
      /** The peer authenticated with TSIG, so per-host queries can be signed. */
      readonly isAuthenticated: boolean;
      readonly server: Endpoint | undefined;
    }
  | { readonly kind: "unreachable"; readonly verdict: string };

/** The outcomes of the signed and the unsigned SOA query, whichever were sent. */
export interface SerialResponses {
  readonly signed?: Verdict;
  readonly unsigned?: Verdict;
}

/** Classifies responses that contain no authenticated serial. */
export function classifyResponses(responses: SerialResponses): ViewCheck {
  const { signed, unsigned } = responses;
  const hasUnsignedResponse = unsigned?.state === "answered" || unsigned?.state === "refused";
  const isAuthenticated = isSigned(responses);
  const hasUnverifiedResponse = signed?.state === "unreachable" && signed.unverified === true;
  if (hasUnsignedResponse || isAuthenticated || hasUnverifiedResponse) {
    const server = unsigned?.state === "answered" ? unsigned.server : undefined;
    return { kind: "not transferable", serial: serialIn(unsigned), isAuthenticated, server };
  }
  const failed = signed ?? unsigned;
  return {
    kind: "unreachable",
    verdict: failed?.state === "unreachable" ? failed.reason : "query timed out",
  };
}

export function authenticationIn(responses: SerialResponses): PeerAuthentication | undefined {
  const { signed, unsigned } = responses;
  if (isSigned(responses)) return "authenticated";
  if (signed?.state !== "unreachable") return unsigned?.state === "answered" ? "unsigned" : undefined;
  const error = (["BADKEY", "BADSIG", "BADTIME"] as const).find((code) => code === signed.tsigError);
  return error ?? (signed.unverified === true ? "unsigned" : undefined);
}

export function isSigned({ signed }: SerialResponses): boolean {
  return signed?.state === "answered" || signed?.state === "refused";
}

export function isWithoutView(unsigned: Verdict | undefined): boolean {
  if (unsigned?.state === "answered") return serialIn(unsigned) === undefined;
  return unsigned?.state === "refused";
}

/**
 * Whether the response could be that of a Meridian peer that has stored no serial. It returns an authoritative NXDOMAIN before the
 * first one, and SERVFAIL later. k8gb does not set the AA bit.
 */
export function mayLackSerial(unsigned: Verdict | undefined): boolean {
  if (unsigned?.state === "answered") return unsigned.authoritative && serialIn(unsigned) === undefined;
  return unsigned?.state === "refused" && unsigned.rcode === "SERVFAIL";
}
