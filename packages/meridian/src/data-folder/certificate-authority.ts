import "reflect-metadata";
import { webcrypto } from "node:crypto";
import type { Runtime } from "@meridian/runtime";
import * as x509 from "@peculiar/x509";
import type { Identity } from "./identity.ts";

export interface ServerIdentityOptions {
  readonly commonName: string;
  readonly addresses: readonly string[];
}

const algorithm: webcrypto.EcKeyGenParams & webcrypto.EcdsaParams = {
  name: "ECDSA",
  namedCurve: "P-256",
  hash: "SHA-256",
};
const dayMs = 24 * 60 * 60 * 1000;
const caDays = 3650;
const serverDays = 365;
/** Allows for clock skew between machines that share a data folder. */
const backdateMs = 60 * 60 * 1000;

/** Creates a self-signed CA (ECDSA P-256). */
export async function createCertificateAuthority(runtime: Runtime): Promise<Identity> {
  const keys = await generateKeys();
  const certificate = await x509.X509CertificateGenerator.createSelfSigned(
    {
      serialNumber: serialNumber(runtime),
      name: "CN=Meridian playground CA",
      ...validity(runtime, caDays),
      keys,
      signingAlgorithm: algorithm,
      extensions: [
        new x509.BasicConstraintsExtension(true, 0, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.keyCertSign | x509.KeyUsageFlags.cRLSign, true),
        await x509.SubjectKeyIdentifierExtension.create(keys.publicKey, false, webcrypto),
      ],
    },
    webcrypto,
  );
  return toIdentity(certificate, keys.privateKey);
}

/** Issues a server certificate. It has IP address SANs, because clients connect by address. */
export async function createServerIdentity(
  runtime: Runtime,
  authority: Identity,
  options: ServerIdentityOptions,
): Promise<Identity> {
  const keys = await generateKeys();
  const issuer = new x509.X509Certificate(authority.certificatePem);
  const names = [
    ...options.addresses.map((address) => ({ type: "ip" as const, value: address })),
    { type: "dns" as const, value: "localhost" },
    { type: "dns" as const, value: "kubernetes.default.svc" },
  ];
  const certificate = await x509.X509CertificateGenerator.create(
    {
      serialNumber: serialNumber(runtime),
      subject: `CN=${options.commonName}`,
      issuer: issuer.subject,
      ...validity(runtime, serverDays),
      publicKey: keys.publicKey,
      signingKey: await importPrivateKey(authority.privateKeyPem),
      signingAlgorithm: algorithm,
      extensions: [
        new x509.BasicConstraintsExtension(false, undefined, true),
        new x509.KeyUsagesExtension(x509.KeyUsageFlags.digitalSignature, true),
        new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]),
        new x509.SubjectAlternativeNameExtension(names),
        await x509.AuthorityKeyIdentifierExtension.create(issuer, false, webcrypto),
      ],
    },
    webcrypto,
  );
  return toIdentity(certificate, keys.privateKey);
}

async function generateKeys(): Promise<webcrypto.CryptoKeyPair> {
  return webcrypto.subtle.generateKey(algorithm, true, ["sign", "verify"]);
}

async function importPrivateKey(pem: string): Promise<webcrypto.CryptoKey> {
  const der = x509.PemConverter.decodeFirst(pem);
  return webcrypto.subtle.importKey("pkcs8", der, algorithm, true, ["sign"]);
}

async function toIdentity(
  certificate: x509.X509Certificate,
  privateKey: webcrypto.CryptoKey,
): Promise<Identity> {
  const der = await webcrypto.subtle.exportKey("pkcs8", privateKey);
  return {
    certificatePem: `${certificate.toString("pem")}\n`,
    privateKeyPem: `${x509.PemConverter.encode(der, "PRIVATE KEY")}\n`,
  };
}

function serialNumber(runtime: Runtime): string {
  const bytes = runtime.random.bytes(16);
  bytes[0] = (bytes[0] ?? 0) & 0x7f || 1; // positive and without a leading zero (RFC 5280 §4.1.2.2)
  return Buffer.from(bytes).toString("hex");
}

function validity(runtime: Runtime, days: number): { readonly notBefore: Date; readonly notAfter: Date } {
  const now = runtime.clock.now();
  return { notBefore: new Date(now - backdateMs), notAfter: new Date(now + days * dayMs) };
}
