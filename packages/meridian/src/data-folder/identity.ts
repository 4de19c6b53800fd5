import { createPrivateKey, X509Certificate } from "node:crypto";
import type { Runtime, TlsServerIdentity } from "@meridian/runtime";

/** A certificate and its private key, in PEM format. */
export type Identity = Pick<TlsServerIdentity, "certificatePem" | "privateKeyPem">;

/** A certificate that expires within this time is replaced at the next start. */
const renewMs = 30 * 24 * 60 * 60 * 1000;

/**
 * Whether a stored identity is signed by `authority`, is valid for `address`, and is not about to expire. Corrupt files
 * are unusable too, so that they are replaced.
 */
export function isUsable(
  runtime: Runtime,
  identity: Identity,
  { authority, address }: { readonly authority: Identity; readonly address?: string },
): boolean {
  const now = runtime.clock.now();
  try {
    const certificate = new X509Certificate(identity.certificatePem);
    return (
      Date.parse(certificate.validFrom) <= now &&
      Date.parse(certificate.validTo) - now >= renewMs &&
      (address === undefined || certificate.checkIP(address) !== undefined) &&
      certificate.verify(new X509Certificate(authority.certificatePem).publicKey) &&
      // A crash between writing the two files leaves a mismatched pair.
      certificate.checkPrivateKey(createPrivateKey(identity.privateKeyPem))
    );
  } catch {
    return false;
  }
}
