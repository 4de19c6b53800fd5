import type { DatagramClient } from "@meridian/runtime";
import { PresignedSigner } from "../dnssec/presigned-signer.ts";
import { StoredSigner } from "../dnssec/stored-signer.ts";
import { LookupName } from "../name/lookup-name.ts";
import { foldNameText, type Name } from "../name/name.ts";
import type { SigningContext, ZoneSigner } from "../zone/zone-signer.ts";
import type { ZoneView } from "../zone/zone-view.ts";
import type { ResponseLimits } from "./response-limits.ts";
import type { Lookup } from "./lookup.ts";
import type { Query } from "./query.ts";
import { rateVerdict } from "./rate-limit.ts";
import type { Response } from "./response.ts";
import type { ZoneIndex } from "./zone-index.ts";

export interface AnswerSigningParts {
  readonly query: Query;
  readonly response: Response;
  readonly lookup: Lookup;
  readonly zones: ZoneIndex;
  readonly limits: ResponseLimits;
}

/** Holds this thread's zone signers, and runs the signing step of a response. */
export class AnswerSigning {
  readonly #parts: AnswerSigningParts;
  /** By origin. May include zones that are not served yet. */
  readonly #signers = new Map<string, ZoneSigner>();
  readonly #stored = new StoredSigner();
  readonly #ownerName: LookupName;
  readonly #context: { -readonly [Field in keyof SigningContext]: SigningContext[Field] };

  constructor(parts: AnswerSigningParts, seed: number) {
    this.#parts = parts;
    this.#ownerName = new LookupName(seed);
    this.#context = {
      type: 0,
      compactOk: false,
      overTcp: false,
      usedWildcard: false,
      signerOf: (owner, type) => this.#signerOf(owner, type),
    };
  }

  /** Attaches the signer that is used whenever the zone is presigned. */
  adopt(view: ZoneView): void {
    view.presigned = new PresignedSigner(view, this.#stored);
  }

  signerFor(origin: string): ZoneSigner | undefined {
    return this.#signers.get(origin);
  }

  /** Sets the signer of a zone, which need not be served yet. `undefined` stops signing. */
  setSigner(origin: string, signer: ZoneSigner | undefined): void {
    const key = foldNameText(origin);
    if (signer === undefined) this.#signers.delete(key);
    else this.#signers.set(key, signer);
    const view = this.#parts.zones.get(key);
    if (view !== undefined) view.signer = signer;
  }

  /**
   * Signs the response if its zone is signed. Rate-limited responses are skipped, so that they do not use up the
   * signing budget of other clients.
   */
  sign(client: DatagramClient): void {
    const { query, response, lookup, limits } = this.#parts;
    const { read } = lookup;
    const { signer } = read;
    if (signer === undefined || limits.limit(client, response.rcode, lookup) !== rateVerdict.pass) return;
    response.signed = true;
    // A partial RRset cannot be signed.
    response.partial = false;
    // Truncate early if the DS RRset cannot fit, to avoid sorting it.
    if (lookup.dsOctets > response.limit) response.overflow();
    if (response.truncated) return;
    const context = this.#context;
    context.type = query.type;
    context.compactOk = query.compactOk;
    context.overTcp = limits.overTcp;
    context.usedWildcard = lookup.usedWildcard;
    signer.sign(response, context);
    read.signerOfOtherKind(signer)?.sign(response, context);
  }

  #signerOf(owner: Name, type: number): ZoneSigner | undefined {
    this.#ownerName.set(owner);
    return this.#parts.zones.closestZone(this.#ownerName, type)?.signer;
  }
}
