import { labLimits } from "../lab-state.ts";

/** A user as which the lab accesses the API server, and the permissions that it needs. */
export interface LabUser {
  readonly name: string;
  /**
   * `write pods`: create, update, patch and delete Pods. `copy pods`: list and watch Pods. `look`: list and watch Pods,
   * and use the paths under `/meridian/`, including compaction.
   */
  readonly may: "write pods" | "copy pods" | "look";
}

/** The user for writes made through the page. */
export const pageUser = "lab-page";
/** The field manager of the initial Pods, which distinguishes them from those that the user created. */
export const setupManager = "lab-beginning";
/** The small controller's user, which identifies its writes in the history. */
export const controllerUser = "small-controller";
/** The user that reads the truth for display. Its requests are excluded from the counters. */
export const observerUser = "lab";

/** The names of the copies. Each is also a user, so that the API server counts its requests separately. */
export const copyNames: readonly string[] = Array.from(
  { length: labLimits.copies },
  (_, index) => `copy-${index + 1}`,
);

/** All of the lab's users. The API server must accept a token for each. */
export const labUsers: readonly LabUser[] = [
  { name: pageUser, may: "write pods" },
  { name: controllerUser, may: "write pods" },
  { name: observerUser, may: "look" },
  ...copyNames.map((name): LabUser => ({ name, may: "copy pods" })),
];
