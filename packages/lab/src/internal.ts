// For Meridian's other packages. `@meridian/console` re-exports all of this, so it must stay compatible.

export * from "./lab-commands.ts";
export * from "./lab-server.ts";
export * from "./lab-state.ts";
export type { LabApiServer } from "./lab/lab-copy.ts";
export { labUsers } from "./lab/lab-users.ts";
export type { LabUser } from "./lab/lab-users.ts";
