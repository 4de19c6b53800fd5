export { finish, type Steps } from "@meridian/runtime/internal";

/** A Gslb with more hosts is resolved and planned in slices, so that other Gslbs are reconciled meanwhile. */
export const unslicedHostsMax = 100;
