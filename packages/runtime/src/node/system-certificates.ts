import { readdirSync, readFileSync } from "node:fs";
import { delimiter, join } from "node:path";
import { rootCertificates } from "node:tls";

import { decodeText } from "../text-encoding.ts";

/** The CA bundles of Debian and Ubuntu, of Fedora and RHEL, of SUSE, and of Alpine and macOS. */
const bundleFiles = [
  "/etc/ssl/certs/ca-certificates.crt",
  "/etc/pki/tls/certs/ca-bundle.crt",
  "/etc/ssl/ca-bundle.pem",
  "/etc/ssl/cert.pem",
];
const certificateDirectories = ["/etc/ssl/certs", "/etc/pki/tls/certs"];

let cached: readonly string[] | undefined;

/**
 * The CA certificates to trust by default, in PEM, read once per process. Node alone trusts only its built-in list and
 * `NODE_EXTRA_CA_CERTS`. This adds the system's store, whose location `SSL_CERT_FILE` and `SSL_CERT_DIR` override.
 */
export function systemCertificates(): readonly string[] {
  if (cached !== undefined) return cached;
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: directories, NODE_EXTRA_CA_CERTS: extra } = process.env;
  const files = [
    ...(file ? [file] : bundleFiles),
    ...(directories ? directories.split(delimiter) : certificateDirectories).flatMap(filesIn),
    ...(extra ? [extra] : []),
  ];
  // One entry per certificate, because Node drops the rest of an entry after a malformed block.
  const blocks = [...rootCertificates, ...files.map(readOrEmpty)].flatMap(
    (text) => text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [],
  );
  return (cached = [...new Map(blocks.map((pem) => [pem.replace(/\s/g, ""), pem])).values()]);
}

function filesIn(directory: string): readonly string[] {
  try {
    return readdirSync(directory).map((name) => join(directory, name));
  } catch {
    return [];
  }
}

function readOrEmpty(file: string): string {
  try {
    return decodeText(readFileSync(file), { lossy: true });
  } catch {
    return "";
  }
}
