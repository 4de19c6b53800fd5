import type { Endpoint } from "@meridian/runtime";
import { composeMessage, tryParseMessage } from "../message/message.ts";
import { nameFromText } from "../name/name.ts";
import type { ClientParts } from "./client-parts.ts";
import { classifyReply } from "./reply.ts";
import { requestSignerFor } from "./request-signer.ts";
import { cookieOption } from "./server-cache.ts";
import type { Verdict } from "./verdict.ts";

/** An unsigned query that is sent once, over UDP, to see whether a server responds. */
export interface DnsProbe {
  readonly name: string;
  readonly type: string;
  readonly server: Endpoint;
  /** When an earlier probe that is still unanswered was sent, in monotonic milliseconds. This one uses another source port. */
  readonly unansweredAtMs?: number | undefined;
  /** Called for each response. A truncated one, as sent by response rate limiting, has no verdict. */
  readonly onResponse: (verdict: Verdict | undefined) => void;
}

const payloadSize = 1232;

/** See `DnsClient.probe`. */
export function probe(parts: ClientParts, question: DnsProbe): () => void {
  const { name, type, server, unansweredAtMs, onResponse } = question;
  const { udp, memory } = parts;
  if (unansweredAtMs !== undefined) udp.reportFailure(server, unansweredAtMs);
  const sentAtMs = parts.runtime.clock.monotonicMs();
  // A valid server cookie exempts the probe from response rate limiting.
  const options = [{ code: cookieOption, octets: memory.cookie(server) }];
  const message = composeMessage({
    recursionDesired: true,
    questions: [{ name, type, class: 1 }],
    ...(memory.usesEdns(server) ? { edns: { payloadSize, version: 0, dnssecOk: false, options } } : {}),
  });
  let isCancelled = false;
  const sending = udp
    .send(message, server, {
      questionLength: nameFromText(name).length + 4,
      seal: requestSignerFor(parts, server, undefined),
      onReply(checked) {
        const reply = checked.kind === "verified" ? tryParseMessage(checked.message) : undefined;
        if (isCancelled || reply === undefined) return;
        const cookie = reply.edns?.options.find(({ code }) => code === cookieOption);
        if (cookie !== undefined && !memory.takeCookie(server, cookie.octets)) return;
        const verdict = reply.truncated ? undefined : classifyReply(reply, question, server);
        // Another port may reach a backend that works. A retry keeps its port until the next probe, because it may have
        // found the only backend that is up, and that one may answer other queries.
        if (verdict?.state === "refused" && unansweredAtMs === undefined) udp.reportFailure(server, sentAtMs);
        onResponse(verdict);
      },
    })
    // A probe that cannot be sent is like one that is lost.
    .catch(() => () => {});
  return () => {
    isCancelled = true;
    void sending.then((cancel) => cancel());
  };
}
