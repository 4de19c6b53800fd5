import type { DnsClient, Verdict } from "@meridian/dns";
import type { Endpoint } from "@meridian/runtime";

export interface HeartbeatResponse {
  /** A truncated response has no verdict. */
  readonly verdict: Verdict | undefined;
  readonly sentAtMs: number;
  /** How many earlier probes are still unanswered. */
  readonly missed: number;
}

export interface HeartbeatSenderOptions {
  /** The name whose SOA is queried. */
  readonly name: string;
  readonly dnsClient: Pick<DnsClient, "probe">;
  readonly onResponse: (response: HeartbeatResponse) => void;
}

/** A retry goes to the preferred server and to this many of the others, in rotation. */
const maxOtherServers = 3;
/** How long a late response still counts. */
const listenMs = 4000;

/** Sends a peer's heartbeat probes. The first response to any of them cancels the rest. */
export class HeartbeatSender {
  readonly #options: HeartbeatSenderOptions;
  /** The unanswered probes, oldest first. */
  readonly #pending: { readonly sentAtMs: number; readonly cancels: readonly (() => void)[] }[] = [];
  #nextOther = 0;

  constructor(options: HeartbeatSenderOptions) {
    this.#options = options;
  }

  /** @param unansweredAtMs when the previous probe was sent, if this one is a retry */
  send([preferred, ...others]: readonly Endpoint[], sentAtMs: number, unansweredAtMs?: number): void {
    const { name, dnsClient, onResponse } = this.#options;
    this.cancel(sentAtMs - listenMs);
    if (preferred === undefined) return;
    const otherCount = unansweredAtMs === undefined ? 0 : Math.min(others.length, maxOtherServers);
    const rotated = Array.from({ length: otherCount }, () => others[this.#nextOther++ % others.length]!);
    const cancels = [preferred, ...rotated].map((server) =>
      dnsClient.probe({
        name,
        type: "SOA",
        server,
        unansweredAtMs,
        onResponse: (verdict) => {
          // An error from a fallback port may come from an unrelated DNS server.
          if (server.port !== preferred.port && verdict?.state !== "answered") return;
          const missed = this.#pending.filter((probe) => probe.sentAtMs < sentAtMs).length;
          this.cancel();
          onResponse({ verdict, sentAtMs, missed });
        },
      }),
    );
    this.#pending.push({ sentAtMs, cancels });
  }

  cancel(sentBeforeMs: number = Infinity): void {
    while (this.#pending[0] !== undefined && this.#pending[0].sentAtMs < sentBeforeMs)
      for (const cancel of this.#pending.shift()!.cancels) cancel();
  }
}
