import { isIP } from "node:net";
import { checkServerIdentity, createSecureContext } from "node:tls";
import type { ConnectionOptions, SecureContext } from "node:tls";

import type { HttpClientOptions } from "../network.ts";
import { systemCertificates } from "./system-certificates.ts";

const minVersion = "TLSv1.2";
/** Shared, because parsing the system's certificates blocks the event loop for tens of milliseconds. */
let systemContext: SecureContext | undefined;

/** Node's options for a TLS connection to `host`: trusted CAs, expected name and client certificate. */
export function tlsClientOptions(host: string, tls: HttpClientOptions["tls"] = {}): ConnectionOptions {
  const { caPem, certificatePem: cert, privateKeyPem: key, serverName = host } = tls;
  const rejectUnauthorized = tls.insecureSkipVerify !== true;
  const options = {
    minVersion,
    rejectUnauthorized,
    checkServerIdentity: (_host, certificate) => checkServerIdentity(serverName, certificate),
    // SNI cannot carry an IP address (RFC 6066 §3).
    ...(isIP(serverName) === 0 ? { servername: serverName } : {}),
    cert,
    key,
  } satisfies ConnectionOptions;
  if (caPem !== undefined) return { ...options, ca: caPem };
  if (!rejectUnauthorized) return options;
  if (cert !== undefined) return { ...options, ca: [...systemCertificates()] };
  systemContext ??= createSecureContext({ minVersion, ca: [...systemCertificates()] });
  return { ...options, secureContext: systemContext };
}
