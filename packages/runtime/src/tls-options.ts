/** Certificate verification and ALPN settings of a TLS client. */
export interface TlsClientOptions {
  /** The trusted CAs in PEM. Default: the system's CAs. */
  readonly caPem?: string | undefined;
  /** The name or address that the certificate must match. Default: the remote address. */
  readonly serverName?: string | undefined;
  /** Accepts any certificate. Default false. */
  readonly insecureSkipVerify?: boolean | undefined;
  /** ALPN protocols in order of preference. Default: no ALPN. */
  readonly protocols?: readonly string[];
}

/** A server's certificate and key in PEM. */
export interface TlsServerIdentity {
  readonly certificatePem: string;
  readonly privateKeyPem: string;
  /**
   * Requests client certificates and verifies them against this CA. Clients without a certificate are still accepted.
   */
  readonly clientCaPem?: string | undefined;
}
