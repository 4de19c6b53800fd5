import { typeA, typeAaaa } from "../message/type-numbers.ts";
import { LookupName } from "../name/lookup-name.ts";
import { targetsAt } from "../zone/content-reader.ts";
import { questionNameAt } from "../zone/owner-pointer.ts";
import { topmostCutOrDname } from "../zone/zone-cuts.ts";
import { header, node as nodeWord, set as setWord, setFlag } from "../zone/zone-layout.ts";
import type { ZoneView } from "../zone/zone-view.ts";
import type { Response } from "./response.ts";

/** More targets than fit in a message. */
const targetsMax = 8_192;
/** Limits the addresses that are read for optional records. A policy can read thousands to select one. */
const addressesMax = 8_192;

/** Adds in-zone addresses of the names in a response's RDATA to the additional section. Does not allocate. */
export class AdditionalAddresses {
  readonly #response: Response;
  readonly #target: LookupName;
  #addressesRead = 0;

  constructor(response: Response, seed: number) {
    this.#response = response;
    this.#target = new LookupName(seed);
  }

  /** Adds as many addresses as fit for the targets of a set that was written at offset `base`. */
  add(view: ZoneView, set: number, base: number): void {
    const { words } = view;
    const target = this.#target;
    let at = targetsAt(words, set);
    const count = Math.min(words[at++]!, targetsMax);
    this.#addressesRead = 0;
    for (let index = 0; index < count && this.#addressesRead < addressesMax; index++) {
      const nameAt = base + (words[at]! & 0xffff);
      at = this.#readTarget(view, at);
      if (!isInZone(view, target)) continue;
      const node = view.find(target, 0);
      if (node === 0 || (words[header.breaks]! > 0 && topmostCutOrDname(words, node, 0) !== 0)) continue;
      if (!this.#write(view, nameAt)) return;
    }
  }

  /**
   * Adds glue for the NS RRset that was written last: all in-domain glue, then as much sibling glue as fits. Returns
   * false if in-domain glue does not fit, because the resolver cannot get it elsewhere (RFC 9471 §2).
   */
  addGlue(view: ZoneView, owner: number, base: number): boolean {
    if (!this.#writeGlue(view, { owner, base, isRequired: true })) return false;
    this.#writeGlue(view, { owner, base, isRequired: false });
    return true;
  }

  /** Writes in-domain glue if `isRequired`, otherwise sibling glue. Returns false if some does not fit. */
  #writeGlue(
    view: ZoneView,
    {
      owner,
      base,
      isRequired,
    }: { readonly owner: number; readonly base: number; readonly isRequired: boolean },
  ): boolean {
    const { words } = view;
    const target = this.#target;
    let at = targetsAt(words, this.#response.written);
    let isWhole = true;
    const count = Math.min(words[at++]!, targetsMax);
    const written = this.#response.written;
    this.#addressesRead = 0;
    for (let index = 0; index < count && (isRequired || this.#addressesRead < addressesMax); index++) {
      const nameAt = base + (words[at]! & 0xffff);
      at = this.#readTarget(view, at);
      if (view.isAbove(owner, target) !== isRequired || !isInZone(view, target)) continue;
      if (!this.#write(view, nameAt)) isWhole = false;
      if (!isWhole && isRequired) return false;
    }
    this.#response.written = written;
    return isWhole;
  }

  /** Reads one target of a set into `#target`, and returns the word index of the next. */
  #readTarget(view: ZoneView, at: number): number {
    const length = view.words[at]! >>> 16;
    const start = (at + 1) * 4;
    this.#target.read(view.octets, start, start + length);
    return at + 1 + ((length + 3) >>> 2);
  }

  /**
   * Writes the A and AAAA RRsets of `#target`, which is at `nameAt`. Writes nothing and returns false if they do not
   * fit.
   */
  #write(view: ZoneView, nameAt: number): boolean {
    const response = this.#response;
    const { words } = view;
    const node = view.find(this.#target, 0);
    const owner = response.locate(nameAt, 0);
    if (node === 0) return true;
    const content = words[node + nodeWord.content]!;
    if (content === 0) return true;
    // A name beyond the range of a compression pointer is written in full, by `expandOwners`.
    const isPointable = owner < 0x4000;
    response.ownerAt = isPointable ? owner : questionNameAt;
    const { at, additional } = response;
    const first = this.#find(view, content, typeA);
    const second = this.#find(view, content, typeAaaa);
    const isWritten =
      (first === 0 || response.write(view, first, "additional") >= 0) &&
      (second === 0 || response.write(view, second, "additional") >= 0) &&
      (isPointable || response.expandOwners(at, owner));
    if (isWritten) return true;
    response.at = at;
    response.additional = additional;
    return false;
  }

  /** Omits a `split` set, so that the resolver queries it and caches it with its own scope. Glue cannot be omitted. */
  #find(view: ZoneView, content: number, type: number): number {
    const set = view.findSet(content, type);
    if (set !== 0) this.#addressesRead += view.words[set + setWord.extent]! >>> 16;
    return set !== 0 && (view.words[set]! & setFlag.split) !== 0 && this.#response.outcome !== "referral"
      ? 0
      : set;
  }
}

function isInZone(view: ZoneView, name: LookupName): boolean {
  return view.isAbove(view.words[header.apex]!, name);
}
