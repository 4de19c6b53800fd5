import { rcode } from "../message/header.ts";
import {
  typeA,
  typeAaaa,
  typeAny,
  typeCname,
  typeDs,
  typeNs,
  typeNsec,
  typeRrsig,
} from "../message/type-numbers.ts";
import { ClosestEncloser, noWildcard } from "../zone/closest-encloser.ts";
import { targetsAt } from "../zone/content-reader.ts";
import { questionNameAt } from "../zone/owner-pointer.ts";
import { topmostCutOrDname } from "../zone/zone-cuts.ts";
import {
  content as contentWord,
  contentFlag,
  header,
  node as nodeWord,
  nodeFlag,
  set as setWord,
  setFlag,
  tailored,
} from "../zone/zone-layout.ts";
import type { ZoneView } from "../zone/zone-view.ts";
import { AdditionalAddresses } from "./additional-addresses.ts";
import { AliasChain } from "./alias-chain.ts";
import { DnameStep } from "./dname-step.ts";
import type { PublicationLease } from "./publication-lease.ts";
import type { Query } from "./query.ts";
import { responseClass } from "./rate-limit.ts";
import type { Response, Section } from "./response.ts";
import type { ZoneIndex } from "./zone-index.ts";
import { ZoneReadSet } from "./zone-read-set.ts";

/**
 * Answers a query from the zones, following RFC 1034 §4.3.2 with RFC 4592 (wildcards), RFC 6672 (DNAME) and RFC 6604
 * (the rcode is that of the last step). It is iterative and does not allocate.
 *
 * The writer thread may change a zone during a lookup. The caller must check `read.isCurrent` afterwards, and retry if
 * it is false.
 */
export class Lookup {
  readonly read: ZoneReadSet = new ZoneReadSet();
  readonly #zones: ZoneIndex;
  readonly #response: Response;
  readonly #chain: AliasChain;
  readonly #dnames: DnameStep;
  readonly #addresses: AdditionalAddresses;
  readonly #lease: PublicationLease | undefined;
  readonly #encloser = new ClosestEncloser();
  #type = 0;
  #overTcp = false;
  #bySubnet = false;
  /** The response class and name hash that select the `RateLimit` account. */
  limitClass: number = responseClass.positive;
  limitHash = 0;
  /** Whether the name is in a zone, and is not one of its `ReservedNames`. */
  isClientName = false;
  usedWildcard = false;
  /** The size of the DS RRset that signing would add to a referral. */
  dsOctets = 0;

  constructor({
    zones,
    response,
    seed,
    lease,
  }: {
    readonly zones: ZoneIndex;
    readonly response: Response;
    readonly seed: number;
    readonly lease?: PublicationLease | undefined;
  }) {
    this.#lease = lease;
    this.#zones = zones;
    this.#response = response;
    this.#chain = new AliasChain(response, seed);
    this.#dnames = new DnameStep(response, this.#chain);
    this.#addresses = new AdditionalAddresses(response, seed);
  }

  releaseZones(): void {
    this.read.releaseZones();
    this.#dnames.releaseZones();
  }

  begin(): void {
    this.read.begin();
    this.limitClass = responseClass.positive;
    this.limitHash = 0;
    this.isClientName = false;
    this.usedWildcard = false;
    this.dsOctets = 0;
  }

  /**
   * Writes the answer from a zone, and from any zones that an alias chain leads to. Returns false if the zone is not
   * ready, or if the name needs the publication lease and that has expired.
   */
  run(view: ZoneView, query: Query, overTcp: boolean): boolean {
    const response = this.#response;
    const chain = this.#chain;
    chain.begin(query.name);
    this.#dnames.begin();
    this.#type = query.type;
    this.#overTcp = overTcp;
    this.#bySubnet = query.subnetAt >= 0 && query.input[query.subnetAt + 2] !== 0;
    this.limitHash = query.name.hashes[0]!;
    this.read.enter(view);
    if (!view.ready) return false;
    this.isClientName = !view.reserved.matches(query.name);
    if (!this.isClientName && this.#lease?.isOver === true) return false;
    response.authoritative = true;
    let current: ZoneView | undefined = view;
    while (this.#step(current)) {
      response.outcome = "elsewhere";
      response.nameAt = chain.nameAt;
      current = this.#zones.closestZone(chain.name, this.#type);
      if (current === undefined) break;
      this.read.enter(current);
      if (!current.ready) break;
    }
    return true;
  }

  /** Looks up the current name. Returns true if an alias leads to another name to look up. */
  #step(view: ZoneView): boolean {
    const { name, nameAt } = this.#chain;
    const type = this.#type;
    const response = this.#response;
    response.outcome = "data";
    response.nameAt = nameAt;
    const { words } = view;
    const encloser = this.#encloser;
    encloser.find(view, name);
    if (words[header.breaks]! > 0) {
      encloser.skipHidden(view, name);
      const top = topmostCutOrDname(words, encloser.node, encloser.exact);
      if (top !== 0) {
        if ((words[top + nodeWord.info]! & nodeFlag.cut) === 0) return this.#dnames.follow(view, top, type);
        // The parent is authoritative for the DS RRset at a cut (RFC 4035 §3.1.4.1). Anything else gets a referral.
        if (top !== encloser.exact || type !== typeDs) return this.#refer(view, top);
      }
    }
    let source = encloser.exact;
    if (!encloser.exists) {
      source = encloser.wildcard(view);
      if (source === noWildcard || (view.reserved.hasPrefix(name) && words[header.presigned] === 0)) {
        response.rcode = rcode.nxDomain;
        response.outcome = "nxdomain";
        return this.#writeSoa(view, responseClass.nxdomain);
      }
      this.usedWildcard = true;
      this.limitClass = responseClass.wildcard;
      this.limitHash = name.hashes[encloser.label]!;
    }
    const content = source === 0 ? 0 : words[source + nodeWord.content]!;
    if (content === 0) return this.#answerNoData(view);
    const info = words[content + contentWord.info]!;
    if ((info & contentFlag.cname) !== 0 && isRedirected(type))
      return this.#followCname(view, view.findSet(content, typeCname));
    if (type === typeAny) return this.#answerAny(view, content);
    const set = view.findSet(content, type);
    return set === 0 ? this.#answerNoData(view) : this.#answer(view, set);
  }

  /**
   * Whether the resolver should query an alias target separately. If its RRset depends on the client subnet, the scope
   * of the response would also apply to the alias. RFC 7871 §7.2.1 advises leaving such chains to the resolver.
   */
  #needsSeparateQuery(words: Int32Array, set: number): boolean {
    return (
      this.#bySubnet && !this.#chain.isAtQuestion && (words[set]! & (setFlag.located | setFlag.split)) !== 0
    );
  }

  #answerNoData(view: ZoneView): false {
    this.#response.outcome = "nodata";
    return this.#writeSoa(view, responseClass.nodata);
  }

  #answer(view: ZoneView, found: number): false {
    const { words } = view;
    if (this.#needsSeparateQuery(words, found)) {
      this.#response.outcome = "elsewhere";
      return false;
    }
    const set = this.#response.forAudience(words, found);
    if (set !== found && words[set + setWord.extent] === 0) return this.#answerNoData(view);
    const base = this.#write(view, set, "answer");
    if (base < 0) {
      if (this.#allowsPartialAnswer(view, set)) this.#response.writePart(view, set);
      return false;
    }
    const { written } = this.#response;
    if ((words[written]! & setFlag.targets) !== 0 && this.#type !== typeCname)
      this.#addresses.add(view, written, base);
    return false;
  }

  /** Whether to send the part of an RRset that fits. See `ReservedNames.prefix`. */
  #allowsPartialAnswer({ words, reserved }: ZoneView, set: number): boolean {
    const type = words[set]! & 0xffff;
    const isAddress = (type === typeA || type === typeAaaa) && (words[set]! & tailored) === 0;
    return isAddress && !this.#overTcp && this.#chain.isAtQuestion && reserved.hasPrefix(this.#chain.name);
  }

  /** Answers ANY with the smallest RRset over UDP, to prevent amplification (RFC 8482), and with all over TCP. */
  #answerAny(view: ZoneView, content: number): false {
    const { words } = view;
    const count = words[content + contentWord.info]! & 0xffff;
    let smallest = 0;
    let at = content + contentWord.sets;
    for (let index = 0; index < count; index++) {
      const set = this.#response.forAudience(words, at);
      const extent = words[set + setWord.extent]!;
      if (extent >>> 16 !== 0) {
        if (this.#overTcp) this.#write(view, set, "answer");
        if (smallest === 0 || (extent & 0xffff) < (words[smallest + setWord.extent]! & 0xffff))
          smallest = set;
      }
      at += words[at + setWord.size]!;
    }
    if (smallest === 0) return this.#answerNoData(view);
    if (!this.#overTcp) this.#write(view, smallest, "answer");
    return false;
  }

  #followCname(view: ZoneView, cname: number): boolean {
    if (cname === 0) return false;
    const base = this.#write(view, cname, "answer");
    const { words, octets } = view;
    // A tailored CNAME has no fixed target, and the rest of the chain could have another scope (RFC 7871 §7.2.1).
    if (base < 0 || (words[cname]! & setFlag.targets) === 0) return false;
    const target = targetsAt(words, cname) + 1;
    const length = words[target]! >>> 16;
    const start = (target + 1) * 4;
    return this.#chain.follow(octets, { start, length, at: base + (words[target]! & 0xffff) });
  }

  /** Writes a referral (RFC 1034 §4.2.1): the NS RRset of the cut and its glue, without the AA bit. */
  #refer(view: ZoneView, owner: number): false {
    const response = this.#response;
    const chain = this.#chain;
    const { words } = view;
    response.outcome = "referral";
    this.limitClass = responseClass.referral;
    const label = chain.labelsAbove(view, owner);
    this.limitHash = chain.name.hashes[label]!;
    if (response.answers === 0) response.authoritative = false;
    response.ownerAt = response.locate(chain.nameAt, label);
    response.originAt = chain.originAt(view);
    const content = words[owner + nodeWord.content]!;
    const ds = view.signer === undefined ? 0 : view.findSet(content, typeDs);
    if (ds !== 0) this.dsOctets = words[ds + setWord.extent]! & 0xffff;
    const cut = view.findSet(content, typeNs);
    const base = cut === 0 ? -1 : response.write(view, cut, "authority");
    if (base < 0) return response.overflow();
    if ((words[response.written]! & setFlag.targets) === 0) return false;
    return this.#addresses.addGlue(view, owner, base) ? false : response.overflow();
  }

  #writeSoa(view: ZoneView, limitClass: number): false {
    const response = this.#response;
    const { words } = view;
    this.limitClass = limitClass;
    const { hashes, labels } = this.#chain.name;
    this.limitHash = hashes[labels - view.originLabels]!;
    response.originAt = this.#chain.originAt(view);
    response.ownerAt = response.originAt;
    if (response.write(view, words[header.negativeSoa]!, "authority") < 0) return response.overflow();
    return false;
  }

  #write(view: ZoneView, set: number, section: Section): number {
    const response = this.#response;
    const { nameAt } = this.#chain;
    response.ownerAt = nameAt === questionNameAt ? nameAt : response.locate(nameAt, 0);
    if ((view.words[set]! & (setFlag.patched | setFlag.choice)) !== 0)
      response.originAt = this.#chain.originAt(view);
    const base = response.write(view, set, section);
    if (base < 0) response.overflow();
    return base;
  }
}

function isRedirected(type: number): boolean {
  return type !== typeCname && type !== typeAny && type !== typeRrsig && type !== typeNsec;
}
