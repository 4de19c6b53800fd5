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
import { localTargetsLabel, localTargetsPrefix } from "../names/zone-names.ts";

export interface PrivateZones {
  /** What the first label of each zone's origin starts with: an underscore, and then lowercase text. */
  readonly labelPrefix: string;
  /** Brings a zone up to date. The transfer waits for it. */
  readonly beforeTransfer?: (origin: string) => Promise<void>;
  readonly zone: (origin: string) => Zone | undefined;
  /** The response to an SOA query, or `undefined` to refuse it. */
  readonly soaSections: (origin: string) => ResponseParts | undefined;
  /** The same for a query of any other type. */
  readonly lookUp?: (name: string, type: string, signal: AbortSignal) => Promise<ResponseParts | undefined>;
}

export type ResponseParts = Partial<Pick<Message, "rcode" | "answers" | "additional">>;

const formatError = 1;
const refused = 5;
const headerOctets = 12;

/** Answers queries and transfers for zones that exist only for requests with the peer key. For `Authority.onSignedQuery`. */
export function servePrivateZones(
  clock: Clock,
  { labelPrefix, beforeTransfer, zone, soaSections, lookUp }: PrivateZones,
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
    const { name = ".", type = "" } = questions[0] ?? {};
    if (type === "AXFR" || type === "IXFR") {
      await beforeTransfer?.(foldNameText(name));
      return yield* transfers.answer(request);
    }
    const folded = foldNameText(name);
    const sections = type === "SOA" ? soaSections(folded) : await lookUp?.(folded, type, request.signal);
    yield composeMessage({
      id,
      response: true,
      questions,
      ...(edns && { edns: { payloadSize: 1232, version: 0, dnssecOk: false, options: [] } }),
      ...(sections ?? { rcode: refused }),
    });
  }

  return (request) => {
    const isOwn = request.key === peerKeyName && isInPrivateZone(request.message, labelPrefix);
    return isOwn ? answer(request) : undefined;
  };
}

function isInPrivateZone(query: Uint8Array, labelPrefix: string): boolean {
  const at = labelOffset(query, labelPrefix);
  if (at === undefined || at === headerOctets) return at !== undefined;
  // A peer also signs its queries for a host, which may have such a label.
  return (
    labelOffset(query, localTargetsPrefix) !== headerOctets &&
    labelOffset(query, localTargetsLabel) === undefined
  );
}

/** Finds the first label with a prefix in a query's question. Every signed query passes through here, so the message is not parsed. */
function labelOffset(query: Uint8Array, prefix: string): number | undefined {
  for (let at = headerOctets; (query[at] ?? 0) > 0; at += query[at]! + 1) {
    if (query[at + 1] !== prefix.charCodeAt(0)) continue;
    const start = query.subarray(at + 1, at + 1 + prefix.length);
    if (String.fromCharCode(...start).toLowerCase() === prefix) return at;
  }
  return undefined;
}
