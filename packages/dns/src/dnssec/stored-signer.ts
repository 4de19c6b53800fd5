import { headerOctets } from "../message/header.ts";
import { typeCname, typeDs, typeNs, typeOpt, typeRrsig, typeSoa } from "../message/type-numbers.ts";
import { skipName } from "../message/wire-name.ts";
import { equalNames, isAtOrBelow, type Name } from "../name/name.ts";
import type { SigningContext, UnsignedAnswer } from "../zone/zone-signer.ts";
import {
  isSynthesised,
  readFoldedName,
  readSection,
  type SectionInMessage,
  type SetInMessage,
} from "./answer-records.ts";
import { PresignedSigner } from "./presigned-signer.ts";
import { SignedMessage } from "./signed-message.ts";
import { wildcardOf } from "./stored-denial.ts";

/**
 * Adds stored DNSSEC records to responses from presigned zones (RFC 4035 §3.1, RFC 5155 §7.2): the signatures of each
 * RRset, DS records or proof of their absence, and denial of existence. Synchronous; use one per thread.
 */
export class StoredSigner {
  readonly #message = new SignedMessage();
  #proofs: Proof[] = [];

  /**
   * Signs the response to a query with the DO bit. Records of other zones are left unchanged. If the signatures do not
   * fit, the response is truncated.
   */
  sign(answer: UnsignedAnswer, context: SigningContext): void {
    if (answer.truncated || answer.answers + answer.authority === 0) return;
    const { output, limit } = answer;
    const message = this.#message;
    const answers = readSection(output, skipName(output, headerOctets) + 4, answer.answers);
    const authority = readSection(output, answers.end, answer.authority);
    const additional = readSection(output, authority.end, answer.additional);
    this.#proofs = [];

    message.begin(output, answers.end);
    const addedAnswers = this.#signAnswers(answers, context);
    message.shiftFrom(answers.end);
    message.copySets(authority.sets);
    let addedAuthority = 0;
    for (const set of authority.sets) {
      const isCut = answer.outcome === "referral" && set.type === typeNs;
      addedAuthority += isCut ? this.#signCut(set, context) : this.#signSet(set, context);
    }
    this.#deny(answer, { authority, context });
    for (const proof of this.#proofs) addedAuthority += this.#writeProof(proof);

    message.shiftFrom(authority.end);
    const additionalAt = message.at;
    message.copySets(additional.sets);
    let addedAdditional = 0;
    // Glue is not authoritative data, so it has no signatures.
    if (answer.outcome !== "referral")
      for (const set of additional.sets) addedAdditional += this.#signSet(set, context);
    if (addedAnswers + addedAuthority + addedAdditional === 0) return;

    let additionalCount = answer.additional + addedAdditional;
    if (message.at > limit) {
      // Drop optional additional records that do not fit. Required glue is never dropped (RFC 4035 §3.1.1, RFC 9471).
      message.at = additionalAt;
      const required = requiredGlue(answer, { authority, additional });
      message.copySets(required);
      additionalCount = required.reduce((sum, { records }) => sum + records.length, 0);
    }
    if (message.at > limit) {
      answer.truncated = true;
      return;
    }
    message.finish();
    answer.at = message.at;
    answer.answers += addedAnswers;
    answer.authority += addedAuthority;
    answer.additional = additionalCount;
  }

  #signAnswers({ sets }: SectionInMessage, context: SigningContext): number {
    let added = 0;
    for (const set of sets) {
      // RFC 6672 §5.3.1: the DNAME is signed, but the CNAME synthesized from it is not.
      if (set.type === typeCname && isSynthesised(set, sets)) continue;
      // If the query asked for signatures, the answer already contains them.
      const hasOwn = sets.some(({ type, owner }) => type === typeRrsig && equalNames(owner, set.owner));
      if (hasOwn) this.#proveWildcard(set, context);
      else added += this.#signSet(set, context);
    }
    return added;
  }

  /** Adds the signatures of an RRset if its zone is presigned. Returns the number of records added. */
  #signSet(set: SetInMessage, context: SigningContext): number {
    const zone = zoneOf(set.owner, set.type, context);
    if (zone === undefined || set.type === typeOpt || set.type === typeRrsig) return 0;
    const node = this.#proveWildcard(set, context);
    const { type, ttl, ownerAt } = set;
    const signatures = signaturesOf(zone, node, type);
    for (const rdata of signatures) this.#message.writeRecord(ownerAt, { type: typeRrsig, ttl, rdata });
    return signatures.length;
  }

  /** Returns the node that an RRset comes from. For a wildcard, also queues the proof that no closer match exists. */
  #proveWildcard({ owner, type }: SetInMessage, context: SigningContext): number {
    const zone = zoneOf(owner, type, context);
    if (zone === undefined) return 0;
    const { denial, view } = zone;
    const node = denial.nodeOf(owner);
    if (node !== 0) return node;
    const enclosure = denial.enclosureOf(owner);
    if (enclosure === undefined) return 0;
    this.#prove(zone, denial.noCloser(owner));
    return view.findName(wildcardOf(enclosure));
  }

  /** Adds the DS RRset of a zone cut, or the proof of its absence (RFC 4035 §3.1.4, RFC 5155 §7.2.7). */
  #signCut({ owner, ownerAt }: SetInMessage, context: SigningContext): number {
    const zone = zoneOf(owner, typeDs, context);
    if (zone === undefined) return 0;
    const node = zone.denial.nodeOf(owner);
    const found = zone.view.recordsOf(node, typeDs);
    if (found === undefined) {
      this.#prove(zone, zone.denial.noData(owner));
      return 0;
    }
    const { ttl, rdatas } = found;
    const signatures = signaturesOf(zone, node, typeDs);
    for (const rdata of rdatas) this.#message.writeRecord(ownerAt, { type: typeDs, ttl, rdata });
    for (const rdata of signatures) this.#message.writeRecord(ownerAt, { type: typeRrsig, ttl, rdata });
    return rdatas.length + signatures.length;
  }

  #deny(
    { output, nameAt, outcome }: UnsignedAnswer,
    { authority, context }: { readonly authority: SectionInMessage; readonly context: SigningContext },
  ): void {
    if (outcome !== "nodata" && outcome !== "nxdomain") return;
    const soa = authority.sets.find((set) => set.type === typeSoa);
    const zone = soa === undefined ? undefined : zoneOf(soa.owner, typeSoa, context);
    if (zone === undefined) return;
    const name = readFoldedName(output, nameAt);
    this.#prove(zone, outcome === "nodata" ? zone.denial.noData(name) : zone.denial.noName(name));
  }

  #prove(zone: PresignedSigner, nodes: readonly number[]): void {
    for (const node of nodes) {
      const isKnown = this.#proofs.some((proof) => proof.zone === zone && proof.node === node);
      if (!isKnown) this.#proofs.push({ zone, node });
    }
  }

  /** Adds an NSEC or NSEC3 RRset and its signatures. Returns the number of records added. */
  #writeProof({ zone, node }: Proof): number {
    const { denial, view } = zone;
    const { type } = denial;
    const found = view.recordsOf(node, type);
    if (found === undefined) return 0;
    const { ttl, rdatas } = found;
    const owner = view.nameOf(node);
    const signatures = signaturesOf(zone, node, type);
    for (const rdata of rdatas) this.#message.writeOwned(owner, { type, ttl, rdata });
    for (const rdata of signatures) this.#message.writeOwned(owner, { type: typeRrsig, ttl, rdata });
    return rdatas.length + signatures.length;
  }
}

interface Proof {
  readonly zone: PresignedSigner;
  readonly node: number;
}

/** Returns a referral's in-domain glue: the addresses of name servers at or below the zone cut. */
function requiredGlue(
  { outcome }: UnsignedAnswer,
  sections: { readonly authority: SectionInMessage; readonly additional: SectionInMessage },
): readonly SetInMessage[] {
  const cut = sections.authority.sets.find(({ type }) => type === typeNs);
  if (outcome !== "referral" || cut === undefined) return [];
  return sections.additional.sets.filter(({ owner }) => isAtOrBelow(owner, cut.owner));
}

function zoneOf(owner: Name, type: number, context: SigningContext): PresignedSigner | undefined {
  const signer = context.signerOf(owner, type);
  return signer instanceof PresignedSigner ? signer : undefined;
}

/** Returns the stored signatures of an RRset. There may be several during a key rollover. */
function signaturesOf({ view }: PresignedSigner, node: number, type: number): readonly Uint8Array[] {
  const found = node === 0 ? undefined : view.recordsOf(node, typeRrsig);
  return found?.rdatas.filter((rdata) => ((rdata[0]! << 8) | rdata[1]!) === type) ?? [];
}
