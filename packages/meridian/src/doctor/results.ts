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
  readonly message: string;
  readonly remedy: string;
}

/** A check that could not run, for one object or at all. */
export interface Skip {
  readonly check: Check;
  readonly status: "skipped";
  readonly object?: string;
  readonly reason: string;
}

/** Passes are explicit, so that a check that never ran cannot be reported as passed. */
export type Result = Finding | Skip | { readonly check: Check; readonly status: "passed" };

type FindingText = Pick<Finding, "object" | "message" | "remedy">;

export const error = (check: Check, text: FindingText): Finding => ({ check, status: "error", ...text });
export const warning = (check: Check, text: FindingText): Finding => ({ check, status: "warning", ...text });
export const passed = (check: Check): Result => ({ check, status: "passed" });

export function skipped(check: Check, reason: string, object?: string): Skip {
  return { check, status: "skipped", ...(object === undefined ? {} : { object }), reason };
}
