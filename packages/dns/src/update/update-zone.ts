import type { Endpoint } from "@meridian/runtime";
import { Exchange, type ExchangeResult } from "../client/exchange.ts";
import type { DnsClient } from "../client/dns-client.ts";
import { rcodeToText } from "../message/codes.ts";
import { nameFromText } from "../name/name.ts";
import type { TsigKey } from "../tsig/tsig-key.ts";
import { tsigOctets } from "../tsig/tsig-signer.ts";
import { composeUpdate, type UpdateChange, type UpdatePrerequisite } from "./compose-update.ts";
import { findPrimary } from "./find-primary.ts";

/** A dynamic update to send to a zone's primary. */
export interface UpdateZoneOptions {
  readonly zone: string;
  /** The primaries to try in order, or the servers to query for the zone's SOA record, whose MNAME is the primary. */
  readonly primary:
    | { readonly servers: readonly Endpoint[] }
    | {
        readonly findAt: readonly Endpoint[];
        /** The port of the primary. Default 53. */
        readonly port?: number;
      };
  /** TSIG key that signs the update. If set, only signed responses are accepted; otherwise they can be spoofed. */
  readonly key?: TsigKey | undefined;
  readonly prerequisites?: readonly UpdatePrerequisite[];
  /** The changes. They are sent in one message and applied atomically. */
  readonly changes: readonly UpdateChange[];
  /** Total timeout in milliseconds, including the lookup of the primary. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal | undefined;
}

/** The result of a dynamic update. */
export type UpdateVerdict =
  | { readonly state: "applied"; readonly server: Endpoint }
  /**
   * A prerequisite failed. If `repeated` is true, the cause may be an earlier transmission of this update whose
   * response was lost. Check the zone before trying a different update.
   */
  | {
      readonly state: "unmet";
      readonly rcode: "NXDOMAIN" | "NXRRSET" | "YXDOMAIN" | "YXRRSET";
      readonly server: Endpoint;
      readonly repeated: boolean;
    }
  /** No server applied the update, and the last one returned an error such as REFUSED, NOTAUTH, NOTZONE or SERVFAIL. */
  | { readonly state: "refused"; readonly rcode: string; readonly server: Endpoint }
  /**
   * The responses failed TSIG verification, so the update may or may not have been applied. `error` is the unverified
   * TSIG error of the last response. BADKEY, BADSIG and BADTIME are probably genuine and mean that nothing changed.
   */
  | {
      readonly state: "unproved";
      readonly reason: string;
      readonly error?: string;
      readonly server: Endpoint;
    }
  /** No response arrived, so the update may or may not have been applied. */
  | { readonly state: "unreachable"; readonly reason: string };

/** The UDP message size that every server accepts (RFC 2136 §6.2). */
const datagramOctetsMax = 512;
const udpWaitsMs = [400, 800];
const unmetRcodes = ["NXDOMAIN", "NXRRSET", "YXDOMAIN", "YXRRSET"] as const;
/**
 * Sends a dynamic update (RFC 2136) as one message. Retries over UDP and then TCP until a response arrives or the
 * timeout expires, which is safe because the changes are idempotent. After a signed BADTIME error, retries with the
 * server's clock offset. Rejects with `signal.reason` when aborted.
 *
 * @throws DnsError `BadName`, `BadRecord` or `TooLarge` if the update cannot be encoded
 */
export async function updateZone(client: DnsClient, options: UpdateZoneOptions): Promise<UpdateVerdict> {
  const { zone, primary, key, prerequisites = [], changes, deadlineMs, signal } = options;
  const { clock } = client.parts.runtime;
  const deadline = clock.monotonicMs() + deadlineMs;
  const message = composeUpdate({ zone, prerequisites, changes });
  const found =
    "servers" in primary
      ? primary
      : await findPrimary(client, {
          zone,
          servers: primary.findAt,
          port: primary.port ?? 53,
          deadlineMs: deadlineMs / 2,
          signal,
        });
  if (found.servers === undefined) return { state: "unreachable", reason: found.reason };
  const octets = message.length + (key === undefined ? 0 : tsigOctets(key));
  let verdict: UpdateVerdict = { state: "unreachable", reason: "no servers configured" };
  for (const [index, server] of found.servers.entries()) {
    const leftMs = (deadline - clock.monotonicMs()) / (found.servers.length - index);
    if (leftMs <= 0) break;
    const waitsMs = octets > datagramOctetsMax ? [] : udpWaitsMs.filter((waitMs) => waitMs < leftMs / 3);
    const spentMs = waitsMs.reduce((sum, waitMs) => sum + waitMs, 0);
    const result = await new Exchange(client.parts, message, {
      server,
      key,
      questionLength: nameFromText(zone).length + 4,
      waitsMs,
      streamMs: leftMs - spentMs,
      signal,
    }).run();
    verdict = toVerdict(result, server);
    if (verdict.state === "applied" || verdict.state === "unmet") return verdict;
  }
  signal?.throwIfAborted();
  return verdict;
}

function toVerdict(result: ExchangeResult, server: Endpoint): UpdateVerdict {
  switch (result.kind) {
    case "timeout":
      return { state: "unreachable", reason: "update timed out" };
    case "unverified": {
      const { reason, error } = result;
      return { state: "unproved", reason, server, ...(error === undefined ? {} : { error }) };
    }
    case "replied": {
      const rcode = rcodeToText(result.message[3]! & 15);
      if (rcode === "NOERROR") return { state: "applied", server };
      const unmet = unmetRcodes.find((known) => known === rcode);
      if (unmet === undefined) return { state: "refused", rcode, server };
      return { state: "unmet", rcode: unmet, server, repeated: result.sent > 1 };
    }
  }
}
