import type { HttpRequest } from "@meridian/runtime";
import type { UserInfo } from "../access/identity.ts";
import type { ServedResource } from "../resource/definition.ts";
import type { ApiPath } from "./api-path.ts";
import type { AcceptedForm } from "./negotiation.ts";
import type { Warnings } from "./warnings.ts";

/** An authorized request for a served resource. */
export interface ApiRequest {
  readonly http: HttpRequest;
  readonly query: URLSearchParams;
  readonly path: Extract<ApiPath, { kind: "resource" }>;
  readonly resource: ServedResource;
  readonly user: UserInfo;
  readonly form: AcceptedForm;
  readonly warnings: Warnings;
  /** Authorizes another verb on the same object, such as `create` for an apply. @throws StatusError 403. */
  readonly requireVerb: (verb: string) => void;
}
