import { createSecretKey, type KeyObject } from "node:crypto";
import { nameFromText, type Name } from "../name/name.ts";
import type { TsigKey } from "./tsig-key.ts";

export interface PreparedKey {
  /** The hash name for `node:crypto`. */
  readonly hash: string;
  readonly secret: KeyObject;
  /** In lower case. */
  readonly name: Name;
  readonly algorithm: Name;
}

const preparedKeys = new WeakMap<TsigKey, PreparedKey>();

/** Converts a key and caches the result for its lifetime, which halves the time to sign a small message. */
export function preparedKey(key: TsigKey): PreparedKey {
  return preparedKeys.getOrInsertComputed(key, () => ({
    hash: key.algorithm.slice("hmac-".length),
    secret: createSecretKey(key.secret),
    name: nameFromText(key.name),
    algorithm: nameFromText(key.algorithm),
  }));
}
