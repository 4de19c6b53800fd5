import {
  composeMessage,
  foldNameText,
  parseMessage,
  TransferServer,
  type Message,
  type RequestInterceptor,
  type VerifiedRequest,
  type Zone,
} from "@meridian/dns";
import type { Clock } from "@meridian/runtime";
import { peerKeyName } from "../keys/peer-key.ts";

export interface PrivateZones {
  /** What the first label of each zone's origin starts with, in lower case. */
  readonly labelPrefix: string;
  /** Brings a zone up to date. The transfer waits for it. */
  readonly beforeTransfer?: (origin: string) => Promise<void>;
  readonly zone: (origin: string) => Zone | undefined;
  /** The response to an SOA query, or `undefined` to refuse it. */
  readonly soaSections: (origin: string) => Partial<Pick<Message, "answers" | "additional">> | undefined;
}

const formatError = 1;
const refused = 5;
/** The offset of the first label's text in a query: after the header and the label's length. */
const firstLabelAt = 13;

/** Answers SOA queries and transfers for zones that exist only for requests with the peer key. For `Authority.onSignedQuery`. */
export function servePrivateZones(
  clock: Clock,
  { labelPrefix, beforeTransfer, zone, soaSections }: PrivateZones,
): RequestInterceptor {
  // The interceptor has checked the key.
  const transfers = new TransferServer({ clock, zones: { zone }, policy: { allows: () => true } });

  async function* answer(request: VerifiedRequest): AsyncIterable<Uint8Array> {
    let query: Message;
    try {
      query = parseMessage(request.message);
    } catch {
      return yield composeMessage({
        id: Buffer.from(request.message).readUInt16BE(),
        response: true,
        rcode: formatError,
      });
    }
    const { id, questions, edns } = query;
    const { name = ".", type } = questions[0] ?? {};
    if (type === "AXFR" || type === "IXFR") {
      await beforeTransfer?.(foldNameText(name));
      return yield* transfers.answer(request);
    }
    const sections = type === "SOA" ? soaSections(foldNameText(name)) : undefined;
    yield composeMessage({
      id,
      response: true,
      questions,
      ...(edns && { edns: { payloadSize: 1232, version: 0, dnssecOk: false, options: [] } }),
      ...(sections ?? { rcode: refused }),
    });
  }

  return (request) => {
    // Every signed query passes through here, so avoid parsing it.
    const prefix = request.message.subarray(firstLabelAt, firstLabelAt + labelPrefix.length);
    const isOwn = request.key === peerKeyName && String.fromCharCode(...prefix).toLowerCase() === labelPrefix;
    return isOwn ? answer(request) : undefined;
  };
}
