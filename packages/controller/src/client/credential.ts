/** The credentials for one request. Never logged. */
export interface Credential {
  /** The complete `Authorization` header value: `Bearer …` or `Basic …`. */
  readonly authorization?: string;
  /** A PEM client certificate, which overrides the one in the TLS settings. */
  readonly certificatePem?: string;
  readonly privateKeyPem?: string;
}

/** Supplies credentials. It is called before each request, so it should cache them. */
export interface CredentialSource {
  /**
   * Returns the current credential. May be called concurrently.
   *
   * @throws ControllerError `CredentialUnavailable` if there is none
   */
  current(signal: AbortSignal): Promise<Credential>;
  /** Called after a 401. Resolves with true if a different credential is available, so that a retry can succeed. */
  renew(refused: Credential, signal: AbortSignal): Promise<boolean>;
  /** Gets the first credential, if that can take as long as a login by a person. */
  logIn?(signal: AbortSignal): Promise<void>;
  /** What a request waits for while `current` is pending, for its timeout message: `exec plugin kubelogin`. */
  readonly description?: string;
  /** Stops any background work. */
  [Symbol.dispose]?(): void;
}

/** A credential that never changes. */
export function fixedCredential(credential: Credential): CredentialSource {
  return { current: () => Promise.resolve(credential), renew: () => Promise.resolve(false) };
}

/** A bearer token that never changes. */
export function bearerToken(token: string): CredentialSource {
  return fixedCredential({ authorization: `Bearer ${token}` });
}
