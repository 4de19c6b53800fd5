import type { DrainChange } from "@meridian/gslb/diagnosis";
import { use, useTransition, type ReactNode } from "react";
import type { Fault } from "../../../console-protocol.ts";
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

/** Injects a fault, or removes it if it is `active`. */
export function FaultButton(props: {
  readonly fault: Fault;
  readonly active: boolean;
  readonly children: string;
  /** Completes the accessible name. */
  readonly target: string;
}): ReactNode {
  const { setFault } = use(ActionsContext);
  const [busy, start] = useTransition();
  return (
    <button
      type="button"
      className="button"
      aria-label={`${props.children} ${props.target}`}
      data-busy={busy}
      onClick={() => busy || start(() => setFault(props.fault, !props.active))}
    >
      {props.children}
    </button>
  );
}
