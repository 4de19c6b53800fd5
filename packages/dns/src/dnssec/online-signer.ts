import type { Name } from "../name/name.ts";
import type { SigningContext, UnsignedAnswer, ZoneSigner } from "../zone/zone-signer.ts";
import { RecordSigner, type SignatureLifetime } from "./record-signer.ts";
import type { SigningKeys } from "./signing-key.ts";

/** The keys and settings that a zone is signed with. Structured-cloneable, so that worker threads can build signers. */
export interface ZoneSigning extends SignatureLifetime {
  /** The zone's origin, in lower case. */
  readonly origin: Name;
  readonly keys: SigningKeys;
}

/**
 * Signs one zone's responses in one thread. Keys become active and retire according to their times. Adding a key
 * requires a new signer.
 */
export class OnlineSigner implements ZoneSigner {
  readonly kind = "online";
  readonly origin: Name;
  readonly records: RecordSigner;
  typesAt: ZoneSigner["typesAt"];
  recordsAt: ZoneSigner["recordsAt"];
  readonly #answers: Pick<ZoneSigner, "sign">;

  /** `answers` is this thread's `AnswerSigner`, whose caches and rate limits are shared by all zones. */
  constructor({ origin, keys, ...lifetime }: ZoneSigning, answers: Pick<ZoneSigner, "sign">) {
    this.records = new RecordSigner(origin, keys, lifetime);
    this.origin = this.records.origin;
    this.#answers = answers;
  }

  sign(answer: UnsignedAnswer, context: SigningContext): void {
    this.#answers.sign(answer, context);
  }
}
