import type { TLSSocket } from "node:tls";

import type { HttpRequest } from "../network.ts";

/** Returns the subject of the client certificate, or `undefined` if there is none or it failed verification. */
export function clientCertificateOf(socket: TLSSocket): HttpRequest["clientCertificate"] {
  if (!socket.authorized) return undefined;
  const { subject } = socket.getPeerCertificate();
  if (subject === undefined || typeof subject !== "object") return undefined;
  const [commonName] = textsOf(subject.CN);
  if (commonName === undefined) return undefined;
  return { commonName, organizations: textsOf(subject.O) };
}

/** Node returns a repeated attribute as an array, despite the declared type. */
function textsOf(attribute: unknown): readonly string[] {
  if (typeof attribute === "string") return [attribute];
  return Array.isArray(attribute) ? attribute.filter((value) => typeof value === "string") : [];
}
