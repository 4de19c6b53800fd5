import type { DrainChange } from "@meridian/gslb/diagnosis";
import { createContext, type Context } from "react";
import type { Fault } from "../../console-protocol.ts";

export type Change = DrainChange | { readonly action: "failback"; readonly host: string };

export interface Actions {
  /** Opens the preview of a change, where the user can confirm it. */
  readonly preview: (change: Change) => void;
  /** Injects or removes a fault in the playground. */
  readonly setFault: (fault: Fault, active: boolean) => Promise<void>;
}

export const ActionsContext: Context<Actions> = createContext<Actions>({ preview() {}, async setFault() {} });
