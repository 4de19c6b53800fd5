import { deepEqual } from "@meridian/kube";
import { messageOf, whileWaiting, decodeText, type LocalSystem, type Runtime } from "@meridian/runtime";
import { readYaml, updateYaml, yamlToJson } from "@meridian/runtime/yaml";
import { ControllerError } from "../../controller-error.ts";
import type { Credential, CredentialSource } from "../credential.ts";
import { environmentProxy } from "./environment-proxy.ts";
import { invalidKubeconfig } from "./invalid-kubeconfig.ts";
import type { KubeconfigEntry } from "./kubeconfig-entry.ts";
import { refreshIdToken, type OidcIssuer, type OidcTokens } from "./oidc-refresh.ts";

/** As in client-go, a token this close to expiry counts as expired. */
const expirySlackMs = 10_000;
/** How long to wait for another process to release the kubeconfig lock. */
const lockWaitMs = 10_000;
const lockPollMs = 100;
/** Minimum delay before retrying a failed refresh. */
const pauseMs = 1_000;

/** Reads a kubeconfig user's `oidc` auth provider. @throws ControllerError `InvalidKubeconfig` */
export function oidcCredentialsOf(
  runtime: Pick<Runtime, "clock" | "network">,
  system: LocalSystem,
  from: { readonly user: KubeconfigEntry; readonly provider: KubeconfigEntry },
): CredentialSource {
  const { user, provider } = from;
  const config = provider.entry("config");
  const url = config?.text("idp-issuer-url");
  const clientId = config?.text("client-id");
  if (config === undefined || url === undefined || clientId === undefined) {
    throw provider.invalid("config.idp-issuer-url and config.client-id are required");
  }
  const clientSecret = config.text("client-secret");
  const caPem = config.decoded("idp-certificate-authority-data");
  const caFile = config.file("idp-certificate-authority");
  return new OidcCredentials(runtime, system, {
    userName: user.place.name,
    path: user.place.path,
    tokens: tokensOf(config),
    issuer: {
      url,
      clientId,
      proxyFor: (target) => environmentProxy(system.environment, target),
      clientSecret,
      caPem,
    },
    caFile,
  });
}

interface OidcOptions {
  readonly userName: string;
  /** The kubeconfig file that holds the tokens. */
  readonly path: string | undefined;
  readonly tokens: OidcTokens;
  readonly issuer: OidcIssuer;
  readonly caFile: string | undefined;
}

/**
 * Authenticates with an OIDC ID token and refreshes it when it expires.
 *
 * Many providers accept a refresh token only once. So a refresh locks the kubeconfig (`<file>.lock`, as kubectl does),
 * rereads it in case another process has already refreshed, and writes the new tokens back for the next process. Tokens
 * that were not loaded from a file are never refreshed.
 */
class OidcCredentials implements CredentialSource {
  readonly #runtime: Pick<Runtime, "clock" | "network">;
  readonly #system: LocalSystem;
  readonly #options: OidcOptions;
  readonly #closing = new AbortController();
  #tokens: OidcTokens;
  /** A refresh token that could not be saved. The one in the file has already been used. */
  #unwritten: string | undefined;
  #renewing: Promise<OidcTokens> | undefined;
  #failure: { readonly error: unknown; readonly atMs: number } | undefined;

  constructor(runtime: Pick<Runtime, "clock" | "network">, system: LocalSystem, options: OidcOptions) {
    this.#runtime = runtime;
    this.#system = system;
    this.#options = options;
    this.#tokens = options.tokens;
  }

  async current(signal: AbortSignal): Promise<Credential> {
    if (this.#isGood(this.#tokens)) return credentialOf(this.#tokens);
    return credentialOf(await whileWaiting(this.#renewOnce(), signal));
  }

  async renew(refused: Credential, signal: AbortSignal): Promise<boolean> {
    if (!deepEqual(credentialOf(this.#tokens), refused)) return true;
    return !deepEqual(credentialOf(await whileWaiting(this.#renewOnce(), signal)), refused);
  }

  [Symbol.dispose](): void {
    this.#closing.abort(new Error("the client is closed"));
  }

  #isGood({ idToken }: OidcTokens): boolean {
    if (idToken === undefined) return false;
    const expiresAtMs = expiryOf(idToken);
    return expiresAtMs === undefined || this.#runtime.clock.now() < expiresAtMs - expirySlackMs;
  }

  #renewOnce(): Promise<OidcTokens> {
    const { clock } = this.#runtime;
    const failure = this.#failure;
    if (failure !== undefined && clock.monotonicMs() - failure.atMs < pauseMs)
      return Promise.reject(failure.error);
    this.#renewing ??= this.#renew()
      .catch((error: unknown) => {
        this.#failure = { error, atMs: clock.monotonicMs() };
        throw error;
      })
      .finally(() => {
        this.#renewing = undefined;
      });
    return this.#renewing;
  }

  async #renew(): Promise<OidcTokens> {
    const { path } = this.#options;
    if (path === undefined) {
      throw this.#failed(
        "the token has expired and a refreshed token could not be saved; load the kubeconfig from a file",
      );
    }
    const unlock = await this.#lock(`${path}.lock`);
    try {
      const text = decodeText(await this.#system.readFile(path), { lossy: true });
      const config = yamlToJson(readYaml(text));
      const at = this.#pathInside(config);
      const before = tokensAt(config, at);
      const renewedByOthers = before.idToken !== this.#tokens.idToken && this.#isGood(before);
      if (renewedByOthers) {
        this.#unwritten = undefined;
        return (this.#tokens = before);
      }
      const refreshToken = this.#unwritten ?? before.refreshToken;
      if (refreshToken === undefined) {
        throw this.#failed("the token has expired and the kubeconfig has no refresh-token; log in again");
      }
      const fresh = await this.#refreshAtIssuer(refreshToken);
      const updated = updateYaml(text, at, {
        "id-token": fresh.idToken,
        "refresh-token": fresh.refreshToken ?? refreshToken,
      });
      this.#tokens = fresh;
      this.#unwritten = fresh.refreshToken;
      await this.#system.replaceFile(path, new TextEncoder().encode(updated));
      this.#unwritten = undefined;
      return fresh;
    } catch (cause) {
      if (cause instanceof ControllerError) throw cause;
      throw this.#failed(messageOf(cause), cause);
    } finally {
      await unlock();
    }
  }

  async #refreshAtIssuer(refreshToken: string): Promise<OidcTokens> {
    const { issuer, caFile } = this.#options;
    const caPem =
      issuer.caPem ??
      (caFile === undefined ? undefined : decodeText(await this.#system.readFile(caFile), { lossy: true }));
    return refreshIdToken(
      this.#runtime,
      { ...issuer, caPem },
      { refreshToken, signal: this.#closing.signal },
    );
  }

  /** The YAML path of this user's auth provider config. */
  #pathInside(config: unknown): readonly (string | number)[] {
    const { users } = (config ?? {}) as { readonly users?: readonly { readonly name?: unknown }[] };
    const index = users?.findIndex((user) => user.name === this.#options.userName) ?? -1;
    if (index < 0) throw this.#failed("the user is no longer in the kubeconfig");
    return ["users", index, "user", "auth-provider", "config"];
  }

  async #lock(file: string): Promise<() => Promise<void>> {
    const { clock } = this.#runtime;
    const endsAtMs = clock.monotonicMs() + lockWaitMs;
    while (!(await this.#system.createFile(file))) {
      if (clock.monotonicMs() >= endsAtMs) {
        throw this.#failed(
          `timed out after ${lockWaitMs / 1000} s waiting for the lock ${file}; remove it if no other process is refreshing tokens`,
        );
      }
      await clock.sleep(lockPollMs, this.#closing.signal);
    }
    return () => this.#system.removeFile(file);
  }

  #failed(what: string, cause?: unknown): ControllerError {
    return new ControllerError(
      "CredentialUnavailable",
      `cannot refresh the ID token for user ${JSON.stringify(this.#options.userName)}: ${what}`,
      cause === undefined ? {} : { cause },
    );
  }
}

function credentialOf({ idToken }: OidcTokens): Credential {
  return idToken === undefined ? {} : { authorization: `Bearer ${idToken}` };
}

function tokensOf(config: KubeconfigEntry): OidcTokens {
  return { idToken: config.text("id-token"), refreshToken: config.text("refresh-token") };
}

/** The tokens at a path in a parsed kubeconfig. */
function tokensAt(config: unknown, path: readonly (string | number)[]): OidcTokens {
  type Fields = Readonly<Record<string | number, unknown>>;
  const fields = path.reduce<Fields>((parent, key) => (parent[key] ?? {}) as Fields, config as Fields);
  const { "id-token": idToken, "refresh-token": refreshToken } = fields;
  return {
    idToken: typeof idToken === "string" ? idToken : undefined,
    refreshToken: typeof refreshToken === "string" && refreshToken !== "" ? refreshToken : undefined,
  };
}

/** A JWT's `exp` claim (RFC 7519 §4.1.4) in epoch milliseconds, or `undefined` if it has none. */
function expiryOf(token: string): number | undefined {
  try {
    const claims: unknown = JSON.parse(Buffer.from(token.split(".")[1] ?? "", "base64url").toString());
    const { exp } = claims as { readonly exp?: unknown };
    return typeof exp === "number" ? exp * 1000 : undefined;
  } catch {
    throw invalidKubeconfig("id-token is not a valid JSON Web Token");
  }
}
