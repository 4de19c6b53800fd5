import type { Name } from "../name/name.ts";
import type { SigningContext, UnsignedAnswer, ZoneSigner } from "../zone/zone-signer.ts";
import type { ZoneView } from "../zone/zone-view.ts";
import { StoredDenial } from "./stored-denial.ts";

/** Adds the stored RRSIG, NSEC and NSEC3 records of one presigned zone to its responses. */
export class PresignedSigner implements ZoneSigner {
  readonly kind = "stored";
  readonly origin: Name;
  readonly view: ZoneView;
  readonly denial: StoredDenial;
  typesAt: ZoneSigner["typesAt"];
  recordsAt: ZoneSigner["recordsAt"];
  readonly #answers: Pick<ZoneSigner, "sign">;

  /** `answers` is this thread's `StoredSigner`, which is shared by all presigned zones. */
  constructor(view: ZoneView, answers: Pick<ZoneSigner, "sign">) {
    this.origin = view.origin;
    this.view = view;
    this.denial = new StoredDenial(view);
    this.#answers = answers;
  }

  sign(answer: UnsignedAnswer, context: SigningContext): void {
    this.#answers.sign(answer, context);
  }
}
