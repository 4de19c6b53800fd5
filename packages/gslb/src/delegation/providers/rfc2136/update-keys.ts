import { DnsError, parseTsigKeyFile, type TsigKey, type WatchedFile } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import type { Rfc2136Config } from "../../../config/rfc2136-config.ts";
import { canonicalName } from "../../../decide/dns-name.ts";

/** Where the keys that sign updates of parent zones come from. */
export interface UpdateKeysOptions {
  readonly config: Pick<Rfc2136Config, "keyFile" | "keyNames" | "unsigned">;
  /** Opens the key file. Absent: there are no files, as in the simulator. */
  readonly openFile?: ((path: string) => WatchedFile) | undefined;
}

/** The keys that sign updates of parent zones: those of the key file, read anew when it changes, and those of Secrets. */
export class UpdateKeys {
  readonly #log: Runtime["log"];
  readonly #options: UpdateKeysOptions;
  readonly #file: WatchedFile | undefined;
  /** Of the file as it was looked at last; it is told once what is wrong with it. */
  #stamp: string | undefined = "not looked at";
  /** One read after the other: who asks for a key while the file is read waits for what is in it. */
  #reading: Promise<void> = Promise.resolve();
  #ofFile: readonly TsigKey[] = [];
  #ofSecrets: readonly TsigKey[] = [];

  constructor(runtime: Pick<Runtime, "log">, options: UpdateKeysOptions) {
    this.#log = runtime.log;
    this.#options = options;
    const { keyFile } = options.config;
    this.#file = keyFile === undefined ? undefined : options.openFile?.(keyFile);
  }

  /** Takes the keys that stand in Secrets now. */
  setSecretKeys(keys: readonly TsigKey[]): void {
    this.#ofSecrets = keys;
  }

  /** The key for a parent zone; `undefined` where updates go unsigned. Rejects, saying what to do, where there is none. */
  async keyFor(parentZone: string): Promise<TsigKey | undefined> {
    const { unsigned, keyNames, keyFile } = this.#options.config;
    if (unsigned) return undefined;
    await (this.#reading = this.#reading.then(() => this.#readFile()));
    const keys = [...this.#ofFile, ...this.#ofSecrets];
    const places = `a Secret labelled meridian/dns-keys=parent${keyFile === undefined ? "" : ` or ${keyFile}`}`;
    const wanted = keyNames.get(canonicalName(parentZone));
    if (wanted !== undefined) {
      const found = keys.find((key) => key.name === wanted);
      if (found === undefined)
        throw new Error(`TSIG key ${wanted} for parent zone ${parentZone} not found; add it to ${places}`);
      return found;
    }
    const names = new Set(keys.map((key) => key.name));
    if (names.size === 0)
      throw new Error(
        `no TSIG key found for parent zone ${parentZone}; add one in tsig-keygen format to ${places}`,
      );
    if (names.size > 1)
      throw new Error(
        `found several TSIG keys (${[...names].sort().join(", ")}); select one for parent zone ${parentZone} in MERIDIAN_RFC2136_KEYS`,
      );
    return keys[0];
  }

  /** What cannot be read, as while it is written, leaves the keys of before. Never rejects. */
  async #readFile(): Promise<void> {
    if (this.#file === undefined) return;
    try {
      const stamp = await this.#file.stamp();
      if (stamp === this.#stamp) return;
      this.#stamp = stamp;
      if (stamp === undefined) throw new Error("no such file");
      const file = this.#file.path;
      this.#ofFile = parseTsigKeyFile(await this.#file.read(), (problem) =>
        this.#log.warn("ambiguous TSIG key file", { file, problem }),
      );
    } catch (error) {
      const problem =
        error instanceof DnsError ? `expected keys in tsig-keygen format: ${error.message}` : String(error);
      this.#log.error("failed to load the RFC 2136 key file", { file: this.#file.path, problem });
    }
  }
}
