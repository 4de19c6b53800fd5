import type { Clock } from "@meridian/runtime";
import { headerOctets, rcode } from "../message/header.ts";
import {
  typeAny,
  typeCname,
  typeDs,
  typeNs,
  typeNsec,
  typeNxname,
  typeOpt,
  typeRrsig,
  typeSoa,
} from "../message/type-numbers.ts";
import { skipName } from "../message/wire-name.ts";
import { equalNames, parentName, type Name } from "../name/name.ts";
import { wallSeconds } from "../wall-seconds.ts";
import type { SigningContext, UnsignedAnswer } from "../zone/zone-signer.ts";
import {
  isSynthesised,
  readFoldedName,
  readSection,
  type SectionInMessage,
  type SetInMessage,
} from "./answer-records.ts";
import { CanonicalSet } from "./canonical-set.ts";
import { composeNsec } from "./denial.ts";
import { SignBudget } from "./sign-budget.ts";
import { SignatureCache } from "./signature-cache.ts";
import { SignedMessage } from "./signed-message.ts";
import { OnlineSigner } from "./online-signer.ts";
import { isKeySet, type RecordSigner } from "./record-signer.ts";

/** Per-thread limits on the memory and CPU used for online signing. */
export interface AnswerSignerOptions {
  readonly clock: Clock;
  /** Size limit of the signature cache in bytes. A quarter is reserved for denials, wildcards and ANY. Default 16 MiB. */
  readonly cacheOctetsMax?: number;
  /**
   * Limit on new signatures per second, applied to UDP and TCP separately. Denial of existence has its own limit of
   * half this rate, and wildcard and ANY answers have one of the full rate. Default 4,000.
   */
  readonly signaturesPerSecond?: number;
}

/** Cumulative counters of online signing. */
export interface SigningCounters {
  /** Signatures generated. */
  made: number;
  /** Signatures served from the cache. */
  reused: number;
  /** Responses truncated because the signing rate limit was reached. */
  refused: number;
}

interface Budgets {
  readonly sets: SignBudget;
  readonly denials: SignBudget;
  readonly wildcardOrAny: SignBudget;
}

/**
 * Signs responses to queries with DO: adds RRSIG to authoritative data, adds DS or its denial to referrals, and turns
 * negative responses into compact denial (RFC 9824). Wildcards are signed as the queried name. Synchronous; use one per
 * thread.
 *
 * Signatures are cached by the canonical record set, so all rotations of a set share one, and a flood of names does not
 * evict those in use. Their lifetime is shortened by a jitter of up to 10%. Denials may use half of
 * `signaturesPerSecond`. A response that does not fit with its signatures loses its optional additional records, or is
 * truncated.
 */
export class AnswerSigner {
  readonly counters: SigningCounters = { made: 0, reused: 0, refused: 0 };
  readonly #clock: Clock;
  readonly #sets: SignatureCache;
  readonly #denialsWildcardsAndAny: SignatureCache;
  readonly #udp: Budgets;
  readonly #tcp: Budgets;
  readonly #canonical = new CanonicalSet();
  readonly #message = new SignedMessage();
  #budgets: Budgets;
  #now = 0;
  #refused = false;
  #limit = 0;
  /** With such answers, a few queries could evict the signatures of all other names. */
  #isWildcardOrAny = false;

  constructor({
    clock,
    cacheOctetsMax = 16 * 1024 * 1024,
    signaturesPerSecond = 4_000,
  }: AnswerSignerOptions) {
    this.#clock = clock;
    this.#sets = new SignatureCache((cacheOctetsMax * 3) / 4);
    this.#denialsWildcardsAndAny = new SignatureCache(cacheOctetsMax / 4);
    const budgets = (): Budgets => ({
      sets: new SignBudget(signaturesPerSecond),
      denials: new SignBudget(signaturesPerSecond / 2),
      wildcardOrAny: new SignBudget(signaturesPerSecond),
    });
    this.#udp = budgets();
    this.#tcp = budgets();
    this.#budgets = this.#udp;
  }

  /** Approximate size of the signature caches in bytes. */
  get cacheOctets(): number {
    return this.#sets.octets + this.#denialsWildcardsAndAny.octets;
  }

  /**
   * Signs the response to a query with the DO bit. Records of unsigned zones are left unchanged. If the signatures do
   * not fit or the rate limit is reached, the response is truncated; it is never sent unsigned.
   */
  sign(answer: UnsignedAnswer, context: SigningContext): void {
    if (answer.truncated || answer.answers + answer.authority === 0) return;
    this.#budgets = context.overTcp ? this.#tcp : this.#udp;
    this.#now = wallSeconds(this.#clock);
    this.#refused = false;
    this.#limit = answer.limit;
    this.#isWildcardOrAny = answer.answers > 0 && (context.usedWildcard === true || context.type === typeAny);
    const { output } = answer;
    const parts = readParts(answer, skipName(output, headerOctets) + 4);
    const counts = this.#write(answer, parts, context);
    if (this.#refused) this.counters.refused++;
    if (this.#refused || this.#message.at > answer.limit) {
      answer.truncated = true;
      return;
    }
    if (counts === undefined) return;
    this.#message.finish();
    answer.at = this.#message.at;
    answer.answers = counts.answers;
    answer.authority = counts.authority;
    answer.additional = counts.additional;
    const isCompact = counts.denied && answer.rcode === rcode.nxDomain && !context.compactOk;
    if (isCompact) answer.rcode = rcode.noError;
  }

  /** Writes the signed message. Returns `undefined` if there was nothing to sign. */
  #write(answer: UnsignedAnswer, parts: Parts, context: SigningContext): Counts | undefined {
    const message = this.#message;
    const { output, limit } = answer;
    message.begin(output, parts.answer.end);
    const { sets } = parts.answer;
    let answers = 0;
    for (const set of sets) {
      // RFC 6672 §5.3.1: the DNAME is signed, but the CNAME synthesized from it is not.
      if (set.type === typeCname && isSynthesised(set, sets)) continue;
      answers += this.#signSet(output, set, context);
    }
    const denialSigner = denialSignerOf(answer, parts, context);
    if (denialSigner !== undefined && answer.outcome === "nodata" && isGeneratedType(context.type)) {
      answers += this.#writeDenial(answer, { denialSigner, ttl: negativeTtl(denialSigner) }, context.type);
      return { answers: answer.answers + answers, authority: 0, additional: 0, denied: true };
    }

    message.shiftFrom(parts.answer.end);
    message.copySets(parts.authority.sets);
    let authority = 0;
    for (const set of parts.authority.sets) {
      const isCut = answer.outcome === "referral" && set.type === typeNs;
      authority += isCut ? this.#signCut(set, context) : this.#signSet(output, set, context);
      if (set.type === typeSoa && denialSigner !== undefined)
        authority += this.#writeDenial(answer, { denialSigner, ttl: set.ttl }, context.type);
    }

    message.shiftFrom(parts.authority.end);
    const additionalAt = message.at;
    message.copySets(parts.additional.sets);
    let additional = 0;
    // Glue is not authoritative data, so it is not signed.
    if (answer.outcome !== "referral")
      for (const set of parts.additional.sets) additional += this.#signSet(output, set, context);
    if (answers + authority + additional === 0) return undefined;
    const counts = {
      answers: answer.answers + answers,
      authority: answer.authority + authority,
      denied: denialSigner !== undefined,
    };
    if (message.at <= limit || answer.outcome === "referral")
      return { ...counts, additional: answer.additional + additional };
    // Drop optional additional records that do not fit. Required glue is never dropped (RFC 4035 §3.1.1, RFC 9471).
    message.at = additionalAt;
    return { ...counts, additional: 0 };
  }

  /** Adds the DS RRset of a zone cut, or the NSEC record that proves its absence (RFC 4035 §3.1.4). */
  #signCut(cut: SetInMessage, context: SigningContext): number {
    const zone = signerOf(cut.owner, typeNs, context);
    if (zone === undefined) return 0;
    const found = zone.recordsAt?.(cut.owner, typeDs);
    if (found === undefined || found.rdatas.length === 0)
      return this.#writeNsec(cut, { zone, types: [typeNs], ttl: negativeTtl(zone), signatureOnly: false });
    const { ttl, rdatas } = found;
    const set = this.#canonical;
    set.begin(cut.owner, { type: typeDs, ttl });
    for (const rdata of rdatas) set.add(rdata, 0, rdata.length);
    for (const rdata of rdatas) this.#message.writeRecord(cut.ownerAt, { type: typeDs, ttl, rdata });
    return rdatas.length + this.#writeSignatures(cut.ownerAt, zone);
  }

  /** Adds the NSEC record that denies the queried name or type. For an RRSIG query, adds only its signatures. */
  #writeDenial(
    { output, nameAt, outcome }: UnsignedAnswer,
    { denialSigner, ttl }: { readonly denialSigner: OnlineSigner; readonly ttl: number },
    queryType: number,
  ): number {
    const owner = readFoldedName(output, nameAt);
    const types =
      outcome === "nxdomain"
        ? [typeNxname]
        : typesOf(denialSigner, owner).filter((type) => type !== queryType);
    const signatureOnly = outcome === "nodata" && queryType === typeRrsig;
    return this.#writeNsec({ owner, ownerAt: nameAt }, { zone: denialSigner, types, ttl, signatureOnly });
  }

  #writeNsec(
    { owner, ownerAt }: Pick<SetInMessage, "owner" | "ownerAt">,
    { zone, types, ttl, signatureOnly }: NsecFields,
  ): number {
    const rdata = composeNsec(owner, [...types, typeRrsig, typeNsec]);
    const set = this.#canonical;
    set.begin(owner, { type: typeNsec, ttl });
    set.add(rdata, 0, rdata.length);
    if (!signatureOnly) this.#message.writeRecord(ownerAt, { type: typeNsec, ttl, rdata });
    return (signatureOnly ? 0 : 1) + this.#writeSignatures(ownerAt, zone);
  }

  /** Signs an RRset if its zone is signed. Returns the number of records added. */
  #signSet(
    output: Uint8Array,
    { ownerAt, owner, type, ttl, records }: SetInMessage,
    context: SigningContext,
  ): number {
    const zone = signerOf(owner, type, context);
    if (zone === undefined || type === typeOpt) return 0;
    const set = this.#canonical;
    set.begin(owner, { type, ttl });
    for (const { rdataAt, end } of records) set.add(output, rdataAt, end);
    return this.#writeSignatures(ownerAt, zone);
  }

  /** Adds the signatures of the RRset in `#canonical`, unless the message is already too large. Returns their number. */
  #writeSignatures(ownerAt: number, { records }: OnlineSigner): number {
    if (this.#message.at > this.#limit) return 0;
    const { ttl } = this.#canonical;
    const signatures = this.#signatures(records);
    for (const rdata of signatures) this.#message.writeRecord(ownerAt, { type: typeRrsig, ttl, rdata });
    return signatures.length;
  }

  /** Returns cached or new signatures. If the rate limit prevents signing, returns none and sets `#refused`. */
  #signatures(signer: RecordSigner): readonly Uint8Array[] {
    const set = this.#canonical;
    set.finish();
    const isDenial = set.type === typeNsec;
    const cache = isDenial || this.#isWildcardOrAny ? this.#denialsWildcardsAndAny : this.#sets;
    const budget = this.#budgets[isDenial ? "denials" : this.#isWildcardOrAny ? "wildcardOrAny" : "sets"];
    const now = this.#now;
    // An alias at a wildcard often leads to a set that is cached for its own name.
    const shared = this.#isWildcardOrAny ? this.#sets.find(set, signer) : undefined;
    const cached = shared !== undefined && signer.isFresh(shared, now) ? shared : cache.find(set, signer);
    if (cached !== undefined && signer.isFresh(cached, now)) {
      this.counters.reused += cached.signatures.length;
      return cached.signatures;
    }
    // Key RRsets are exempt from the rate limit: they are few, and all validation depends on them.
    if (!isKeySet(set.type) && !budget.take(this.#clock.monotonicMs())) {
      if (cached !== undefined && signer.isUsable(cached, now)) return cached.signatures;
      this.#refused = true;
      return [];
    }
    const signed = signer.sign(set, now);
    this.counters.made += signed.signatures.length;
    cache.store(set, signed);
    return signed.signatures;
  }
}

interface Counts {
  readonly answers: number;
  readonly authority: number;
  readonly additional: number;
  /** Whether the response contains an NSEC denial of existence. */
  readonly denied: boolean;
}

interface NsecFields {
  readonly zone: OnlineSigner;
  readonly types: readonly number[];
  readonly ttl: number;
  readonly signatureOnly: boolean;
}

interface Parts {
  readonly answer: SectionInMessage;
  readonly authority: SectionInMessage;
  readonly additional: SectionInMessage;
}

function readParts({ output, answers, authority, additional }: UnsignedAnswer, from: number): Parts {
  const answer = readSection(output, from, answers);
  const authorities = readSection(output, answer.end, authority);
  return { answer, authority: authorities, additional: readSection(output, authorities.end, additional) };
}

function signerOf(owner: Name, type: number, context: SigningContext): OnlineSigner | undefined {
  const signer = context.signerOf(owner, type);
  return signer instanceof OnlineSigner ? signer : undefined;
}

function denialSignerOf(
  { outcome }: UnsignedAnswer,
  parts: Parts,
  context: SigningContext,
): OnlineSigner | undefined {
  if (outcome !== "nodata" && outcome !== "nxdomain") return undefined;
  const soa = parts.authority.sets.find((set) => set.type === typeSoa);
  return soa === undefined ? undefined : signerOf(soa.owner, typeSoa, context);
}

/** RFC 9077: the lesser of the SOA record's TTL and its MINIMUM, which is the last RDATA field. */
function negativeTtl({ origin, recordsAt }: OnlineSigner): number {
  const soa = recordsAt?.(origin, typeSoa);
  const rdata = soa?.rdatas[0];
  if (soa === undefined || rdata === undefined) return 0;
  const minimum = new DataView(rdata.buffer, rdata.byteOffset, rdata.length).getUint32(rdata.length - 4);
  return Math.min(soa.ttl, minimum);
}

/** NSEC and RRSIG records are not stored but generated for every name, so queries for them have an answer. */
function isGeneratedType(type: number): boolean {
  return type === typeNsec || type === typeRrsig;
}

/**
 * Returns the types at a name, or at the wildcard that matches it (RFC 9824 §3.3). At a zone cut, returns only the
 * parent side's types.
 */
function typesOf(zone: OnlineSigner, name: Name): readonly number[] {
  const types = zone.typesAt?.(name);
  if (types === undefined) return wildcardTypes(zone, name);
  const isCut = types.includes(typeNs) && !equalNames(name, zone.origin);
  return isCut ? types.filter((type) => type === typeNs || type === typeDs) : types;
}

function wildcardTypes({ typesAt }: OnlineSigner, name: Name): readonly number[] {
  let encloser = parentName(name);
  while (encloser !== undefined && typesAt?.(encloser) === undefined) encloser = parentName(encloser);
  return (encloser === undefined ? undefined : typesAt?.(Uint8Array.of(1, 0x2a, ...encloser))) ?? [];
}
