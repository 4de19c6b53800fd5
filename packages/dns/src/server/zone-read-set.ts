import type { ZoneSigner } from "../zone/zone-signer.ts";
import type { ZoneView } from "../zone/zone-view.ts";

/** The zones that one response was read from, in the order in which its alias chain reached them. */
export class ZoneReadSet {
  /** The zone of the last lookup step. It is stale from the previous response until `enter` is called. */
  #last: ZoneView | undefined;
  /** Only the first `#count` entries are valid. */
  readonly #views: ZoneView[] = [];
  #count = 0;

  begin(): void {
    this.#count = 0;
  }

  releaseZones(): void {
    this.#last = undefined;
    this.#views.length = this.#count = 0;
  }

  /** Starts a read of a zone, unless this response has already started one. */
  enter(view: ZoneView): void {
    this.#last = view;
    for (let index = 0; index < this.#count; index++) if (this.#views[index] === view) return;
    view.begin();
    this.#views[this.#count++] = view;
  }

  /** Whether none of the zones has changed since it was entered. */
  get isCurrent(): boolean {
    for (let index = 0; index < this.#count; index++) if (!this.#views[index]!.isCurrent) return false;
    return true;
  }

  /** The zone of the QNAME, if any zone was read. */
  get first(): ZoneView | undefined {
    return this.#count === 0 ? undefined : this.#views[0];
  }

  /** The signer of the last step's zone or, if that is unsigned, of the first signed zone. */
  get signer(): ZoneSigner | undefined {
    if (this.#last?.signer !== undefined) return this.#last.signer;
    for (let index = 0; index < this.#count; index++) {
      const { signer } = this.#views[index]!;
      if (signer !== undefined) return signer;
    }
    return undefined;
  }

  /** Returns a signer of the other kind, if the response draws on both online-signed and presigned zones. */
  signerOfOtherKind({ kind }: ZoneSigner): ZoneSigner | undefined {
    for (let index = 0; index < this.#count; index++) {
      const { signer } = this.#views[index]!;
      if (signer !== undefined && signer.kind !== kind) return signer;
    }
    return undefined;
  }
}
