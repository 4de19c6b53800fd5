/** The checks that need only DNS, from the parent zone downwards. */
export const dnsChecks = ["delegation", "glue", "name-servers", "udp", "tcp", "hosts", "answers"] as const;
/** The checks that need the Kubernetes API. */
export const clusterChecks = [
  "access",
  "operator",
  "permissions",
  "k8gb",
  "peers",
  "peer-key",
  "clocks",
  "resources",
] as const;

export type Check = (typeof dnsChecks)[number] | (typeof clusterChecks)[number];

/** Something that is wrong with an object. Only errors fail the command. */
export interface Finding {
  readonly check: Check;
  readonly status: "error" | "warning";
  readonly object: string;
  /** Names the object too, so it can be shown alone. */
  readonly message: string;
  readonly remedy: string;
  /** The messages of other findings that probably follow from this one. */
  readonly related?: readonly string[];
}

/** A check that could not run, for one object or at all. */
export interface Skip {
  readonly check: Check;
  readonly status: "skipped";
  readonly object?: string;
  readonly reason: string;
}

/** Lets the report merge the results of one fault. */
export interface Causality {
  /** What the result concerns: clusters, a name server or a zone. Default: its object. */
  readonly scopes?: readonly string[];
  /** An error of one of these checks in one of those scopes explains this result. */
  readonly causedBy?: readonly Check[];
  /** Set for an error that explains the findings of these checks in every scope. It is reported first. */
  readonly explains?: readonly Check[];
}

/** Passes are explicit, so that a check that never ran cannot be reported as passed. */
export type Result = ((Finding | Skip) & Causality) | { readonly check: Check; readonly status: "passed" };

type FindingDetails = Pick<Finding, "object" | "message" | "remedy"> & Causality;

function finding(status: Finding["status"], check: Check, details: FindingDetails): Result {
  return { check, status, ...details, message: `${details.object}: ${details.message}` };
}

export const error = (check: Check, details: FindingDetails): Result => finding("error", check, details);
export const warning = (check: Check, details: FindingDetails): Result => finding("warning", check, details);
export const passed = (check: Check): Result => ({ check, status: "passed" });

export function skipped(
  checks: readonly Check[],
  reason: string,
  about: Pick<Skip, "object"> & Causality = {},
): readonly Result[] {
  return checks.map((check) => ({ check, status: "skipped", ...about, reason }));
}
