import { deepEqual, forbidden, formatTime, type JsonObject } from "@meridian/kube";
import type { AdmissionPlugin, AdmissionRequest } from "../context/admission-plugin.ts";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiObject } from "../resource/definition.ts";

const group = "certificates.k8s.io";
const plural = "certificatesigningrequests";

interface RequestStatus {
  readonly conditions?: readonly JsonObject[];
  readonly certificate?: string;
}

/** Records the requester of a CertificateSigningRequest, and authorizes approving or signing it for its signer. */
export function certificateRequests(context: ApiContext): AdmissionPlugin {
  return (request) => {
    const { oldObject: old, operation, resource, subresource, user } = request;
    if (resource.definition.plural !== plural || resource.definition.group !== group) return undefined;
    if (operation === "CREATE") {
      return {
        allocate: (object) => {
          const {
            username: _name,
            uid: _uid,
            groups: _groups,
            extra: _extra,
            ...spec
          } = object["spec"] as JsonObject;
          return { ...object, spec: { ...spec, ...user } };
        },
        validate: refuseMastersCertificate,
      };
    }
    if (subresource === "" || old === undefined) return undefined;
    return {
      allocate: (object) => withConditionTimes(object, old, formatTime(context.runtime.clock.now())),
      validate: async (object) => {
        if (subresource === "approval") await requireSigner(context, request, "approve");
        else if (!deepEqual(object["status"], old["status"])) await requireSigner(context, request, "sign");
      },
    };
  };
}

const clientSigner = "kubernetes.io/kube-apiserver-client";

/** A client certificate for system:masters bypasses RBAC and cannot be revoked. */
function refuseMastersCertificate({ metadata, spec }: ApiObject): void {
  const { request = "", signerName } = spec as { readonly request?: string; readonly signerName?: string };
  if (signerName !== clientSigner || !namesMasters(Buffer.from(request, "base64").toString())) return;
  const problem = `use of ${clientSigner} signer with system:masters group is not allowed`;
  throw forbidden({ group, plural }, metadata.name ?? "", problem);
}

/** Searches every PEM block for the DER encoding of `O=system:masters`, in any ASN.1 string type. */
function namesMasters(pem: string): boolean {
  const organizationOid = "060355040a";
  const text = Buffer.from("system:masters").toString("hex");
  const bmpText = text.replace(/../g, "00$&");
  const attribute = new RegExp(`${organizationOid}(..0e${text}|1e1c${bmpText})`);
  return pem.split("-----BEGIN ").some((block) => {
    // Skips the rest of the BEGIN line, and any PEM headers.
    const lines = block.split("\n").filter((line, index) => index > 0 && !line.includes(":"));
    return attribute.test(Buffer.from(lines.join(""), "base64").toString("hex"));
  });
}

function withConditionTimes(object: ApiObject, old: ApiObject, now: string): ApiObject {
  const status = object["status"] as RequestStatus;
  const { conditions: previous = [] } = old["status"] as RequestStatus;
  const conditions = status.conditions?.map((condition) => {
    const same = previous.find(
      ({ type, status }) => type === condition["type"] && status === condition["status"],
    );
    return {
      ...condition,
      lastUpdateTime: condition["lastUpdateTime"] ?? now,
      lastTransitionTime: condition["lastTransitionTime"] ?? same?.["lastTransitionTime"] ?? now,
    };
  });
  return conditions === undefined ? object : { ...object, status: { ...status, conditions } };
}

/** The permission is for the resource `signers`, named by the signer or by its domain and `/*`. */
async function requireSigner(context: ApiContext, request: AdmissionRequest, verb: string): Promise<void> {
  const { signerName = "" } = (request.oldObject?.["spec"] ?? {}) as { readonly signerName?: string };
  const authorizer = await context.access.authorizerFor(request.user);
  const action = { kind: "resource", verb, group, version: "*", resource: "signers" } as const;
  const names = [signerName, signerName.replace(/\/.*/, "/*")];
  if (names.some((name) => authorizer.authorize(request.user, { ...action, name }).allowed)) return;
  throw forbidden(
    { group, plural },
    request.name,
    `user not permitted to ${verb} requests with signerName "${signerName}"`,
  );
}
