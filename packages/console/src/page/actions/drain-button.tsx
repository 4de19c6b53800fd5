import type { DrainChange } from "@meridian/gslb/diagnosis";
import { use, type ReactNode } from "react";
import { ActionsContext } from "./actions-context.ts";

export const verbs = { drain: "Drain", undrain: "Undrain" } as const;

export function DrainButton(change: DrainChange): ReactNode {
  const { preview } = use(ActionsContext);
  const verb = verbs[change.action];
  return (
    <button
      type="button"
      className="button"
      aria-label={`${verb} ${change.cluster}`}
      onClick={() => preview(change)}
    >
      {verb}
    </button>
  );
}
