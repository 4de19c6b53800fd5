import type { HttpResponse } from "@meridian/runtime";
import type { ApiContext } from "../context/api-context.ts";
import type { ApiRequest } from "../http/api-request.ts";

/** Serves an authorized request. It gets only the verbs that discovery lists. */
export type VerbHandler = (context: ApiContext, request: ApiRequest, verb: string) => Promise<HttpResponse>;
