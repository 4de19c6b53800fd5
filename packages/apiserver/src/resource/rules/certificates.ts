import { invalidValue, omitted, validateDns1123Subdomain } from "@meridian/kube";
import type { ResourceRules } from "../definition.ts";
import { checkUnique } from "./checks.ts";
import { type Field, validator } from "./field.ts";

const keyUsages = [
  "any",
  "cert sign",
  "client auth",
  "code signing",
  "content commitment",
  "crl sign",
  "data encipherment",
  "decipher only",
  "digital signature",
  "email protection",
  "encipher only",
  "ipsec end system",
  "ipsec tunnel",
  "ipsec user",
  "key agreement",
  "key encipherment",
  "microsoft sgc",
  "netscape sgc",
  "ocsp signing",
  "s/mime",
  "server auth",
  "signing",
  "timestamping",
];

/** Conditions that are always true and can never be removed. */
const finalConditions = ["Approved", "Denied", "Failed"];

/** The requester and the condition times are set by the admission plugin in `admission/certificate-requests.ts`. */
export const certificateRequestRules: Partial<ResourceRules> = {
  keepOnUpdate: (request, old) => ({ ...request, spec: old["spec"] }),
  validate: validator((request) => {
    checkRequest(request);
    const conditions = request.at("status.conditions");
    for (const type of ["Approved", "Denied"]) {
      if (has(conditions, type) && !has(conditions.old, type)) {
        conditions.forbidden(`only the approval subresource can add the ${type} condition`);
      }
    }
  }),
  subresources: {
    approval: {
      merge: ({ metadata, status }, old) => {
        const { conditions } = (status ?? {}) as { readonly conditions?: unknown };
        return { ...old, metadata, status: { ...(old["status"] as object), conditions: conditions ?? [] } };
      },
      validate: validator(checkRequest),
    },
  },
};

function checkRequest(request: Field): void {
  const spec = request.at("spec");
  checkPem(spec.at("request"), "CERTIFICATE REQUEST");
  spec.at("signerName").require()?.matches(validateSignerName);
  spec.at("expirationSeconds").atLeast(600);
  spec.at("usages").require();
  for (const usage of spec.at("usages").items) usage.oneOf(keyUsages);
  checkUnique(spec.at("usages").items);

  checkConditions(request.at("status.conditions"));
  const certificate = request.at("status.certificate");
  if (certificate.changed && !certificate.old.isEmpty) {
    certificate.forbidden("cannot be changed once it is set");
  } else if (!certificate.isEmpty) checkPem(certificate, "CERTIFICATE");
}

function checkPem(field: Field, type: string): void {
  if (Buffer.from(field.text, "base64").includes(`-----BEGIN ${type}-----`)) return;
  // The value is omitted, because it may be a private key that was sent by mistake.
  field.report(invalidValue(field.path, omitted, `PEM block type must be ${type}`));
}

function validateSignerName(name: string): string[] {
  const domain = /^([^/]+\.[^/]+)\/[^/]+$/.exec(name)?.[1];
  if (domain !== undefined) return validateDns1123Subdomain(domain);
  return ["must be a domain, a slash and a name, such as 'example.com/signer'"];
}

function checkConditions(conditions: Field): void {
  for (const condition of conditions.items) {
    const [type, status] = [condition.at("type"), condition.at("status")];
    type.require();
    status.require()?.oneOf(finalConditions.includes(type.text) ? ["True"] : ["False", "True", "Unknown"]);
  }
  checkUnique(conditions.items.map((condition) => condition.at("type")));
  if (has(conditions, "Approved") && has(conditions, "Denied")) {
    conditions.invalid("a request cannot be both Approved and Denied", "Denied");
  }
  for (const type of finalConditions) {
    if (has(conditions.old, type) && !has(conditions, type)) {
      conditions.forbidden(`the ${type} condition cannot be removed`);
    }
  }
}

function has(conditions: Field, type: string): boolean {
  return conditions.items.some((condition) => condition.at("type").text === type);
}
