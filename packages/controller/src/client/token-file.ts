import { deepEqual } from "@meridian/kube";
import type { Clock, LocalSystem } from "@meridian/runtime";
import { ControllerError } from "../controller-error.ts";
import type { Credential, CredentialSource } from "./credential.ts";
import { RotatedFiles } from "./rotated-files.ts";

/** A bearer token in a file that is rotated, such as a projected service account token. */
export class TokenFile implements CredentialSource {
  readonly #files: RotatedFiles;
  readonly #path: string;

  constructor(
    clock: Pick<Clock, "monotonicMs" | "sleep">,
    system: Pick<LocalSystem, "readFile">,
    path: string,
  ) {
    this.#path = path;
    this.#files = new RotatedFiles(clock, system, { paths: [path] });
  }

  current(): Promise<Credential> {
    return this.#credential(this.#files.current());
  }

  async renew(refused: Credential): Promise<boolean> {
    if (!deepEqual(await this.current(), refused)) return true;
    return !deepEqual(await this.#credential(this.#files.reload()), refused);
  }

  async #credential(reading: Promise<readonly string[]>): Promise<Credential> {
    try {
      const [text = ""] = await reading;
      return { authorization: `Bearer ${text.trim()}` };
    } catch (cause) {
      throw new ControllerError(
        "CredentialUnavailable",
        `cannot read a token from ${this.#path}; check that the file exists and is not empty`,
        { cause },
      );
    }
  }
}
