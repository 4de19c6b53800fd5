import { decodeText, messageOf, type Runtime, type TlsServerIdentity } from "@meridian/runtime";
import type { WatchedFile } from "../geo/geo-source.ts";

/** The certificate and key files to watch, and the callback for changes. */
export interface TlsIdentityFilesOptions {
  readonly certificate: WatchedFile;
  readonly privateKey: WatchedFile;
  /** The certificate and key that are in use when watching starts. */
  readonly served: TlsServerIdentity;
  /** The polling interval. Default 10,000. */
  readonly pollMs?: number;
  /** Applies a new pair, usually with `DnsServer.setIdentity`. If it throws, the previous pair stays in use. */
  readonly onIdentity: (identity: TlsServerIdentity) => void;
}

/**
 * Polls certificate and key files, so that a renewed certificate is served without a restart. A mismatched pair, as in
 * the middle of a renewal, is retried at each poll.
 */
export class TlsIdentityFiles implements AsyncDisposable {
  readonly #runtime: Runtime;
  readonly #options: TlsIdentityFilesOptions;
  #served: string;
  #lastError: string | undefined;
  #cancel: (() => void) | undefined;
  #polling: Promise<void> | undefined;
  #closed = false;

  constructor(runtime: Runtime, options: TlsIdentityFilesOptions) {
    this.#runtime = runtime;
    this.#options = options;
    this.#served = textOf(options.served);
    this.#schedule();
  }

  /** Checks the files immediately, for example on SIGHUP. */
  look(): Promise<void> {
    return (this.#polling ??= this.#look().finally(() => (this.#polling = undefined)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#closed = true;
    this.#cancel?.();
    await this.#polling;
  }

  #schedule(): void {
    if (this.#closed) return;
    this.#cancel = this.#runtime.clock.after(this.#options.pollMs ?? 10_000, () => {
      void this.look().then(() => this.#schedule());
    });
  }

  async #look(): Promise<void> {
    const { certificate, privateKey, onIdentity } = this.#options;
    try {
      const identity = {
        certificatePem: decodeText(await certificate.read(), { lossy: true }),
        privateKeyPem: decodeText(await privateKey.read(), { lossy: true }),
      };
      if (this.#closed || textOf(identity) === this.#served) return;
      onIdentity(identity);
      this.#served = textOf(identity);
      this.#lastError = undefined;
      this.#runtime.log.info("TLS certificate reloaded", { path: certificate.path });
    } catch (error) {
      const reason = messageOf(error);
      if (reason === this.#lastError) return;
      this.#lastError = reason;
      this.#runtime.log.warn("failed to reload the TLS certificate; keeping the previous one", {
        path: certificate.path,
        error,
      });
    }
  }
}

function textOf({ certificatePem, privateKeyPem }: TlsServerIdentity): string {
  return `${certificatePem}\n${privateKeyPem}`;
}
