import { DnsError, parseTsigKeyFile, type TsigKey, type WatchedFile } from "@meridian/dns";
import type { Runtime } from "@meridian/runtime";
import type { Rfc2136Config } from "../../../config/rfc2136-config.ts";
import { canonicalName } from "../../../names/dns-name.ts";

export interface UpdateKeysOptions {
  readonly config: Pick<Rfc2136Config, "keyFile" | "keyNames" | "unsigned">;
  /** Opens the key file. Absent if the process has no file access, as in the simulator. */
  readonly openFile?: ((path: string) => WatchedFile) | undefined;
}

/** The TSIG keys for updates of parent zones, from Secrets and from a key file that is reloaded when it changes. */
export class UpdateKeys {
  readonly #log: Runtime["log"];
  readonly #options: UpdateKeysOptions;
  readonly #file: WatchedFile | undefined;
  /** The file's stamp at the last read, so that each problem is logged once. */
  #stamp: string | undefined = "not read yet";
  /** Serializes reads, so that a caller waits for a read in progress instead of seeing no keys. */
  #reading: Promise<void> = Promise.resolve();
  #fileKeys: readonly TsigKey[] = [];
  #secretKeys: readonly TsigKey[] = [];

  constructor(runtime: Pick<Runtime, "log">, options: UpdateKeysOptions) {
    this.#log = runtime.log;
    this.#options = options;
    const { keyFile } = options.config;
    this.#file = keyFile === undefined ? undefined : options.openFile?.(keyFile);
  }

  setSecretKeys(keys: readonly TsigKey[]): void {
    this.#secretKeys = keys;
  }

  /** The key for a parent zone, or `undefined` if updates are unsigned. Rejects if no single key matches. */
  async keyFor(parentZone: string): Promise<TsigKey | undefined> {
    const { unsigned, keyNames, keyFile } = this.#options.config;
    if (unsigned) return undefined;
    await (this.#reading = this.#reading.then(() => this.#readFile()));
    const keys = [...this.#fileKeys, ...this.#secretKeys];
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

  /** Keeps the previous keys if the file cannot be read, for example while it is being written. Never rejects. */
  async #readFile(): Promise<void> {
    if (this.#file === undefined) return;
    try {
      const stamp = await this.#file.stamp();
      if (stamp === this.#stamp) return;
      this.#stamp = stamp;
      if (stamp === undefined) throw new Error("no such file");
      const file = this.#file.path;
      this.#fileKeys = parseTsigKeyFile(await this.#file.read(), (problem) =>
        this.#log.warn("ambiguous TSIG key file", { file, problem }),
      );
    } catch (error) {
      const problem =
        error instanceof DnsError ? `expected keys in tsig-keygen format: ${error.message}` : String(error);
      this.#log.error("failed to load the RFC 2136 key file", { file: this.#file.path, problem });
    }
  }
}
