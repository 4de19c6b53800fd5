import type { ResourceRules } from "../definition.ts";
import { validator } from "./field.ts";

export const leaseRules: Partial<ResourceRules> = {
  validate: validator((lease) => {
    lease.at("spec.leaseDurationSeconds").atLeast(1);
    lease.at("spec.leaseTransitions").atLeast(0);
  }),
};
