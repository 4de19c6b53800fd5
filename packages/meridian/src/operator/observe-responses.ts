import type { ApiError, RequestSubject } from "@meridian/controller";
import { RejectedWriteTracker, type OperatorOptions } from "@meridian/gslb";
import type { Runtime } from "@meridian/runtime";
import { MissingPermissions } from "./missing-permissions.ts";

export interface ResponseObserver {
  /** The client's `onResponse` option. */
  readonly onResponse: (subject: RequestSubject, error?: ApiError) => void;
  /** The operator's options of the same names. */
  readonly reports: {
    readonly [Name in "missingPermissions" | "rejectedWrites"]: NonNullable<OperatorOptions[Name]>;
  };
}

/** Tracks the operator's requests that the API server denies or rejects. */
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
