import type { ApiError, RequestSubject } from "@meridian/controller";
import { RejectedWriteTracker, type OperatorOptions } from "@meridian/gslb";
import type { Runtime } from "@meridian/runtime";
import { MissingPermissions } from "./missing-permissions.ts";

export interface ResponseObserver {
  /** Pass it to the operator's client. */
  readonly onResponse: (subject: RequestSubject, error?: ApiError) => void;
  /** Pass them to the operator. */
  readonly reports: {
    readonly [Name in "missingPermissions" | "rejectedWrites"]: NonNullable<OperatorOptions[Name]>;
  };
}

/** Learns from the API server's responses which of the operator's requests it refuses. */
export function observeResponses(
  runtime: Pick<Runtime, "clock" | "log">,
  operatorNamespace: string,
): ResponseObserver {
  const permissions = new MissingPermissions(runtime);
  const rejections = new RejectedWriteTracker(runtime.clock, operatorNamespace);
  return {
    onResponse(subject, error) {
      permissions.observe(subject, error);
      rejections.observe(subject, error);
    },
    reports: { missingPermissions: () => permissions.list(), rejectedWrites: () => rejections.list() },
  };
}
