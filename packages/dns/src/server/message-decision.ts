import type { DatagramClient } from "@meridian/runtime";
import { opcode, rcode } from "../message/header.ts";
import {
  typeAny,
  typeAxfr,
  typeIxfr,
  typeMetaMin,
  typeNxname,
  typeOpt,
  typeSoa,
  typeTsig,
} from "../message/type-numbers.ts";
import { counter } from "./answer-counters.ts";
import type { AnswerSigning, AnswerSigningParts } from "./answer-signing.ts";
import type { ChaosZone } from "./chaos-zone.ts";
import { extendedError, type OptRecord } from "./opt-record.ts";
import type { Query } from "./query.ts";
import type { RecordOrder } from "./record-order.ts";

/** Returned instead of an rcode for a message that must be handled elsewhere. */
export const notHandled = -1;

/** Hooks that only the main thread, which owns the zones, provides. */
export interface MainThread {
  /** Whether UPDATE, transfers and TSIG-signed messages are `deferred` to a request pipeline. */
  readonly defers: boolean;
  /** Handles a NOTIFY of class IN and type SOA, and returns the rcode of the response. */
  notify(query: Query, client: DatagramClient): number;
}

export interface AnswerParts extends AnswerSigningParts {
  readonly order: RecordOrder;
  readonly opt: OptRecord;
  readonly chaos: ChaosZone;
  readonly signing: AnswerSigning;
  readonly counters: Float64Array;
  /** `undefined` in worker threads. */
  readonly main: MainThread | undefined;
}

const classIn = 1;
const classChaos = 3;
const classAny = 255;

/**
 * Validates and dispatches any message. Writes the response, except for the OPT record and the header, and returns its
 * rcode or `notHandled`. The order of the checks matters, because the first one that fails determines the rcode.
 */
export class MessageDecision {
  readonly #parts: AnswerParts;

  constructor(parts: AnswerParts) {
    this.#parts = parts;
  }

  /** @param defers whether to return `notHandled` for UPDATE, transfers and TSIG-signed messages */
  decide(client: DatagramClient, defers: boolean): number {
    const { query, response, opt, limits } = this.#parts;
    opt.extendedError = extendedError.none;
    this.#parts.order.scope = 0;
    const requestOpcode = (query.input[query.start + 2]! >>> 3) & 15;
    const questions = query.count(4);
    const readable = query.readQuestion() === "ok";
    if (query.hasQuestion) response.writeQuestion(query);
    // RFC 9619: a QUERY has one question.
    const parsed = readable && questions <= 1 && query.readSections() === "ok";
    limits.verifyCookie(query, client);
    response.limit = limits.octetsMax(query, response.output.length) - opt.sizeFor(query, limits.overTcp);
    if (requestOpcode !== opcode.query && requestOpcode !== opcode.notify && requestOpcode !== opcode.update)
      return this.#notSupported();
    if (!parsed) return rcode.formErr;
    if (defers && (requestOpcode === opcode.update || query.signatureAt >= 0)) return notHandled;
    if (query.version > 0) return rcode.badVers;
    if (query.signatureAt >= 0) return rcode.notAuth;
    if (requestOpcode === opcode.update) return this.#prohibited();
    if (questions === 0) {
      // RFC 7873 §5.4: a query without a question only requests a server cookie.
      return requestOpcode === opcode.query && query.cookieAt >= 0 && opt.hasCookies
        ? rcode.noError
        : rcode.formErr;
    }
    if (requestOpcode === opcode.notify) return this.#handleNotify(client);
    if (limits.isCookieRefused) return rcode.badCookie;
    if (query.class === classChaos)
      return this.#parts.chaos.answer(query, response) ? rcode.noError : rcode.refused;
    if (query.class !== classIn && query.class !== classAny) return rcode.refused;
    return this.#answerQuestion(client, defers);
  }

  #answerQuestion(client: DatagramClient, defers: boolean): number {
    const { query, response, lookup, zones, order, opt, signing, limits } = this.#parts;
    if (query.type >= typeMetaMin && query.type < typeAny) return this.#answerMetaType(defers);
    if (query.type === typeOpt) return this.#invalidType();
    const view = zones.closestZone(query.name, query.type);
    if (view === undefined) {
      opt.extendedError = extendedError.notAuthoritative;
      return rcode.refused;
    }
    order.begin(query, client);
    if (!lookup.run(view, query, limits.overTcp)) {
      opt.extendedError = extendedError.notReady;
      return rcode.servFail;
    }
    if (query.dnssecOk) signing.sign(client);
    // A response to QCLASS ANY cannot be authoritative (RFC 1035 §6.2).
    if (query.class === classAny) response.authoritative = false;
    return response.rcode;
  }

  #answerMetaType(defers: boolean): number {
    const { type } = this.#parts.query;
    if (type === typeNxname || type === typeTsig) return this.#invalidType();
    if (type === typeIxfr) return defers ? notHandled : this.#prohibited();
    if (type === typeAxfr && this.#parts.limits.overTcp) return defers ? notHandled : this.#prohibited();
    return this.#notSupported();
  }

  #handleNotify(client: DatagramClient): number {
    const { query, response, main, counters } = this.#parts;
    if (query.class !== classIn) return rcode.refused;
    if (query.type !== typeSoa) return rcode.notImp;
    if (main === undefined) return notHandled;
    const code = main.notify(query, client);
    response.authoritative = code === rcode.noError;
    if (code === rcode.noError) counters[counter.notifies]!++;
    return code;
  }

  #notSupported(): number {
    this.#parts.opt.extendedError = extendedError.notSupported;
    return rcode.notImp;
  }

  #prohibited(): number {
    this.#parts.opt.extendedError = extendedError.prohibited;
    return rcode.refused;
  }

  #invalidType(): number {
    this.#parts.opt.extendedError = extendedError.invalidQueryType;
    return rcode.formErr;
  }
}
