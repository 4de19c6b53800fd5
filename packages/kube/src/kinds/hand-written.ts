// The types that generated.ts refers to.
export type { Condition } from "../conditions.ts";
export type { ResourceType } from "../group-version.ts";
export type { KubeObject, ObjectMeta } from "../metadata.ts";
