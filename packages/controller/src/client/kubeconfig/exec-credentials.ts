import { deepEqual } from "@meridian/kube";
import { messageOf, whileWaiting, type Clock, type CommandResult, type LocalSystem } from "@meridian/runtime";
import { tryParseJson } from "@meridian/runtime/internal";
import { ControllerError } from "../../controller-error.ts";
import type { Credential, CredentialSource } from "../credential.ts";

export interface ExecPlugin {
  /** `user "admin"`, for messages. */
  readonly label: string;
  /** An absolute path, or a name to look up in PATH. */
  readonly command: string;
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string>>;
  readonly apiVersion: string;
  /** Shown if the command is not found. */
  readonly installHint?: string | undefined;
  /** Whether the plugin may prompt on the terminal. */
  readonly interactive?: boolean;
  /** Cluster information for a plugin that sets `provideClusterInfo`. */
  readonly cluster?: (() => Promise<object>) | undefined;
}

interface CachedCredential {
  readonly credential: Credential;
  /** Wall-clock time at which to renew. If absent, the credential is used until the server rejects it. */
  readonly renewAtMs?: number;
  readonly expiresAtMs?: number;
}

/**
 * Long enough for a person to complete a device code login. client-go has no limit, so a hung plugin blocks it forever.
 */
const timeoutMs = 30 * 60_000;
/** Minimum interval between runs. An immediate rerun would give the same result. */
const pauseMs = 1000;
/** Limit on the plugin's stderr output quoted in an error message. */
const stderrCharactersMax = 500;

/**
 * Gets credentials from an exec plugin (`client.authentication.k8s.io/v1`, KEP-541). The plugin runs on first use, at
 * 90% of the credential's lifetime, and after a 401. It never runs concurrently.
 */
export class ExecCredentials implements CredentialSource {
  readonly description: string;
  readonly #clock: Pick<Clock, "now" | "monotonicMs">;
  readonly #system: Pick<LocalSystem, "environment" | "runCommand">;
  readonly #plugin: ExecPlugin;
  readonly #closing = new AbortController();
  #cached: CachedCredential | undefined;
  #failure: unknown;
  #endedAtMs = Number.NEGATIVE_INFINITY;
  /** The next requests report a failed `logIn`, however late they come, instead of prompting again. */
  #hasUnreportedFailure = false;
  /** When a 401 last caused the plugin to run, in monotonic milliseconds. */
  #renewedAtMs = Number.NEGATIVE_INFINITY;
  #running: Promise<CachedCredential> | undefined;

  constructor(
    clock: Pick<Clock, "now" | "monotonicMs">,
    system: Pick<LocalSystem, "environment" | "runCommand">,
    plugin: ExecPlugin,
  ) {
    this.#clock = clock;
    this.#system = system;
    this.#plugin = plugin;
    this.description = `exec plugin ${plugin.command} for ${plugin.label}`;
  }

  async logIn(signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    try {
      await this.current(signal);
    } catch (error) {
      this.#hasUnreportedFailure = !signal.aborted;
      throw error;
    }
  }

  async current(signal: AbortSignal): Promise<Credential> {
    const cached = this.#cached;
    const due = cached?.renewAtMs !== undefined && this.#clock.now() >= cached.renewAtMs;
    if (cached !== undefined && !due) return cached.credential;
    if (cached?.expiresAtMs !== undefined && this.#clock.now() < cached.expiresAtMs) {
      // Renew in the background, since a login can take minutes. A failure is retried by a later request.
      this.#run().catch(() => {});
      return cached.credential;
    }
    try {
      return (await whileWaiting(this.#run(), signal)).credential;
    } catch (error) {
      // The server may still accept it, for example if the clocks differ.
      if (cached !== undefined && !signal.aborted) return cached.credential;
      throw error;
    }
  }

  async renew(refused: Credential, signal: AbortSignal): Promise<boolean> {
    if (this.#cached !== undefined && !deepEqual(this.#cached.credential, refused)) return true;
    const nowMs = this.#clock.monotonicMs();
    if (this.#running === undefined && nowMs - this.#renewedAtMs < pauseMs) return false;
    this.#renewedAtMs = nowMs;
    const { credential } = await whileWaiting(this.#start(), signal);
    return !deepEqual(credential, refused);
  }

  [Symbol.dispose](): void {
    this.#closing.abort(new Error("the client is closed"));
  }

  /** Runs the plugin, unless it has just run. */
  #run(): Promise<CachedCredential> {
    if (this.#hasUnreportedFailure) this.#endedAtMs = this.#clock.monotonicMs();
    this.#hasUnreportedFailure = false;
    if (this.#running === undefined && this.#clock.monotonicMs() - this.#endedAtMs < pauseMs) {
      if (this.#failure !== undefined) return Promise.reject(this.#failure);
      if (this.#cached !== undefined) return Promise.resolve(this.#cached);
    }
    return this.#start();
  }

  #start(): Promise<CachedCredential> {
    this.#running ??= this.#invoke()
      .then(
        (cached) => {
          this.#failure = undefined;
          return (this.#cached = cached);
        },
        (error: unknown) => {
          this.#failure = error;
          throw error;
        },
      )
      .finally(() => {
        this.#endedAtMs = this.#clock.monotonicMs();
        this.#running = undefined;
      });
    return this.#running;
  }

  async #invoke(): Promise<CachedCredential> {
    const { command, args, apiVersion, cluster, interactive = false } = this.#plugin;
    const spec = { interactive, cluster: cluster === undefined ? undefined : await cluster() };
    const execInfo = JSON.stringify({ apiVersion, kind: "ExecCredential", spec });
    const inherited = Object.entries(this.#system.environment).filter(([, value]) => value !== undefined);
    let result: CommandResult;
    try {
      result = await this.#system.runCommand({
        file: command,
        args,
        environment: {
          ...(Object.fromEntries(inherited) as Record<string, string>),
          ...this.#plugin.environment,
          KUBERNETES_EXEC_INFO: execInfo,
        },
        timeoutMs,
        interactive,
        forwardStderr: true,
        signal: this.#closing.signal,
      });
    } catch (cause) {
      const missing = (cause as { readonly code?: unknown }).code === "ENOENT";
      throw this.#failed(missing ? "command not found" : messageOf(cause), { cause, missing });
    }
    if (result.exitCode !== 0) {
      const lastLine = (result.stderr.trim().split("\n").at(-1) ?? "").slice(0, stderrCharactersMax);
      throw this.#failed(`exited with code ${result.exitCode}${lastLine === "" ? "" : `: ${lastLine}`}`);
    }
    return this.#parse(result.stdout);
  }

  #parse(stdout: string): CachedCredential {
    // Omit the parser's error, which quotes the output and could leak a token.
    const output = tryParseJson(stdout);
    if (output === undefined) throw this.#failed("output is not valid JSON");
    const { kind, apiVersion, status } = (output ?? {}) as ExecCredentialOutput;
    if (kind !== "ExecCredential") throw this.#failed("output is not an ExecCredential");
    if (apiVersion !== this.#plugin.apiVersion) {
      throw this.#failed(
        `output has apiVersion ${String(apiVersion)}, but the kubeconfig specifies ${this.#plugin.apiVersion}`,
      );
    }
    const { token, clientCertificateData, clientKeyData, expirationTimestamp } = status ?? {};
    const hasToken = typeof token === "string" && token !== "";
    const hasCertificate = typeof clientCertificateData === "string" && clientCertificateData !== "";
    if (!hasToken && !hasCertificate)
      throw this.#failed("output contains neither a token nor a client certificate");
    if (hasCertificate !== (typeof clientKeyData === "string" && clientKeyData !== "")) {
      throw this.#failed("output must contain both clientCertificateData and clientKeyData, or neither");
    }
    const credential = {
      ...(hasToken ? { authorization: `Bearer ${token}` } : {}),
      ...(hasCertificate
        ? { certificatePem: clientCertificateData, privateKeyPem: String(clientKeyData) }
        : {}),
    };
    // Without an expiry, the credential is used until it is rejected. Some plugins print null for no expiry.
    if (expirationTimestamp === undefined || expirationTimestamp === null || expirationTimestamp === "") {
      return { credential };
    }
    const expiresAtMs =
      typeof expirationTimestamp === "string" ? Date.parse(expirationTimestamp) : Number.NaN;
    if (Number.isNaN(expiresAtMs)) throw this.#failed("expirationTimestamp is not a valid timestamp");
    const nowMs = this.#clock.now();
    return { credential, expiresAtMs, renewAtMs: nowMs + (expiresAtMs - nowMs) * 0.9 };
  }

  #failed(
    what: string,
    { cause, missing = false }: { readonly cause?: unknown; readonly missing?: boolean } = {},
  ): ControllerError {
    const { installHint } = this.#plugin;
    const hint = missing && installHint !== undefined ? `; install hint: ${installHint.trim()}` : "";
    return new ControllerError(
      "CredentialUnavailable",
      `failed to get credentials from ${this.description}: ${what}${hint}`,
      cause === undefined ? {} : { cause },
    );
  }
}

interface ExecCredentialOutput {
  readonly kind?: unknown;
  readonly apiVersion?: unknown;
  readonly status?: {
    readonly token?: unknown;
    readonly clientCertificateData?: unknown;
    readonly clientKeyData?: unknown;
    readonly expirationTimestamp?: unknown;
  };
}
