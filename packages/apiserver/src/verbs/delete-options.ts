import {
  badRequest,
  forbiddenField,
  invalid,
  isJsonObject,
  notSupported,
  type StatusCause,
  jsonText,
} from "@meridian/kube";
import type { ApiRequest } from "../http/api-request.ts";
import { decodeBody } from "../http/body.ts";
import { isTrue } from "../http/query-flag.ts";

export type PropagationPolicy = "Foreground" | "Background" | "Orphan";

/** Parsed meta.k8s.io DeleteOptions. */
export interface DeleteOptions {
  readonly dryRun: boolean;
  readonly gracePeriodSeconds?: number | undefined;
  readonly propagationPolicy?: PropagationPolicy | undefined;
  /** Whether to respond with 202 while deletion is pending, as clients that send `orphanDependents=false` expect. */
  readonly acceptedWhilePending?: boolean;
  readonly preconditions: {
    readonly uid?: string | undefined;
    readonly resourceVersion?: string | undefined;
  };
}

export const defaultDeleteOptions: DeleteOptions = { dryRun: false, preconditions: {} };

/**
 * Reads the options from the body, or from the query string if the body is empty.
 *
 * @throws StatusError 400, 415, 422.
 */
export function parseDeleteOptions(request: ApiRequest): DeleteOptions {
  const { http, query } = request;
  const given = http.body.length > 0 ? fromBody(decodeBody(http).value) : fromQuery(query);
  return validated(given, request.resource.definition.rules.orphansByDefault);
}

/** Reads a DeleteOptions object. @throws StatusError 400, 422. */
export function deleteOptionsOf(body: unknown): DeleteOptions {
  return validated(fromBody(body));
}

function validated(given: GivenOptions, orphansByDefault?: boolean): DeleteOptions {
  const { dryRun, gracePeriodSeconds, orphanDependents, propagationPolicy } = given;
  const causes: StatusCause[] = [];
  if (dryRun.some((value) => value !== "All")) causes.push(notSupported("dryRun", dryRun.join(","), ["All"]));
  if (propagationPolicy !== undefined && orphanDependents !== undefined) {
    causes.push(
      forbiddenField("propagationPolicy", "orphanDependents and deletionPropagation cannot be both set"),
    );
  }
  if (propagationPolicy !== undefined && !policies.includes(propagationPolicy)) {
    causes.push(notSupported("propagationPolicy", propagationPolicy, [...policies, "nil"]));
  }
  if (causes.length > 0) throw invalid({ group: "meta.k8s.io", kind: "DeleteOptions" }, "", causes);

  const orphans = orphanDependents ?? orphansByDefault;
  const policy = propagationPolicy ?? (orphans === undefined ? undefined : orphans ? "Orphan" : "Background");
  return {
    dryRun: dryRun.length > 0,
    preconditions: given.preconditions,
    gracePeriodSeconds,
    propagationPolicy: policy as PropagationPolicy | undefined,
    acceptedWhilePending: orphanDependents === false,
  };
}

const policies: readonly string[] = ["Foreground", "Background", "Orphan"];

interface GivenOptions {
  readonly dryRun: readonly string[];
  readonly gracePeriodSeconds: number | undefined;
  readonly orphanDependents: boolean | undefined;
  readonly propagationPolicy: string | undefined;
  readonly preconditions: DeleteOptions["preconditions"];
}

function fromQuery(query: URLSearchParams): GivenOptions {
  const grace = query.get("gracePeriodSeconds");
  const orphan = query.get("orphanDependents");
  if (grace !== null && !/^-?\d{1,15}$/.test(grace))
    throw badRequest(`invalid gracePeriodSeconds "${grace}": must be an integer`);
  return {
    dryRun: query.getAll("dryRun").filter((value) => value !== ""),
    gracePeriodSeconds: grace === null ? undefined : Number(grace),
    orphanDependents: orphan === null ? undefined : isTrue(orphan),
    propagationPolicy: query.get("propagationPolicy") ?? undefined,
    preconditions: {},
  };
}

function fromBody(body: unknown): GivenOptions {
  if (!isJsonObject(body)) throw badRequest("the body of a delete request must be a DeleteOptions object");
  const { kind } = body;
  if (kind !== undefined && kind !== "" && kind !== "DeleteOptions") {
    throw badRequest(
      `the kind in the data (${jsonText(kind)}) does not match the expected kind (DeleteOptions)`,
    );
  }
  const preconditions = body["preconditions"] ?? {};
  if (!isJsonObject(preconditions)) throw badRequest("preconditions must be an object");
  const dryRun = body["dryRun"] ?? [];
  if (!Array.isArray(dryRun) || dryRun.some((value) => typeof value !== "string")) {
    throw badRequest("dryRun must be an array of strings");
  }
  const uid = optional(preconditions["uid"], "string");
  const resourceVersion = optional(preconditions["resourceVersion"], "string");
  return {
    dryRun: dryRun as readonly string[],
    gracePeriodSeconds: optional(body["gracePeriodSeconds"], "number"),
    orphanDependents: optional(body["orphanDependents"], "boolean"),
    propagationPolicy: optional(body["propagationPolicy"], "string"),
    preconditions: { uid, resourceVersion },
  };
}

interface Types {
  readonly string: string;
  readonly number: number;
  readonly boolean: boolean;
}

function optional<T extends keyof Types>(value: unknown, type: T): Types[T] | undefined {
  if (value === undefined || value === null) return undefined;
  if (typeof value !== type) throw badRequest(`DeleteOptions: expected a ${type}, got ${jsonText(value)}`);
  return value as Types[T];
}
