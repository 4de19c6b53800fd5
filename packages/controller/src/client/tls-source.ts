import { X509Certificate, createPrivateKey } from "node:crypto";
import type { Clock, HttpClientOptions, LocalSystem } from "@meridian/runtime";
import { ControllerError } from "../controller-error.ts";
import { RotatedFiles } from "./rotated-files.ts";

/** The trusted CAs and the client certificate, in PEM format. */
export type TlsSettings = NonNullable<HttpClientOptions["tls"]>;

/** Supplies TLS settings. It is called before each request, so it should cache them. */
export interface TlsSource {
  /** Returns the same object until the settings change. @throws ControllerError `CredentialUnavailable` */
  current(): Promise<TlsSettings>;
  /** Called when a connection with the current settings failed, so that they can be reloaded. */
  expire(): void;
}

export function fixedTls(settings: TlsSettings): TlsSource {
  return { current: () => Promise.resolve(settings), expire() {} };
}

/** The PEM files to load. `settings` supplies the values that have no file. */
export interface TlsFilesOptions {
  readonly settings: TlsSettings;
  readonly files: Partial<Record<"caPem" | "certificatePem" | "privateKeyPem", string>>;
}

/** Loads TLS settings from files, and reloads them every minute and after a connection failure. */
export class TlsFiles implements TlsSource {
  readonly #files: RotatedFiles;
  readonly #options: TlsFilesOptions;
  #read: readonly string[] = [];
  #settings: TlsSettings;

  constructor(
    clock: Pick<Clock, "monotonicMs" | "sleep">,
    system: Pick<LocalSystem, "readFile">,
    options: TlsFilesOptions,
  ) {
    this.#options = options;
    this.#settings = options.settings;
    this.#files = new RotatedFiles(clock, system, {
      paths: Object.values(options.files),
      isValid: (texts) => texts.every((text) => text.trim() !== "") && isPair(this.#with(texts)),
    });
  }

  async current(): Promise<TlsSettings> {
    let texts: readonly string[];
    try {
      texts = await this.#files.current();
    } catch (cause) {
      const paths = Object.values(this.#options.files).join(", ");
      throw new ControllerError(
        "CredentialUnavailable",
        `cannot read the TLS files ${paths}; check that they exist and are not empty`,
        { cause },
      );
    }
    if (texts !== this.#read) {
      this.#read = texts;
      this.#settings = this.#with(texts);
    }
    return this.#settings;
  }

  expire(): void {
    this.#files.expire();
  }

  #with(texts: readonly string[]): TlsSettings {
    const read = Object.keys(this.#options.files).map((field, index) => [field, texts[index]]);
    return { ...this.#options.settings, ...Object.fromEntries(read) };
  }
}

/** False if the key does not match the certificate or a file is incomplete, as happens during a rotation. */
function isPair({ certificatePem, privateKeyPem }: TlsSettings): boolean {
  if (certificatePem === undefined || privateKeyPem === undefined) return true;
  try {
    return new X509Certificate(certificatePem).checkPrivateKey(createPrivateKey(privateKeyPem));
  } catch {
    return false;
  }
}
