import type { AnswerDatagram, Clock, LogFields, Logger } from "@meridian/runtime";
import { headerOctets, opcode, rcode } from "../message/header.ts";
import { OctetReader } from "../message/octets.ts";
import { typeAxfr, typeIxfr } from "../message/type-numbers.ts";
import { readName } from "../message/wire-name.ts";
import { foldName, nameToText } from "../name/name.ts";
import type { CookieSecrets } from "./cookie-secrets.ts";
import type { TsigKeyring } from "../tsig/tsig-keyring.ts";
import { verifyRequest, type TsigFailure } from "../tsig/verify-request.ts";
import type {
  DnsRequest,
  RequestHandler,
  RequestInterceptor,
  RequestPipeline,
  VerifiedRequest,
} from "./dns-request.ts";
import { extendedError } from "./opt-record.ts";
import { responseClass, type LimitedClient, type RateLimit } from "./rate-limit.ts";
import { RefusalLog, type Refusal } from "./refusal-log.ts";
import {
  addCookie,
  composeEmptyAnswer,
  datagramOctetsMax,
  readRequestHead,
  truncateAnswer,
  type RequestHead,
} from "./request-head.ts";
import { cookieOctets, ServerCookie } from "./server-cookie.ts";

/** The handler for each kind of request, and the TSIG keys to accept. */
export interface RequestPipelineOptions {
  readonly clock: Clock;
  readonly log: Logger;
  readonly keyring: TsigKeyring;
  /** Answers signed queries and NOTIFY messages. Usually an `Authority`. */
  readonly authority: {
    readonly answerExempt: AnswerDatagram;
    signedBy: string | undefined;
    readonly onSignedQuery?: RequestInterceptor | undefined;
    /** Enables cookies (RFC 9018) in the responses that the authority does not build. */
    readonly cookieSecrets?: CookieSecrets;
    /** Called for each request whose TSIG signature is not accepted. */
    countTsigFailure?(error: TsigFailure): void;
  };
  /** Handles UPDATE (RFC 2136). Without it, updates get REFUSED. */
  readonly update?: RequestHandler;
  /** Handles AXFR and IXFR. Without it, transfers get REFUSED. */
  readonly transfer?: RequestHandler;
  /** Limits UDP responses to unauthenticated requests. Pass `Authority.rateLimit`. */
  readonly rateLimit?: RateLimit | undefined;
}

/** The Extended DNS Error that accompanies each rejection rcode. */
const extendedErrors = new Map<number, number>([
  [rcode.notImp, extendedError.notSupported],
  [rcode.refused, extendedError.prohibited],
]);
const messageOctetsMax = 65_535;
/** Shared by all lookups, which copy their response out before they yield. */
const lookupOutput = new Uint8Array(messageOctetsMax);

/**
 * Handles every message that needs more than a lookup, on any transport: checks the header, verifies TSIG, calls the
 * handler and signs the response. A response that does not fit with its signature is truncated.
 *
 * TSIG is checked in the order key, MAC, time, truncation. A key is valid only for its own algorithm, and a MAC may be
 * truncated only as far as that allows (`hmac-sha256-128`). Every message of a transfer is signed.
 *
 * Invalid signatures and refused transfers and updates are logged with client, key and reason. Repeats are logged once
 * a minute with a count, and there are at most 100 lines a minute.
 */
export function createRequestPipeline(options: RequestPipelineOptions): RequestPipeline {
  const { clock } = options;
  const secrets = options.authority.cookieSecrets;
  const cookies = secrets === undefined ? undefined : new ServerCookie({ secrets, clock });
  // Separate logs, so that unauthenticated clients cannot crowd out the refusals of authenticated ones.
  const refusals = { unauthenticated: new RefusalLog(options), authenticated: new RefusalLog(options) };
  const parts = { ...options, cookies, refusals };
  return { handle: (request) => answerRequest(request, parts) };
}

interface PipelineParts extends RequestPipelineOptions {
  readonly cookies: ServerCookie | undefined;
  readonly refusals: { readonly unauthenticated: RefusalLog; readonly authenticated: RefusalLog };
}

async function* answerRequest(
  request: DnsRequest,
  options: PipelineParts,
): AsyncGenerator<Uint8Array, void, undefined> {
  const { message, client } = request;
  const head = readRequestHead(message);
  const limit = client.transport === "udp" ? datagramOctetsMax(head) : messageOctetsMax;
  const verdict = head.malformed ? ({ kind: "malformed" } as const) : verifyRequest(message, options);
  switch (verdict.kind) {
    case "malformed":
      yield* rateLimited([composeEmptyAnswer(head, { rcode: rcode.formErr })], { request, head, options });
      return;
    case "failed": {
      const { error: reason, key } = verdict;
      logRefusal({ what: "signature", reason, key }, { request, head, options });
      options.authority.countTsigFailure?.(reason);
      const answer = verdict.seal(composeEmptyAnswer(head, { rcode: rcode.notAuth }));
      yield* rateLimited([answer], { request, head, options });
      return;
    }
    case "unsigned": {
      const onRefused = (reason: string, details?: LogFields): void =>
        logRefusal({ what: kindOf(head), reason, key: undefined, details }, { request, head, options });
      const plain = { ...request, key: undefined, octetsMax: limit, onRefused };
      yield* rateLimited(dispatch(plain, { head, options }), { request, head, options });
      return;
    }
    case "verified": {
      const { signer, key, signature, message: stripped } = verdict;
      const octetsMax = limit - signer.octets;
      const onRefused = (reason: string, details?: LogFields): void =>
        logRefusal({ what: kindOf(head), reason, key, details }, { request, head, options });
      const plain = { ...request, message: stripped, key, signature, octetsMax, onRefused };
      for await (const answer of dispatch(plain, { head, options })) {
        // With a 512-octet limit and a long key name, even the question may not fit.
        const fits = answer.length <= octetsMax || client.transport !== "udp";
        const whole = fits ? answer : truncateAnswer(answer, head);
        yield signer.sign(withCookie(whole, octetsMax, { request, head, options }));
      }
    }
  }
}

interface Context {
  readonly head: RequestHead;
  readonly options: PipelineParts;
}

/** Logs a refusal. A client counts as authenticated only if its MAC is valid. */
function logRefusal(
  { what, reason, key, details }: Omit<Refusal, "client" | "zone">,
  { request, head, options }: Context & { readonly request: DnsRequest },
): void {
  const { refusals, keyring } = options;
  const isAuthenticated = key !== undefined && reason !== "BADKEY" && reason !== "BADSIG";
  const { message, client } = request;
  const hasName = head.question.length > 0;
  const zone = hasName ? nameToText(foldName(readName(new OctetReader(message, headerOctets)))) : "";
  const refusal = { what, reason, client: client.address, key, zone, details };
  const knownKey = key !== undefined && keyring.get(key) !== undefined;
  (isAuthenticated ? refusals.authenticated : refusals.unauthenticated).note(refusal, knownKey);
}

function kindOf(head: RequestHead): "transfer" | "update" {
  return head.opcode === opcode.update ? "update" : "transfer";
}

/** Adds a cookie to a response that has only an rcode (RFC 7873 §5.2). The authority adds its own cookies. */
function withCookie(
  answer: Uint8Array,
  octetsMax: number,
  { request, head, options: { cookies } }: Context & { readonly request: DnsRequest },
): Uint8Array {
  const input = head.edns?.cookie;
  if (input === undefined || cookies === undefined || (head.edns?.version ?? 0) > 0) return answer;
  const cookie = new Uint8Array(cookieOctets);
  cookies.reset();
  cookies.write(cookie, 0, { input, at: 0, client: request.client });
  return addCookie(answer, cookie, octetsMax);
}

/** Rate limits the responses to an unauthenticated request over UDP, where the source address may be spoofed. */
async function* rateLimited(
  answers: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
  { request, head, options }: Context & { readonly request: DnsRequest },
): AsyncGenerator<Uint8Array, void, undefined> {
  const { client } = request;
  if (client.transport === "udp" && options.rateLimit !== undefined) {
    const verdict = checkLimit(options.rateLimit, client, options.clock);
    if (verdict === "drop") return;
    if (verdict === "slip") {
      yield composeEmptyAnswer(head, { rcode: 0, truncated: true });
      return;
    }
  }
  for await (const answer of answers) yield withCookie(answer, messageOctetsMax, { request, head, options });
}

function checkLimit(rateLimit: RateLimit, client: LimitedClient, clock: Clock): "pass" | "slip" | "drop" {
  return (["pass", "slip", "drop"] as const)[rateLimit.check(client, responseClass.error, 0, clock.now())];
}

async function* dispatch(
  request: VerifiedRequest,
  { head, options }: Context,
): AsyncGenerator<Uint8Array, void, undefined> {
  if ((head.edns?.version ?? 0) > 0) {
    yield composeEmptyAnswer(head, { rcode: rcode.badVers });
    return;
  }
  const handler = handlerFor(request, { head, options });
  if (typeof handler === "number") {
    if (handler === rcode.refused) request.onRefused?.("this request type is not enabled");
    yield composeEmptyAnswer(head, { rcode: handler, extendedError: extendedErrors.get(handler) });
    return;
  }
  let answered = false;
  try {
    const isSignedQuery = request.key !== undefined && head.opcode === opcode.query;
    const intercepted = isSignedQuery ? options.authority.onSignedQuery?.(request) : undefined;
    for await (const answer of intercepted ?? handler(request)) {
      answered = true;
      yield answer;
    }
  } catch (error) {
    if (request.signal.aborted) return;
    // In the middle of a transfer, closing the connection is the only way to signal an error.
    if (answered) throw error;
    // An internal or storage error: log it for the operator, and send SERVFAIL to the client.
    options.log.error("failed to answer a DNS request", {
      error,
      opcode: head.opcode,
      client: request.client.address,
    });
    yield composeEmptyAnswer(head, { rcode: rcode.servFail });
  }
}

/** Returns the handler for a request, or the rcode to reject it with. */
function handlerFor(request: VerifiedRequest, { head, options }: Context): RequestHandler | number {
  switch (head.opcode) {
    case opcode.update:
      // RFC 2136 §3.1.1: exactly one zone.
      if (head.questionCount !== 1) return rcode.formErr;
      return options.update ?? rcode.refused;
    case opcode.notify:
      return (plain) => lookUp(plain, options);
    case opcode.query:
      if (head.type !== typeAxfr && head.type !== typeIxfr) return (plain) => lookUp(plain, options);
      // AXFR is not defined over UDP (RFC 5936 §4.2).
      if (head.type === typeAxfr && request.client.transport === "udp") return rcode.notImp;
      return options.transfer ?? rcode.refused;
    default:
      return rcode.notImp;
  }
}

async function* lookUp(
  { message, client, octetsMax, key }: VerifiedRequest,
  { authority }: RequestPipelineOptions,
): AsyncGenerator<Uint8Array, void, undefined> {
  // The caller truncates UDP responses. Over a stream, the buffer size must leave room for the TSIG record.
  const output = client.transport === "udp" ? lookupOutput : lookupOutput.subarray(0, octetsMax);
  authority.signedBy = key;
  const length = authority.answerExempt(message, 0, message.length, client, output);
  authority.signedBy = undefined;
  if (length > 0) yield output.slice(0, length);
}
