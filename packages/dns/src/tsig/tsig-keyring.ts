import { nameToText, foldName, type Name } from "../name/name.ts";
import type { TsigKey } from "./tsig-key.ts";

/** A server's TSIG keys, by name. They can be replaced while the server runs, and apply from the next message. */
export class TsigKeyring {
  #keys: ReadonlyMap<string, TsigKey> = new Map();

  constructor(keys: Iterable<TsigKey> = []) {
    this.replace(keys);
  }

  /** Replaces all keys. If several have the same name, the last one wins. */
  replace(keys: Iterable<TsigKey>): void {
    this.#keys = new Map([...keys].map((key) => [key.name, key]));
  }

  /** Looks up a key by its name in lower case, without the trailing dot. */
  get(name: string): TsigKey | undefined {
    return this.#keys.get(name);
  }

  /** Looks up a key by its name in wire format, in any case. */
  find(name: Name): TsigKey | undefined {
    return this.#keys.get(nameToText(foldName(name)));
  }

  get names(): readonly string[] {
    return [...this.#keys.keys()];
  }
}
